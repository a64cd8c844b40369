// Package transaction runs steps: bodies that read and change several keys at once, whichever nodes coordinate them.
//
// A step runs at one node, on the keys as R stores of each have them:
//
//  1. It waits for other steps of this node that are on one of its keys. One whose turn comes may take it along: see company.go.
//  2. The coordinators of its keys let it have its turn there, all at once. Where one has an older step in line the step lets go of all and comes
//     again: see package turns.
//  3. The body runs, on all keys in one batch of the store, and each slot's changes go to W stores like those of a command.
//  4. The turns end.
//
// A node that has no others goes without turns: its store runs steps by themselves.
package transaction

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/locks"
	"github.com/kindredkv/kindred/cluster/quorum"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// Step is a body with the keys that it works on.
type Step struct {
	// Keys are those that the body may read and change. Each is named once.
	Keys []object.Key
	// ReadOnly says that the body changes nothing.
	ReadOnly bool
	Quorum   quorum.Choice
	// By is whose doing the step is, as in coordinator.Command.
	By uint64
	// Body may run more than once; all but the last run have no effect.
	Body engine.Body
	// Leads says, when the body runs, that the first primary of each key has let the step have its turn.
	Leads bool
	// Happened, when set, is called when the body has taken effect, before its turns end.
	Happened func()
	// Err is why nothing was done, once the step is over; with ErrNoQuorum and ErrIndeterminate that is not known.
	Err error

	run *run // for reuse
}

// Reset makes a step that is over a new one, which has the memory of the old.
func (s *Step) Reset() { *s = Step{run: s.run} }

// Options are the parts of a Runner.
type Options struct {
	Self        ring.NodeID
	Coordinator *coordinator.Coordinator
	// Alone reports whether there is no other node.
	Alone func() bool
	// Leader is the node that coordinates a slot, empty when none can be reached, and whether that is its first primary.
	Leader func(slot object.Slot) (id ring.NodeID, first bool)
	// Call sends a request to a node that understands turns. It reports false when the node does not.
	Call func(id ring.NodeID, payload []byte, timeout time.Duration, done func(transport.Reply)) bool
	// Timeout is how long a command may take.
	Timeout func() time.Duration
	// Now is the wall clock: the older of two steps goes first.
	Now func() time.Time
}

// Runner runs the steps of one node.
type Runner struct {
	Options
	// Underway are the steps that have their turns, or ask for them.
	Underway coordinator.Underway

	mine    locks.Table   // steps of this node, on all keys
	latest  atomic.Uint64 // the age of the latest
	company company
}

// stamp is a new age. No two steps of a node have the same.
func (r *Runner) stamp() uint64 {
	for {
		latest := r.latest.Load()
		next := max(latest+1, uint64(r.Now().UnixMicro()))
		if r.latest.CompareAndSwap(latest, next) {
			return next
		}
	}
}

// errTurn says that the turn of a step may be over before its body has begun.
var errTurn = errors.New("a step has waited for too long")

// Start runs a step. It returns true when that is over; otherwise done is called once, later, from another goroutine.
func (r *Runner) Start(ctx context.Context, s *Step, done func()) bool {
	if r.Alone() {
		s.Leads = true
		return r.run(s, s.Body, done)
	}
	go func() {
		s.Err = r.inTurn(ctx, s)
		done()
	}()
	return false
}

// inTurn runs a step when its turn has come at all its keys.
func (r *Runner) inTurn(ctx context.Context, s *Step) error {
	id := locks.ID{Began: r.stamp(), Node: string(r.Self)}
	deadline := time.Now().Add(r.Timeout())
	came := make(chan struct{})
	w := r.company.join(s)
	r.mine.Take(id, s.Keys, true, func() { close(came) })
	defer r.mine.End(id)
	if ran, err := r.company.wait(ctx, w, came, deadline); ran || err != nil {
		return err
	}
	for ; time.Now().Before(deadline); id.Try++ {
		phase, writing := r.Underway.Begin(), r.Coordinator.Underway.Begin()
		held, granted, err := r.take(ctx, id, s, deadline)
		if err == nil && granted {
			until := time.Now().Add(r.Timeout() / 2)
			with := r.company.take(s)
			if r.runWith(s, with, until); len(with) > 0 && !tell(with, s) {
				r.runWith(s, nil, until)
			}
			err = s.Err
		}
		r.end(id, held)
		r.Underway.End(phase)
		r.Coordinator.Underway.End(writing)
		if !errors.Is(err, errTurn) && (err != nil || granted) {
			return err
		}
		pause := time.NewTimer(time.Duration(rand.Int64N(int64(min(id.Try+1, 10)) * int64(time.Millisecond))))
		select {
		case <-pause.C:
		case <-ctx.Done():
			pause.Stop()
			return ctx.Err()
		}
	}
	return coordinator.ErrClusterDown
}

// runWith runs a step whose turn has come, and those that it has taken along.
func (r *Runner) runWith(s *Step, with []*waiting, until time.Time) {
	all := bodies{s.Body}
	for _, w := range with {
		w.step.Leads = s.Leads
		all = append(all, w.step.Body)
	}
	over := make(chan struct{})
	if !r.run(s, timely{all, until}, func() { close(over) }) {
		<-over
	}
}

// timely refuses a body whose turn may be over.
type timely struct {
	engine.Body
	until time.Time
}

// Run runs the body in time.
func (t timely) Run(access *engine.Access) {
	if time.Now().After(t.until) {
		access.Refuse(errTurn)
		return
	}
	t.Body.Run(access)
}

// take asks the coordinators of a step's keys for turns, and waits until all have come or one is refused. held are the nodes that may have given one.
func (r *Runner) take(ctx context.Context, id locks.ID, s *Step, deadline time.Time) (held []ring.NodeID, granted bool, err error) {
	of := map[ring.NodeID][]object.Key{}
	s.Leads = true
	for _, key := range s.Keys {
		leader, first := r.Leader(key.Slot())
		s.Leads = s.Leads && first
		if leader == "" {
			return nil, false, coordinator.ErrClusterDown
		}
		if _, ok := of[leader]; !ok {
			held = append(held, leader)
		}
		of[leader] = append(of[leader], key)
	}
	answers := make(chan bool, len(held))
	for _, node := range held {
		if node == r.Self {
			if !r.Coordinator.TakeTurn(id, of[node], func() { answers <- true }) {
				answers <- false
			}
			continue
		}
		took := func(reply transport.Reply) {
			lost := errors.Is(reply.Err, transport.ErrLost) || errors.Is(reply.Err, transport.ErrNotSent)
			// Another node coordinates the keys of a lost one. A node that refuses to say holds nobody up: the order is lost there, and nothing else.
			answers <- (!lost || mutant.RunsWithoutLostTurns) && (reply.Err != nil || reply.Status != coordinator.StatusOK || !slices.Equal(reply.Payload, []byte{0}))
		}
		if !r.Call(node, coordinator.TurnRequest(id, of[node]), time.Until(deadline), took) {
			answers <- true
		}
	}
	for range held {
		select {
		case ok := <-answers:
			if !ok {
				return held, false, nil
			}
		case <-ctx.Done():
			return held, false, ctx.Err()
		}
	}
	return held, true, nil
}

// end ends the turns of a step.
func (r *Runner) end(id locks.ID, held []ring.NodeID) {
	for _, node := range held {
		if node == r.Self {
			r.Coordinator.EndTurn(id)
		} else {
			r.Call(node, coordinator.TurnRequest(id, nil), r.Timeout(), func(transport.Reply) {})
		}
	}
}
