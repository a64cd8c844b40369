//go:build linux

package main

import (
	"errors"
	"fmt"
	"syscall"
	"time"
)

// actions holds the functions that begin and end each kind of fault. Their errors are failures of the harness, not of
// Kindred.
var actions = map[string]struct{ begin, end func(*harness, *fault) error }{
	"kill": {
		begin: each((*node).kill),
		end:   (*harness).startNodes,
	},
	"pause": {
		begin: each(func(n *node) error { return n.signal(syscall.SIGSTOP) }),
		end:   each(func(n *node) error { return n.signal(syscall.SIGCONT) }),
	},
	"short pauses": {
		begin: (*harness).startPauses,
		end: func(w *harness, _ *fault) error {
			w.stopPauses()
			return nil
		},
	},
	"power cut": {
		begin: func(w *harness, f *fault) error {
			// All nodes lose power before any comes back.
			if err := each((*node).cutPower)(w, f); err != nil {
				return err
			}
			return each(func(n *node) error { return n.disk.replace(n.disk.copied()) })(w, f)
		},
		end: (*harness).startNodes,
	},
	"full disk": {
		begin: func(w *harness, f *fault) error {
			w.bulky.Store(true)
			return each(func(n *node) error {
				n.mayStop("no space left on device")
				return n.disk.fill()
			})(w, f)
		},
		end: func(w *harness, f *fault) error {
			w.bulky.Store(false)
			if err := each(func(n *node) error { return n.disk.empty() })(w, f); err != nil {
				return err
			}
			if err := each((*node).startUnlessRunning)(w, f); err != nil {
				return err
			}
			return each((*node).mayNotStop)(w, f)
		},
	},
	"rolling restart": {begin: (*harness).rollingRestart},
	"wipe": {
		// Delay the node's packets, so that a write acknowledged too early exists only in this store.
		begin: (*harness).slow,
		end: func(w *harness, f *fault) error {
			if err := each(func(n *node) error { return n.w.net.unplug(n.index) })(w, f); err != nil {
				return err
			}
			if err := each((*node).kill)(w, f); err != nil {
				return err
			}
			wipe := func(n *node) error { return errors.Join(n.disk.format(), n.w.net.endSlow(n.index)) }
			if err := each(wipe)(w, f); err != nil {
				return err
			}
			return w.startNodes(f)
		},
	},
	"roll back": {
		begin: each((*node).copyDisk),
		end: func(w *harness, f *fault) error {
			if err := each((*node).kill)(w, f); err != nil {
				return err
			}
			if err := each(func(n *node) error { return n.disk.replace(n.disk.copied()) })(w, f); err != nil {
				return err
			}
			return each((*node).startRolledBack)(w, f)
		},
	},
	"join":  {begin: (*harness).join},
	"leave": {begin: (*harness).leave},
	"remove": {
		begin: each((*node).remove),
		end:   each((*node).rejoin),
	},
	"replace": {
		begin: each((*node).kill),
		end:   each((*node).replace),
	},

	"halves":  {begin: (*harness).cutHalves, end: (*harness).heal},
	"bridge":  {begin: (*harness).cutHalves, end: (*harness).heal}, // the node on neither side reaches both
	"one way": {begin: (*harness).cutOneWay, end: (*harness).heal},
	"flapping": {
		begin: func(w *harness, f *fault) error {
			w.flap(f)
			return nil
		},
		end: func(w *harness, f *fault) error {
			w.stopFlapping()
			return w.heal(f)
		},
	},
	"slow": {
		begin: (*harness).slow,
		end:   each(func(n *node) error { return n.w.net.endSlow(n.index) }),
	},
}

// each returns an action that calls do for every node of the fault.
func each(do func(*node) error) func(*harness, *fault) error {
	return func(w *harness, f *fault) error {
		for _, i := range f.nodes {
			if n := w.nodes[i]; n != nil {
				if err := do(n); err != nil {
					return fmt.Errorf("%s of %s: %w", f.kind, n, err)
				}
			}
		}
		return nil
	}
}

// startNodes starts all nodes of a fault, then waits until they are ready.
func (w *harness) startNodes(f *fault) error {
	if err := each((*node).start)(w, f); err != nil {
		return err
	}
	return each((*node).awaitReady)(w, f)
}

func (w *harness) rollingRestart(*fault) error {
	for _, n := range w.nodes {
		if n == nil {
			continue
		}
		if err := n.stop(); err != nil {
			return err
		}
		if err := n.start(); err != nil {
			return err
		}
		if err := n.awaitReady(); err != nil {
			return err
		}
	}
	return nil
}

// cutHalves partitions the nodes before f.split from those after it.
func (w *harness) cutHalves(f *fault) error {
	for _, i := range f.nodes[:f.split] {
		for _, j := range f.nodes[f.split:] {
			if err := errors.Join(w.net.cut(i, j), w.net.cut(j, i)); err != nil {
				return err
			}
		}
	}
	return nil
}

// cutOneWay drops all traffic from the nodes before f.split to those after it.
func (w *harness) cutOneWay(f *fault) error {
	for _, i := range f.nodes[:f.split] {
		for _, j := range f.nodes[f.split:] {
			if err := w.net.cut(i, j); err != nil {
				return err
			}
		}
	}
	return nil
}

func (w *harness) heal(*fault) error { return w.net.heal() }

// slow delays and drops the packets that the fault's nodes send to other nodes.
func (w *harness) slow(f *fault) error {
	return each(func(n *node) error { return n.w.net.slow(n.index, shape{f.delay, f.jitter, f.loss}) })(w, f)
}

// flapEvery is the length of each phase of a flapping partition.
const flapEvery = 400 * time.Millisecond

// flap alternately partitions and heals the network until stopFlapping is called.
func (w *harness) flap(f *fault) {
	stop, done := make(chan struct{}), make(chan struct{})
	w.stopFlapping = func() {
		close(stop)
		<-done
	}
	go func() {
		defer close(done)
		for cut := true; ; cut = !cut {
			err := w.net.heal()
			if cut {
				err = errors.Join(err, w.cutHalves(f))
			}
			if err != nil {
				w.giveUp(err)
			}
			select {
			case <-stop:
				return
			case <-time.After(flapEvery):
			}
		}
	}()
}
