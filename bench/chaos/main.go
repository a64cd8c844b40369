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
	"strings"
	"sync"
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
	duration            time.Duration
	seed                uint64
	skip, planOnly      bool
	once, cuts          bool
	degraded            bool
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
		if _, ok := kinds[name]; !ok {
			return nil, fmt.Errorf("unknown kind of fault %q", name)
		}
		only = append(only, name)
	}
	if o.seed == 0 {
		o.seed = rand.Uint64()
	}
	return newPlan(o.seed, o.duration, only), nil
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
	w.once = o.once
	go func() {
		if w.watchdog(os.Stderr) {
			os.Exit(exitError)
		}
	}()
	err = w.play()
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
	t := w.history.tally()
	fmt.Printf("all guarantees held: %d writes acknowledged, %d indeterminate, %d refused; seed %d\n",
		t[acknowledged], t[indeterminate], t[refused], p.seed)
	return exitOK, nil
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

// play starts the cluster, runs the workloads and faults, and verifies the final state.
func (w *harness) play() error {
	all := &fault{kind: "start", nodes: []int{0, 1, 2, 3, 4}}
	if err := w.startNodes(all); err != nil {
		return err
	}
	if err := w.settle(); err != nil {
		return err
	}
	ctx, stop := context.WithCancel(w.ctx)
	defer stop()
	var load sync.WaitGroup
	for i := range clients {
		load.Go(func() { newClient(w, i).run(ctx) })
	}
	for i := range publishers {
		load.Go(func() { w.publish(ctx, i) })
	}
	for i := range listeners {
		load.Go(func() { w.listen(ctx, i) })
	}
	over := make(chan struct{})
	defer close(over)
	var kept []*cachingClient
	for i := range cachingClients {
		kept = append(kept, &cachingClient{w: w})
		load.Go(func() { kept[i].run(ctx, over, i) })
	}
	for i := range transferClients {
		load.Go(func() { w.runTransfers(ctx, i) })
	}
	var own []*modelClient
	for i := range modelClients {
		if w.once {
			own = append(own, newModelClient(w, i))
			load.Go(func() { own[i].run(ctx, i) })
		}
	}
	err := w.playRounds()
	stop()
	load.Wait()
	if err != nil {
		return err
	}
	if err := w.settle(); err != nil {
		return err
	}
	for _, c := range own {
		c.verify()
	}
	if err := w.verifyCaches(kept); err != nil {
		return err
	}
	if err := w.verifySum(); err != nil {
		return err
	}
	return w.verify()
}

func (w *harness) playRounds() error {
	end := w.elapsed() + w.plan.duration
	for i, r := range w.plan.rounds {
		if w.elapsed() >= end {
			w.logf("out of time: skipping %d rounds", len(w.plan.rounds)-i)
			return nil
		}
		before := w.history.tally()
		if err := w.playRound(i, &r); err != nil {
			return err
		}
		t := w.history.tally()
		w.logf("round %d is over: %d writes acknowledged, %d indeterminate, %d refused",
			i+1, t[0]-before[0], t[1]-before[1], t[2]-before[2])
	}
	return nil
}

func (w *harness) playRound(i int, r *round) error {
	w.steps.Add(1)
	w.logf("round %d: %s", i+1, r)
	for j := range r.faults {
		if err := actions[r.faults[j].kind].begin(w, &r.faults[j]); err != nil {
			return err
		}
	}
	if err := w.sleep(r.hold); err != nil {
		return err
	}
	for j := len(r.faults) - 1; j >= 0; j-- {
		if end := actions[r.faults[j].kind].end; end != nil {
			if err := end(w, &r.faults[j]); err != nil {
				return err
			}
		}
	}
	if err := w.sleep(r.rest); err != nil {
		return err
	}
	if r.destroys() {
		return w.settle()
	}
	return nil
}

// verify waits for the last short-lived keys to expire, then checks the history against the final state.
func (w *harness) verify() error {
	if err := w.sleep(briefLife); err != nil {
		return err
	}
	keys := w.history.byKey()
	var left map[string]final
	err := w.await("every key can be read", func() (err error) {
		left, err = w.finals(keys)
		return err
	})
	if err != nil {
		return err
	}
	for key, ops := range keys {
		for _, v := range verify(ops, left[key]) {
			w.violate(v)
		}
	}
	w.logf("verified: %d keys", len(keys))
	return nil
}
