package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster/membership"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
)

// stopper implements SHUTDOWN, which has two phases:
//
//	draining  waits up to shutdown-timeout for the commands that were running, and then for Redis replicas. The node
//	          keeps serving, so that SHUTDOWN ABORT can cancel. Then the WAL is synced; if that fails, the node stops
//	          only with FORCE.
//	stopping  cannot be aborted: no new connections are accepted, and running commands finish. A signal
//	          starts here, after waiting for Redis replicas.
//
// SHUTDOWN NOW skips the wait and interrupts running commands.
type stopper struct {
	node     *Node
	requests chan stopRequest // receives one request when the second phase begins
	// stopping is canceled by commit when the node is certain to stop, also after a signal.
	stopping context.Context
	commit   context.CancelFunc

	mu       sync.Mutex // guards draining
	draining *draining  // not nil in the first phase

	once sync.Once
	done chan struct{} // closed when the node has stopped
	// These two are set before that.
	err      error
	leftOpen obstacle
}

// obstacle is what has kept a node that stopped from closing its store, or "".
type obstacle string

const (
	runningCommands obstacle = "commands were running"
	noDescriptors   obstacle = "no file descriptor was free"
)

// stopRequest holds the parameters of a shutdown.
type stopRequest struct {
	command.ShutdownMode
	limit  time.Time // when remaining clients are disconnected
	waited bool      // the first phase has waited for Redis replicas
}

// stopRequest returns the request for a shutdown that begins now.
func (n *Node) stopRequest(mode command.ShutdownMode) stopRequest {
	o := stopRequest{ShutdownMode: mode, limit: time.Now()}
	if !mode.Now {
		o.limit = o.limit.Add(n.live.Config().ShutdownTimeout)
	}
	return o
}

// draining is the first phase of a shutdown.
type draining struct {
	ctx    context.Context
	cancel context.CancelCauseFunc
	mode   command.ShutdownMode
	done   chan struct{} // closed when the phase ends
	err    error         // why the node keeps running; set before done is closed
}

var (
	errAborted = errors.New("the stop was aborted")
	errHurry   = errors.New("the stop must not wait")
)

// Shutdown implements command.Stopper.
func (s *stopper) Shutdown(ctx context.Context, session *frontend.Session, mode command.ShutdownMode) error {
	w := s.begin(session, mode)
	if w == nil {
		return nil
	}
	select {
	case <-w.done:
		return w.err
	case <-ctx.Done(): // the client is gone; the shutdown continues
		return nil
	}
}

// begin starts or joins the first phase. It returns nil if the second phase has begun.
func (s *stopper) begin(session *frontend.Session, mode command.ShutdownMode) *draining {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.stopping.Err() != nil:
		return nil
	case s.draining == nil:
		w := &draining{mode: mode, done: make(chan struct{})}
		w.ctx, w.cancel = context.WithCancelCause(context.Background())
		s.draining = w
		go s.wait(w, session)
	default:
		s.draining.mode.Now = s.draining.mode.Now || mode.Now
		s.draining.mode.Force = s.draining.mode.Force || mode.Force
	}
	if mode.Now {
		s.draining.cancel(errHurry)
	}
	return s.draining
}

// AbortShutdown implements command.Stopper.
func (s *stopper) AbortShutdown() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.draining == nil {
		return false
	}
	s.draining.cancel(errAborted)
	return !errors.Is(context.Cause(s.draining.ctx), errHurry)
}

// wait runs the first phase.
func (s *stopper) wait(w *draining, session *frontend.Session) {
	n, o := s.node, s.node.stopRequest(command.ShutdownMode{})
	limit, cancel := context.WithDeadline(w.ctx, o.limit)
	_ = n.clients.AwaitBatches(limit, session) // the second phase interrupts slower commands
	cancel()
	resume := n.awaitReplicas(w.ctx, o.limit)
	o.waited = true
	var failed error
	if !errors.Is(context.Cause(w.ctx), errAborted) {
		failed = n.store.Sync()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.draining = nil
	defer close(w.done)
	switch cause := context.Cause(w.ctx); {
	case errors.Is(cause, errAborted):
		w.err = errAborted
		n.log.Info("SHUTDOWN was aborted")
	case failed != nil && !w.mode.Force:
		w.err = failed
		n.log.Error("the node does not stop: the store cannot be flushed", "error", failed)
	default:
		s.commit()
		o.ShutdownMode = w.mode
		if o.Now {
			o.limit = time.Now()
		} else if lowest := time.Now().Add(minGrace); o.limit.Before(lowest) {
			o.limit = lowest
		}
		s.requests <- o
	}
	if w.err != nil {
		resume()
	}
	w.cancel(nil)
}

// awaitReplicas gives Redis replicas until a deadline to catch up. Writes stay paused until clients are cut off, or
// until resume is called.
func (n *Node) awaitReplicas(ctx context.Context, deadline time.Time) (resume func()) {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	behind, resume := n.handler.AwaitReplicas(ctx)
	if behind > 0 && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		n.log.Warn("Redis replicas have not caught up within shutdown-timeout", "replicas", behind)
	}
	return resume
}

// minGrace is the minimum time that clients get for their last replies.
const minGrace = time.Second

