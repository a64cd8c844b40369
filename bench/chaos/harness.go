//go:build linux

package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// logFolder is the subdirectory for the nodes' logs.
const logFolder = "logs"

// harness is the state of a run: the cluster, the clients' history and the violations.
type harness struct {
	plan    *plan
	folder  string
	binary  string
	mutant  string
	out     io.Writer
	begun   time.Time
	history *history
	net     *network
	ctx     context.Context // ends when the run is interrupted or cannot go on

	serialKeys   string // the nodes' patterns
	spare        *node  // it joins and leaves; nil before it first does
	stopFlapping func()
	stopPauses   func()
	bulky        atomic.Bool  // clients write large values
	paused       atomic.Int64 // 1 + the index of the briefly paused node, or 0
	steps        atomic.Int64 // rounds and waits begun, for the watchdog
	faults       int          // how many have begun

	mu         sync.Mutex // guards the fields below
	nodes      []*node    // nil for nodes that are not in the cluster
	violations []violation
	abortErr   error // why the run was aborted
	abort      context.CancelFunc
}

func newHarness(ctx context.Context, p *plan, folder, binary, mutant string, out io.Writer) (*harness, error) {
	w := &harness{
		plan: p, folder: folder, binary: binary, mutant: mutant, out: out, begun: time.Now(), history: &history{},
		nodes: make([]*node, maxNodes),
	}
	w.ctx, w.abort = context.WithCancel(ctx)
	if err := os.MkdirAll(filepath.Join(folder, logFolder), 0o755); err != nil {
		return nil, err
	}
	var err error
	w.net, err = newNetwork()
	if err != nil {
		return nil, err
	}
	for i := range p.nodes {
		n, err := newNode(w, i)
		if err != nil {
			return nil, err
		}
		w.addNode(i, n)
	}
	return w, nil
}

// environment returns the nodes' environment variables.
func (w *harness) environment() []string {
	env := os.Environ()
	if w.mutant != "" {
		env = append(env, "KINDRED_MUTANT="+w.mutant)
	}
	return env
}

func (w *harness) addNode(i int, n *node) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.nodes[i] = n
}

// running returns the nodes whose process is running.
func (w *harness) running() []*node {
	w.mu.Lock()
	nodes := slices.Clone(w.nodes)
	w.mu.Unlock()
	return slices.DeleteFunc(nodes, func(n *node) bool { return n == nil || !n.running() })
}

func (w *harness) elapsed() time.Duration { return time.Since(w.begun) }

// logf prints a line with the time.
func (w *harness) logf(format string, args ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	fmt.Fprintf(w.out, "%8.3fs %s\n", w.elapsed().Seconds(), fmt.Sprintf(format, args...))
}

// maxViolations bounds the number of recorded violations.
const maxViolations = 100

// violate records and prints a violation.
func (w *harness) violate(v violation) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.violations) < maxViolations {
		w.violations = append(w.violations, v)
		fmt.Fprintf(w.out, "%8.3fs VIOLATION: %s: %s %s\n", w.elapsed().Seconds(), v.Rule, v.Key, v.Text)
	}
}

// giveUp aborts the run because the harness itself failed.
func (w *harness) giveUp(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.abortErr == nil {
		w.abortErr = err
	}
	w.abort()
}

// recoveryTimeout is how long the cluster may take to reach an expected state after a fault.
const recoveryTimeout = 2 * time.Minute

// await waits until holds returns nil. A timeout is a violation and ends the run.
func (w *harness) await(what string, holds func() error) error {
	w.steps.Add(1)
	var err error
	for deadline := time.Now().Add(recoveryTimeout); time.Now().Before(deadline); {
		err = holds()
		if err == nil {
			return nil
		}
		if err := w.sleep(100 * time.Millisecond); err != nil {
			return err
		}
	}
	w.violate(violation{
		Rule: "the cluster does not recover", Text: fmt.Sprintf("after %s not yet: %s: %v", recoveryTimeout, what, err),
	})
	return errStuck
}

// sleep waits, unless the run is interrupted.
func (w *harness) sleep(d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-w.ctx.Done():
		return w.ctx.Err()
	}
}
