//go:build linux

package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

// The exit codes.
const (
	exitOK        = 0
	exitViolation = 1 // a guarantee was broken
	exitError     = 2 // the run could not start or finish
	exitUnable    = 3 // inner process only: unsupported machine; reported as exitError, or skipped
)

// errStuck reports that the cluster did not recover in time. The violation is already recorded.
var errStuck = errors.New("the cluster did not recover")

type options struct {
	binary, dir, mutant string
	faults, threshold   string
	clients, serialKeys string
	duration            time.Duration
	seed                uint64
	skip, planOnly      bool
	once, cuts          bool
	degraded, three     bool
	regions             int
}

func main() {
	var o options
	flag.StringVar(&o.binary, "binary", "bin/kindred", "the program under test")
	flag.StringVar(&o.dir, "dir", os.TempDir(), "parent of the run's directory, which holds the nodes' disks")
	flag.StringVar(&o.mutant, "mutant", "", "bug to enable in a binary built with -tags mutants; the run should fail")
	flag.StringVar(&o.faults, "faults", "", "comma-separated kinds of fault to inject (default all)")
	flag.DurationVar(&o.duration, "duration", 5*time.Minute, "how long to inject faults; checking takes a minute more")
	flag.Uint64Var(&o.seed, "seed", 0, "seed of the plan; 0 picks a random one")
	flag.BoolVar(&o.skip, "skip", false, "succeed with a notice if this machine cannot run the test")
	flag.BoolVar(&o.once, "once", runsOnce, "check that each command takes effect exactly once despite faults")
	flag.BoolVar(&o.planOnly, "plan", false, "print the plan and exit")
	flag.StringVar(&o.clients, "clients", "", "run Redlock, BullMQ and Sidekiq instead, from this directory")
	flag.StringVar(&o.serialKeys, "serial-keys", libraryKeys, "the nodes' serial-keys with -clients")
	flag.BoolVar(&o.three, "three", false, "start three nodes instead of five, and never change the ring")
	flag.IntVar(&o.regions, "regions", 0, "measure three regions at so many writes per second instead")
	flag.BoolVar(&o.cuts, "cuts", false, "measure the pause of serial keys behind one-way cuts instead")
	flag.BoolVar(&o.degraded, "degraded", false, "measure latencies beside a slow node instead; -faults selects rows")
	flag.StringVar(&o.threshold, "threshold", "20ms", "the slow-node-threshold for -degraded")
	flag.Parse()
	code, err := run(o)
	if errors.Is(err, errSkipped) && o.skip {
		fmt.Println("chaos skipped:", err)
		os.Exit(exitOK)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "chaos:", err)
	}
	os.Exit(code)
}

func run(o options) (int, error) {
	if folder := os.Getenv(insideEnv); folder != "" {
		return inside(o, folder)
	}
	if o.planOnly {
		p, err := o.plan()
		if err != nil {
			return exitError, err
		}
		p.write(os.Stdout)
		return exitOK, nil
	}
	if err := checkSupported(); err != nil {
		return exitError, err
	}
	if _, err := os.Stat(o.binary); err != nil {
		return exitError, err
	}
	return outside(o.dir)
}

// plan generates the plan, choosing a random seed if none is given.
func (o *options) plan() (*plan, error) {
	var only []string
	for name := range strings.SplitSeq(o.faults, ",") {
		name = strings.TrimSpace(name)
		if name == "" {
			continue
		}
		if _, ok := kinds[name]; !ok || o.excludes(name) {
			return nil, fmt.Errorf("%q is no kind of fault for this run", name)
		}
		only = append(only, name)
	}
	if len(only) == 0 {
		only = slices.DeleteFunc(slices.Clone(deckKinds), o.excludes)
	}
	if o.seed == 0 {
		o.seed = rand.Uint64()
	}
	nodes := startNodes
	if o.three {
		nodes = replicas
	}
	return newPlan(o.seed, nodes, o.duration, only), nil
}

// excludes reports whether a kind of fault is beyond what the run checks. Locks and queues are not safe on an old copy
// of a disk, nor on ordinary keys with more nodes than replicas.
func (o *options) excludes(kind string) bool {
	return (o.clients != "" && kind == "roll back") || (o.three && kinds[kind].target == members)
}

// inside performs the run, in the inner process.
func inside(o options, folder string) (int, error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	binary, err := filepath.Abs(o.binary)
	if err != nil {
		return exitError, err
	}
	if err := setUpMounts(); err != nil {
		return exitUnable, err
	}
	if o.regions > 0 || o.cuts || o.degraded {
		if err := o.measure(ctx, binary, folder); err != nil {
			return exitError, err
		}
		return exitOK, nil
	}
	p, err := o.plan()
	if err != nil {
		return exitError, err
	}
	p.write(os.Stdout)
	w, err := newHarness(ctx, p, folder, binary, o.mutant, os.Stdout)
	if err != nil {
		return exitUnable, err
	}
	load, err := o.workload(w)
	if err != nil {
		return exitError, err
	}
	go func() {
		if w.watchdog(os.Stderr) {
			os.Exit(exitError)
		}
	}()
	err = w.play(load)
	if ctx.Err() != nil {
		return exitError, errors.New("interrupted")
	}
	if w.abortErr != nil {
		err = w.abortErr
	}
	if len(w.violations) > 0 {
		w.report(os.Stdout)
		return exitViolation, nil
	}
	if err != nil {
		return exitError, err
	}
	fmt.Printf("all guarantees held through %d faults: %s; seed %d\n", w.faults, load.summary(), p.seed)
	return exitOK, nil
}

func (o *options) workload(w *harness) (workload, error) {
	if o.clients == "" {
		return &commands{w: w, once: o.once}, nil
	}
	w.serialKeys = o.serialKeys
	dir, err := filepath.Abs(o.clients)
	return &libraries{w: w, dir: dir, ledger: newLedger()}, err
}

// measure takes one of the measurements.
func (o *options) measure(ctx context.Context, binary, folder string) error {
	if o.degraded {
		return measureDegraded(ctx, binary, folder, o.faults, o.threshold)
	}
	defer context.AfterFunc(ctx, func() { os.Exit(exitError) })()
	if o.cuts {
		return measureCuts(binary, folder)
	}
	return measureRegions(binary, folder, o.regions, o.duration)
}