// stop stops the node. Once hurry is canceled, clients get only minGrace more; the store is still flushed.
func (n *Node) stop(hurry context.Context, o stopRequest) error {
	n.stopper.commit()
	limit, cancel := context.WithDeadline(context.Background(), o.limit)
	defer cancel()
	defer context.AfterFunc(hurry, func() {
		n.log.Info("received a second signal: stopping without waiting for clients")
		time.AfterFunc(minGrace, cancel)
	})()
	if !o.Now && !o.waited {
		n.awaitReplicas(hurry, o.limit.Add(-minGrace))
	}
	err := n.Stop(limit)
	switch {
	case err == nil && n.stopper.leftOpen != "":
		n.log.Warn("stopped while " + string(n.stopper.leftOpen) + ": the store is synced, but not closed")
	case err == nil:
		n.log.Info("stopped cleanly")
	case o.Force:
		n.log.Error("stopped by force", "error", err)
	default:
		return fmt.Errorf("stop: %w", err)
	}
	return nil
}

// briefStop is how long other nodes may keep sending clients to a node that has closed its ports.
const briefStop = 100 * time.Millisecond

// Done is closed when the node has stopped: by Stop, by SHUTDOWN, or because it cannot remain in its cluster.
func (n *Node) Done() <-chan struct{} { return n.stopper.done }

// Err waits for Done. It returns why the node had to stop, and what has failed while it did.
func (n *Node) Err() error {
	<-n.stopper.done
	return n.stopper.err
}

// stopOnRequest stops a node that has no process to do so.
func (n *Node) stopOnRequest() {
	select {
	case o := <-n.stopper.requests:
		_ = n.stop(context.Background(), o) // see Err
	case why := <-n.exit:
		soon, cancel := context.WithTimeout(context.Background(), minGrace)
		defer cancel()
		_ = n.stopFor(soon, cmp.Or(why, membership.ErrRemoved)) // see Err
	case <-n.Done():
	}
}

// Stop stops accepting, lets running commands finish until ctx ends, flushes the store and marks it clean. Further
// calls wait for the first, and return its result.
func (n *Node) Stop(ctx context.Context) error { return n.stopFor(ctx, nil) }

func (n *Node) stopFor(ctx context.Context, why error) error {
	s := &n.stopper
	s.once.Do(func() {
		var err error
		if s.leftOpen, err = n.closeUnlessStarved(ctx, n.close); s.leftOpen != "" {
			err = errors.Join(err, n.store.Sync())
		}
		s.err = errors.Join(why, err)
		close(s.done)
	})
	return s.err
}

// closeUnlessStarved runs a function that closes the store, and parts that use it. Any of them may wait for a file
// descriptor without end. If the store starves, the function's context is canceled, which cuts off the clients and
// frees their descriptors. If it starves again, the function is left running.
func (n *Node) closeUnlessStarved(
	ctx context.Context, closeParts func(context.Context) (obstacle, error),
) (obstacle, error) {
	ctx, cutOff := context.WithCancel(ctx)
	defer cutOff()
	var leftOpen obstacle
	var err error
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		leftOpen, err = closeParts(ctx)
	}()
	if n.starves(closed) {
		cutOff()
		if n.starves(closed) {
			return noDescriptors, nil
		}
	}
	return leftOpen, err
}

// starves waits for done. It returns true instead if the store waits for a file descriptor, and again after minGrace.
func (n *Node) starves(done <-chan struct{}) bool {
	waits := n.store.DescriptorWaits()
	return before(done, waits) && before(done, time.After(minGrace)) && before(done, waits)
}

// before reports whether an event comes before done is closed.
func before[T any](done <-chan struct{}, event <-chan T) bool {
	select {
	case <-event:
		return true
	case <-done:
		return false
	}
}

func (n *Node) close(ctx context.Context) (leftOpen obstacle, err error) {
	var errs []error
	if n.web != nil {
		errs = append(errs, n.web.Close())
	}
	announce := time.AfterFunc(briefStop, n.cluster.AnnounceStop)
	cut := n.clients.Shutdown(ctx)
	announce.Stop()
	if cut != nil {
		n.log.Warn("clients were cut off", "error", cut)
	}
	n.cluster.Regions().Drain(ctx)
	n.file.remove()
	n.cancelUsersWait()
	n.halt()
	defer context.AfterFunc(ctx, n.handler.HaltScripts)()
	n.running.Wait()
	errs = append(errs, n.cluster.Close())
	if cut != nil && !n.awaitCommands() {
		go func() { _ = n.closeStore() }() // unless the process ends first
		return runningCommands, errors.Join(errs...)
	}
	return "", errors.Join(append(errs, n.closeStore())...)
}

// awaitCommands waits briefly for the commands of clients that were cut off, and reports whether the store has finished
// them. With the peer connections closed, only those that compute for seconds remain.
func (n *Node) awaitCommands() bool {
	last, cancel := context.WithTimeout(context.Background(), minGrace)
	defer cancel()
	_ = n.clients.Shutdown(last)
	drained := make(chan struct{})
	go func() {
		n.store.Drain()
		close(drained)
	}()
	select {
	case <-drained:
		return true
	case <-time.After(minGrace):
		return false
	}
}

func (n *Node) closeStore() error { return errors.Join(n.snapshots.Close(), n.store.Close()) }
