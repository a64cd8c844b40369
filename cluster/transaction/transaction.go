// Package transaction runs transactions: functions that atomically read and change several keys, whichever nodes
// coordinate those keys.
//
// A transaction runs on one node, against the keys as R replicas of each have them. Start reading at Runner.Start:
//
//  1. It locks its keys against the other transactions of this node. While it waits, another may run it as part of a
//     group commit (group.go).
//  2. It locks its keys at their coordinators, in parallel. If an older transaction is in the way, it releases all
//     those locks and retries (wait-die, see coordinator.LockTable).
//  3. Its function runs and commits as one batch of the local store, and each slot's changes are replicated to W
//     stores like those of a command (Coordinator.ExecuteTxn). If the function has missed keys, they are locked too,
//     and it runs again.
//  4. It releases the locks.
//
// A standalone node takes no locks: its store runs transactions in isolation.
package transaction

import (
	"errors"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// Txn is a transaction: a function and the keys that it works on.
type Txn struct {
	// Keys are the keys that Func may read and change. They must be distinct. While engine.Access.Dynamic is
	// true, it may also use others that are neither serial nor routed between regions.
	Keys []object.Key
	// ReadOnly is set if Func changes nothing.
	ReadOnly bool
	// Blind is set if neither its changes nor its result depend on the keys, as for MSET.
	Blind bool
	// Splits is set if its caller can also run its parts separately. It may then fail instead of taking another
	// way: with coordinator.ErrUnconfirmed if a read needs locks without a conflict, or with coordinator.ErrUnordered.
	Splits bool
	// NeedsLocks is set for a read whose keys must still be unchanged while Func runs.
	NeedsLocks bool
	// Alone keeps it from sharing a run with others, whose aborts would repeat a side effect of Func, or which
	// must not inherit what Func declares to its Access.
	Alone  bool
	Quorum ring.Quorum
	// By identifies the client, as in coordinator.Command.
	By uint64
	// Func is the transaction function. It may run more than once; only the last run has an effect.
	Func engine.Func
	// AtFirstPrimary is set before Func runs if every key was locked at its first primary.
	AtFirstPrimary bool
	// OnCommit, if set, is called after Func has taken effect and before the locks are released.
	OnCommit func()
	// Extend, if set, appends the keys that the latest run of Func has missed to Keys: see Grow.
	Extend func()
	// Router has chosen how the transaction runs. It may be nil.
	Router Router
	// Err is the outcome. An error means that nothing was done, except for ErrNoQuorum and ErrIndeterminate, which
	// leave the transaction in doubt.
	Err error

	run *run // for reuse
}

// ErrMissedKeys is how Func aborts a run that is complete and has no side effects, but has used keys beyond Keys. The
// run may still commit if these are unchanged once they are locked.
var ErrMissedKeys = errors.New("the transaction used keys that it has not locked")

// Router decides by its keys whether a transaction is serial, ordered or leaderless, and in which region it runs.
type Router interface {
	// SameWay reports whether it decides the same for all keys as for the first few.
	SameWay(s *Txn, few int) bool
}

// Grow is called after Func has aborted. It returns the keys that the caller should lock as well, to run Func again.
// If there are none, the transaction must end with its error.
//
// It keeps its other locks meanwhile. A new key's name often comes from a counter or a queue, and would be another by
// the time the transaction had its turn again.
func (s *Txn) Grow() []object.Key {
	few := len(s.Keys)
	if s.Extend != nil {
		s.Extend()
	}
	if s.Router != nil && !s.Router.SameWay(s, few) {
		return nil
	}
	return s.Keys[few:]
}

// Reset clears a finished transaction for reuse, keeping its memory.
func (s *Txn) Reset() { *s = Txn{run: s.run} }

// Options are the dependencies of a Runner.
type Options struct {
	Self        ring.NodeID
	Coordinator *coordinator.Coordinator
	// Standalone reports whether this is the only node.
	Standalone func() bool
	// CoordinatorOf returns the coordinator of a slot, or "" if none is reachable, and whether it is the first primary.
	CoordinatorOf func(slot object.Slot) (id ring.NodeID, first bool)
	// Call sends a lock request. It returns false if the node's protocol version has no locks.
	Call func(id ring.NodeID, payload []byte, timeout time.Duration, done func(transport.Reply)) bool
	// CheckUnresponsive is called after each HedgeDelay while a node has not answered: see peers.Peers.
	CheckUnresponsive func(id ring.NodeID, checks int) bool
	HedgeDelay        func() time.Duration
	// Down returns the error for keys without a coordinator.
	Down func() error
	// AwaitReconnection delays a retry after coordinator.ErrReconnecting, and reports whether to make it.
	AwaitReconnection func(began time.Time) bool
	// Timeout returns the request timeout.
	Timeout func() time.Duration
	// Now is the wall clock, from which wait-die timestamps are taken.
	Now func() time.Time
}

// Runner runs the transactions of one node.
type Runner struct {
	Options
	// InFlight counts the transactions that hold or request locks at coordinators.
	InFlight coordinator.InFlight

	local  coordinator.LockTable // orders this node's transactions, on all keys
	latest atomic.Uint64         // the latest timestamp issued
	groups groups
}

// stamp returns a timestamp that is unique on this node.
func (r *Runner) stamp() uint64 {
	for {
		latest := r.latest.Load()
		next := max(latest+1, uint64(r.Now().UnixMicro()))
		if r.latest.CompareAndSwap(latest, next) {
			return next
		}
	}
}

// errLocksExpired means that a transaction's locks may have expired before its function started.
var errLocksExpired = errors.New("a transaction has waited for too long")

// Start runs a transaction. It returns true if it has finished; otherwise done is called once, later, from another
// goroutine.
func (r *Runner) Start(s *Txn, done func()) bool {
	if r.Standalone() {
		s.AtFirstPrimary = true
		return r.run(s, s.Func, done)
	}
	go func() {
		s.Err = r.runLocked(s)
		done()
	}()
	return false
}

// runLocked locks the keys of a transaction, runs it and unlocks them, retrying until the timeout.
func (r *Runner) runLocked(s *Txn) error {
	id := coordinator.LockID{Began: r.stamp(), Node: string(r.Self)}
	deadline := time.Now().Add(r.Timeout())
	granted := make(chan struct{})
	w := r.groups.join(s)
	r.local.Acquire(id, s.Keys, true, func() { close(granted) })
	defer r.local.Release(id)
	if ran, err := r.groups.wait(w, granted, deadline); ran || err != nil {
		return err
	}
	return r.whileLocked(id, s, deadline, func(l *locks) error {
		until := time.Now().Add(r.Timeout() / 2)
		members := r.groups.take(s)
		r.runWith(s, members, until)
		ran := notify(members, s)
		if len(members) > 0 && !ran {
			r.runWith(s, nil, until)
		}
		return r.grow(l, until)
	})
}

// grow locks the keys that a transaction has missed and runs it again, for as long as it finds more. If a lock is
// refused, or the others are about to expire, the transaction keeps its error and so starts over.
func (r *Runner) grow(l *locks, until time.Time) error {
	s := l.txn
	for s.Err != nil && s.run.refused != nil && time.Now().Before(until) {
		more := s.Grow()
		if len(more) == 0 {
			break
		}
		if granted := l.add(more); !granted {
			break
		}
		r.runWith(s, nil, until)
	}
	return s.Err
}

// WithLocks calls f while it holds the locks of some distinct keys at their coordinators.
func (r *Runner) WithLocks(keys []object.Key, f func()) error {
	if len(keys) == 0 || r.Standalone() {
		f()
		return nil
	}
	id := coordinator.LockID{Began: r.stamp(), Node: string(r.Self)}
	return r.whileLocked(id, &Txn{Keys: keys}, time.Now().Add(r.Timeout()), func(*locks) error {
		f()
		return nil
	})
}

// whileLocked calls run while the keys of a transaction are locked at their coordinators, retrying until a deadline.
func (r *Runner) whileLocked(id coordinator.LockID, s *Txn, deadline time.Time, run func(*locks) error) error {
	l, began := &locks{r: r, id: id, txn: s, deadline: deadline}, deadline.Add(-r.Timeout())
	for try := 1; time.Now().Before(deadline); try++ {
		phase, writing := r.InFlight.Begin(), r.Coordinator.InFlight.Begin()
		granted, err := l.acquire()
		if err == nil && granted {
			err = run(l)
		}
		l.release()
		r.InFlight.End(phase)
		r.Coordinator.InFlight.End(writing)
		if errors.Is(err, coordinator.ErrReconnecting) && r.AwaitReconnection(began) {
			continue
		}
		if !errors.Is(err, errLocksExpired) && (err != nil || granted) {
			return err
		}
		time.Sleep(time.Duration(rand.Int64N(int64(min(try, 10)) * int64(time.Millisecond))))
	}
	return coordinator.ErrClusterDown
}

// runWith runs a transaction that holds its locks, together with its group.
func (r *Runner) runWith(s *Txn, members []*waiting, until time.Time) {
	all := funcs{s.Func}
	for _, w := range members {
		w.txn.AtFirstPrimary = s.AtFirstPrimary
		all = append(all, w.txn.Func)
	}
	over := make(chan struct{})
	if !r.run(s, &withDeadline{Func: all, until: until}, func() { close(over) }) {
		<-over
	}
}

// withDeadline aborts a transaction function whose locks may have expired before its first run. A long one could never
// commit if that also held for its further runs.
type withDeadline struct {
	engine.Func
	until time.Time
	begun bool
}

// Run implements engine.Func.
func (t *withDeadline) Run(access *engine.Access) {
	if !t.begun && time.Now().After(t.until) {
		access.Refuse(errLocksExpired)
		return
	}
	t.begun = true
	t.Func.Run(access)
}
