//go:build linux

package main

import (
	"errors"
	"math"
	"math/rand/v2"
	"syscall"
	"time"
)

// Short pauses model garbage collections, slow disks and noisy neighbors, and some longer stalls.
const (
	shortestPause = 20 * time.Millisecond
	longestPause  = 20 * time.Second
)

// pauseLength returns a random pause length, biased towards short ones.
func pauseLength(rng *rand.Rand) time.Duration {
	ratio := float64(longestPause) / float64(shortestPause)
	return time.Duration(float64(shortestPause) * math.Pow(ratio, rng.Float64()*rng.Float64()))
}

// startPauses briefly pauses the fault's nodes, one at a time, until stopPauses is called.
func (w *harness) startPauses(f *fault) error {
	stop, done := make(chan struct{}), make(chan struct{})
	w.stopPauses = func() {
		close(stop)
		<-done
	}
	rng := rand.New(rand.NewPCG(w.plan.seed, uint64(w.elapsed())))
	go func() {
		defer close(done)
		for {
			if err := w.pauseBriefly(f.nodes[rng.IntN(len(f.nodes))], pauseLength(rng)); err != nil {
				w.giveUp(err)
			}
			select {
			case <-stop:
				return
			case <-time.After(time.Duration(rng.Int64N(int64(500 * time.Millisecond)))):
			}
		}
	}()
	return nil
}

func (w *harness) pauseBriefly(i int, length time.Duration) error {
	n := w.nodes[i]
	if n == nil {
		return nil
	}
	w.paused.Store(int64(i) + 1)
	defer w.paused.Store(0)
	err := n.signal(syscall.SIGSTOP)
	waited := w.sleep(length)
	err = errors.Join(err, n.signal(syscall.SIGCONT))
	if err == nil && w.ctx.Err() == nil {
		err = waited
	}
	return err
}
