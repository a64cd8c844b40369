//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/gomodule/redigo/redis"
)

// The measurement of a degraded node: the clients of two nodes work while the third stays connected, but is slow.

// The phases of a turn. The fault lasts through the first two.
const onset, steady, recovery = 5 * time.Second, 10 * time.Second, 8 * time.Second

const degradedIndex, commandPause, keysPerClient = 2, 10 * time.Millisecond, 200

// degradedNode has the means to slow a node down.
type degradedNode struct {
	net     *network
	disk    *disk
	process *os.Process
}

// degradation is a fault that lasts until its context ends.
type degradation struct {
	name string
	run  func(context.Context) error
}

func (d degradedNode) faults() []degradation {
	const ms, always = time.Millisecond, time.Hour
	link := func(s shape) func(context.Context) error {
		return repeat(func() error { return d.net.slow(degradedIndex, s) }, always,
			func() error { return d.net.endSlow(degradedIndex) }, 0)
	}
	signal := func(s syscall.Signal) func() error { return func() error { return d.process.Signal(s) } }
	return []degradation{
		{"none", func(context.Context) error { return nil }},
		{"50 ms delay", link(shape{delay: 50 * ms})},
		{"600 ms delay", link(shape{delay: 600 * ms})},
		{"20 % packet loss", link(shape{loss: 200})},
		{"a tenth of a CPU", repeat(signal(syscall.SIGSTOP), 90*ms, signal(syscall.SIGCONT), 10*ms)},
		{"stuttering disk", repeat(d.disk.freeze, 300*ms, d.disk.thaw, 50*ms)},
		{"hung disk", repeat(d.disk.freeze, always, d.disk.thaw, 0)},
	}
}

// repeat returns a fault that begins, lasts, ends and rests in turn.
func repeat(begin func() error, lasts time.Duration, end func() error, rest time.Duration) func(context.Context) error {
	return func(ctx context.Context) (err error) {
		for ; err == nil && ctx.Err() == nil; time.Sleep(rest) {
			if err := begin(); err != nil {
				return err
			}
			select {
			case <-ctx.Done():
			case <-time.After(lasts):
			}
			err = end()
		}
		return err
	}
}

// degradedLoads each get one client on either healthy node. A client's keys replace the #.
var degradedLoads = []struct{ name, commands string }{
	{"GET", "GET #"},
	{"SET", "SET # v"},
	{"INCR", "INCR #"},
	{"serial INCR", "INCR serial:#"},
	{"MGET", "MGET a# b#"},
	{"MSET", "MSET a# v b# v"},
	{"MULTI", "MULTI;INCR a#;INCR b#;EXEC"},
	{"BLPOP", "RPUSH # v;BLPOP # 5"},
	{"PUBLISH", "PUBLISH # v"},
	{"DBSIZE", "DBSIZE"},
}

// latencies are those of one load.
type latencies struct {
	mu              sync.Mutex
	onset, recovery time.Duration // the longest
	steady          []time.Duration
	errors          int
}

func (l *latencies) add(at, took time.Duration, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case at < onset:
		l.onset = max(l.onset, took)
	case at < onset+steady:
		l.steady = append(l.steady, took)
	default:
		l.recovery = max(l.recovery, took)
	}
	if err != nil {
		l.errors++
	}
}

func (l *latencies) mean() float64 {
	var sum time.Duration
	for _, took := range l.steady {
		sum += took
	}
	return 1000 * sum.Seconds() / float64(len(l.steady))
}

// measureDegraded runs the faults whose names contain only. It must not be abandoned while the disk is frozen, because
// a process that waits for it cannot be killed.
func measureDegraded(ctx context.Context, binary, folder, only, threshold string) (err error) {
	var d degradedNode
	if d.disk, err = newDisk(folder, degradedIndex); err != nil {
		return err
	}
	dirs := [3]string{filepath.Join(folder, "0"), filepath.Join(folder, "1"), d.disk.data()}
	if d.net, d.process, err = startThree(binary, dirs, "serial:*"); err != nil {
		return err
	}

	fmt.Print("| mean, ms")
	for _, load := range degradedLoads {
		fmt.Print(" | ", load.name)
	}
	fmt.Println(" | longest: onset, steady, recovery | errors |")
	fmt.Println("|---|" + strings.Repeat("--:|", len(degradedLoads)+2))
	for _, fault := range d.faults() {
		if err == nil && strings.Contains(fault.name, only) {
			err = errors.Join(awaitThree(), resetScores(threshold), fault.measure(ctx), ctx.Err())
		}
	}
	return err
}

// resetScores makes the nodes forget which was slow, so that a fault is not a relapse after the one before.
func resetScores(threshold string) error {
	for _, value := range []string{"0", threshold} {
		for node := range 3 {
			c, err := dialRegion(node, 0)
			if err != nil {
				return err
			}
			if err := errors.Join(send(c, "CONFIG SET slow-node-threshold "+value), c.Close()); err != nil {
				return err
			}
		}
		time.Sleep(time.Second)
	}
	return nil
}

// measure prints the row of a fault.
func (f degradation) measure(ctx context.Context) error {
	all, began := make([]latencies, len(degradedLoads)), time.Now()
	errs := make([]error, 2*len(all))
	var clients sync.WaitGroup
	for i := range errs {
		clients.Go(func() { errs[i] = all[i/2].record(i, degradedLoads[i/2].commands, began) })
	}
	ctx, cancel := context.WithTimeout(ctx, onset+steady)
	defer cancel()
	err := f.run(ctx)
	clients.Wait()

	var first, longest, last time.Duration
	failed := 0
	fmt.Print("| ", f.name)
	for i := range all {
		l := &all[i]
		fmt.Printf(" | %.1f", l.mean())
		first, last, failed = max(first, l.onset), max(last, l.recovery), failed+l.errors
		longest = slices.Max(append(l.steady, longest))
	}
	fmt.Printf(" | %d, %d, %d | %d |\n", first.Milliseconds(), longest.Milliseconds(), last.Milliseconds(), failed)
	return errors.Join(err, errors.Join(errs...))
}

// record runs one client through all phases.
func (l *latencies) record(client int, commands string, began time.Time) error {
	c, err := dialRegion(client%2, 0)
	if err != nil {
		return err
	}
	defer c.Close()
	for i := 0; c.Err() == nil && time.Since(began) < onset+steady+recovery; i++ {
		at := time.Since(began)
		err := send(c, strings.ReplaceAll(commands, "#", fmt.Sprint(client, ":", i%keysPerClient)))
		l.add(at, time.Since(began)-at, err)
		time.Sleep(commandPause)
	}
	return c.Err()
}

// send runs commands that are separated by semicolons.
func send(c redis.Conn, commands string) error {
	for command := range strings.SplitSeq(commands, ";") {
		words := strings.Fields(command)
		if _, err := c.Do(words[0], redis.Args{}.AddFlat(words[1:])...); err != nil {
			return err
		}
	}
	return nil
}
