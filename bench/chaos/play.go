//go:build linux

package main

import (
	"context"
	"sync"
)

// workload is what the clients of a run do, and how that is checked.
type workload interface {
	// start puts load on the cluster until ctx ends. running has the clients that must stop before verify.
	start(ctx context.Context, running *sync.WaitGroup) error
	// verify records the violations. The cluster has converged by then.
	verify() error
	// summary describes the work so far.
	summary() string
}

// play starts the cluster, runs a workload through the faults, and verifies the final state.
func (w *harness) play(load workload) error {
	all := &fault{kind: "start", nodes: []int{0, 1, 2, 3, 4}[:w.plan.nodes]}
	if err := w.startNodes(all); err != nil {
		return err
	}
	if err := w.settle(); err != nil {
		return err
	}
	ctx, stop := context.WithCancel(w.ctx)
	var running sync.WaitGroup
	err := load.start(ctx, &running)
	if err == nil {
		err = w.playRounds(load)
	}
	stop()
	running.Wait()
	if err != nil {
		return err
	}
	if err := w.settle(); err != nil {
		return err
	}
	return load.verify()
}

func (w *harness) playRounds(load workload) error {
	end := w.elapsed() + w.plan.duration
	for i, r := range w.plan.rounds {
		if w.elapsed() >= end {
			w.logf("out of time: skipping %d rounds", len(w.plan.rounds)-i)
			return nil
		}
		if err := w.playRound(i, &r); err != nil {
			return err
		}
		w.logf("round %d is over; so far %s", i+1, load.summary())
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
		w.faults++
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
