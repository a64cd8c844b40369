package transaction

import (
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
)

// txnFunc is a transaction function as the store runs it. It resets the Txn before each run.
type txnFunc struct {
	Txn
	fn      func(*Txn)
	db      uint8 // the database each run starts in
	proto   uint8
	names   int  // total length of the keys found by earlier runs
	misses  int  // runs that have missed keys
	batched bool // its requests run again one by one if it fails
	// savedKeys holds the transaction's keys during a rehearsal, which runs without them: see rehearsal.go.
	savedKeys []object.Key
	runner    *runner
}

// errMoreKeys discards a run so that it is repeated, usually because it used keys that were not locked. Unlike
// after cluster.ErrMissedKeys, the run cannot commit in any case.
var errMoreKeys = errors.New("the transaction must run again")

// errUnstableKeys fails a transaction that keeps finding new keys.
var errUnstableKeys = errors.New("the commands come to other keys each time they are run")

// maxMisses is how many runs of a script may miss keys. Its names may come from the clock, so it then runs like a
// slow script, of which only the commands are repeated.
const maxMisses = 8

// Run runs the function once, and discards the run if it missed keys or was, or needs, a rehearsal.
func (b *txnFunc) Run(access *engine.Access) {
	defer b.leases.end(false) // in case of a panic
	b.runner.cancelReservation()
	b.run(access)
	b.misses += min(len(b.missed), 1)
	switch {
	case !b.ended && (b.savedKeys != nil || b.scripting.queries.open != nil):
		access.Abort(errMoreKeys)
	case len(b.missed) == 0:
	case b.interruptible && b.misses > maxMisses:
		b.Abort(ErrSlowScript)
	case access.Refused() == nil && len(b.leases) == 0:
		access.Abort(cluster.ErrMissedKeys)
	default:
		access.Abort(errMoreKeys)
	}
	b.leases.end(access.Refused() == nil)
	b.runner.reserve()
}

// run resets the per-run state and calls the function.
func (b *txnFunc) run(access *engine.Access) {
	b.Access, b.missed, b.missedSet, b.events, b.afterCommit = access, nil, nil, nil, nil
	b.latest[0], b.used, b.reportsUses = object.Key{}, nil, !access.Dynamic()
	b.ended, b.admission, b.deferredOps, b.flushed = false, command.Admission{}, deferred{}, nil
	b.scripting.calls, b.lookups, b.usesKeys = b.scripting.calls[:0], command.Lookups{}, false
	b.footprint, b.scripting.denials = footprint{names: b.names}, denials{}
	b.databases = b.h.Cluster.Databases()
	b.leases.end(false) // left by a trial run that restarted
	b.beginQueries()
	b.scripting.seeds.Seed(b.scripting.seed, 0)
	b.session.DB = b.db
	b.session.SetProto(b.proto)
	if b.session.Replay {
		access.Replay()
	}
	if b.session.Late() && !b.runner.txn.ReadOnly {
		b.Abort(cluster.ErrLate)
		return
	}
	b.fn(&b.Txn)
}

// A transaction that still finds new keys fails after keySearchTimeout, but not before minRuns runs: with many keys,
// each run is slow, and a flush takes six with its rehearsals.
const (
	keySearchTimeout = 10 * time.Second
	minRuns          = 10
)

// runner repeats a transaction function until a run uses only locked keys. Runners are pooled, so that a transaction
// allocates little.
type runner struct {
	r         *command.Request
	txn       cluster.Txn
	session   frontend.Session
	fn        txnFunc
	many      map[object.Key]struct{}       // index of txn.Keys, from manyKeys on
	keyBuf    [command.UsualKeys]object.Key // backs txn.Keys while it is short
	scripting scripting
	onCommit  func()    // committed, bound once
	onExtend  func()    // extend, bound once
	began     time.Time // when the first run ended
	runs      int       // so far
	done      func(error)
	onRan     func() // ran, bound once
	reserved  *reservation
}

var runnerPool sync.Pool

func newRunner() *runner {
	a := &runner{}
	a.onRan, a.fn.runner = a.ran, a
	a.fn.has, a.fn.atFirstPrimary = a.has, func() bool { return a.txn.AtFirstPrimary }
	a.onCommit, a.onExtend = a.committed, a.extend
	a.scripting.draws = rand.New(&a.scripting.seeds)
	return a
}

// beginTransaction runs fn as one atomic transaction on any keys; keys lists those known in advance. fn may run several
// times, and only the last run takes effect. An error means that nothing took effect or, as for a single command, that
// the outcome is in doubt.
//
// It returns true if the transaction has completed. Otherwise done is called once, later, from another goroutine.
func beginTransaction(
	r *command.Request, keys []object.Key, readOnly bool, fn func(*Txn), done func(error),
) (completed bool, err error) {
	return acquireRunner(r, fn).begin(keys, readOnly, done)
}

func (a *runner) begin(keys []object.Key, readOnly bool, done func(error)) (completed bool, err error) {
	a.done, a.fn.missed, a.txn.ReadOnly = done, keys, readOnly
	a.txn.Blind = isBlind(a.r.Spec())
	// The keys of a script or a blocked read are tracked only as it runs, so an earlier invalidation would be lost.
	a.txn.NeedsLocks = a.session.Tracker != nil && !a.r.Spec().ReadsEachKey()
	completed, err = a.run()
	if completed {
		a.release()
	}
	return completed, err
}

func isBlind(spec *command.Spec) bool { return spec.Mode&(cluster.Read|cluster.Write) == cluster.Write }

// acquireRunner returns a runner for fn, with a private copy of the session state that commands need.
func acquireRunner(r *command.Request, fn func(*Txn)) *runner {
	from := r.Session
	a, reused := runnerPool.Get().(*runner)
	if !reused {
		a = newRunner()
	}
	a.r = r
	s := &a.session
	s.ID, s.RemoteAddr, s.Persona, s.User, s.Account = from.ID, from.RemoteAddr, from.Persona, from.User, from.Account
	s.Tracker, s.Replay, s.Authenticated = from.Tracker, from.Replay, true
	s.NoTouch, s.Deadline = from.NoTouch, from.Deadline
	s.Forwarded, s.ForwardedRules = from.Forwarded, from.ForwardedRules
	b := &a.fn
	b.h, b.session, b.quorum, b.nextQuorum = r.Handler, &a.session, r.Quorum, r.Quorum
	b.fn, b.db, b.proto = fn, from.DB, from.Out.Proto
	a.txn.Quorum, a.txn.Func, a.txn.By = r.Quorum, b, r.Handler.Author(from)
	a.txn.Keys, a.txn.OnCommit, a.txn.Extend, b.scripting = a.keyBuf[:0], a.onCommit, a.onExtend, &a.scripting
	a.scripting.client, a.scripting.seed = from, rand.Uint64()
	return a
}

// release returns the runner to the pool.
func (a *runner) release() {
	a.r, a.done, a.many, a.runs, a.began, a.session = nil, nil, nil, 0, time.Time{}, frontend.Session{}
	has, atFirstPrimary := a.fn.has, a.fn.atFirstPrimary
	a.fn = txnFunc{runner: a}
	a.fn.has, a.fn.atFirstPrimary = has, atFirstPrimary
	a.txn.Reset()
	clear(a.keyBuf[:])
	a.scripting.clear()
	runnerPool.Put(a)
}

// committed publishes the events, statistics and messages of the run that took effect.
func (a *runner) committed() {
	if a.reserved != nil {
		a.reserved.committed = true
	}
	a.r.Handler.Cluster.PublishEvents(a.fn.events)
	a.r.Handler.Stats.AddCalls(a.scripting.calls...)
	a.r.Handler.Stats.AddLookups(a.fn.lookups)
	if len(a.fn.used) > 0 {
		a.r.Handler.Cluster.ReportUses(a.fn.used)
	}
	for _, f := range a.fn.afterCommit {
		f()
	}
}

// has reports whether key is in the transaction's key set.
func (a *runner) has(key object.Key) bool {
	if a.many == nil {
		return slices.Contains(a.txn.Keys, key)
	}
	_, ok := a.many[key]
	return ok
}

// expect reserves capacity for more keys.
func (a *runner) expect(more int) {
	if a.many != nil || more < manyKeys {
		return
	}
	a.many = make(map[object.Key]struct{}, len(a.txn.Keys)+more)
	for _, key := range a.txn.Keys {
		a.many[key] = struct{}{}
	}
	a.txn.Keys = slices.Grow(a.txn.Keys, more)
}

// add adds key to the transaction's key set.
func (a *runner) add(key object.Key) {
	if a.has(key) {
		return
	}
	a.txn.Keys = append(a.txn.Keys, key)
	a.fn.names += len(key.Name)
	switch {
	case a.many != nil:
		a.many[key] = struct{}{}
	case len(a.txn.Keys) == manyKeys:
		a.many = make(map[object.Key]struct{}, 2*manyKeys)
		for _, key := range a.txn.Keys {
			a.many[key] = struct{}{}
		}
	}
}

// chooseKeys gives the next run all keys found so far, or none if it is a rehearsal.
func (a *runner) chooseKeys() {
	b := &a.fn
	a.expect(len(b.savedKeys) + len(b.missed))
	for _, keys := range [...][]object.Key{b.savedKeys, b.missed} {
		for _, key := range keys {
			a.add(key)
		}
	}
	b.savedKeys = nil
	if a.scripting.queries.open != nil {
		b.savedKeys, a.txn.Keys, a.many, b.names = a.txn.Keys, nil, nil, 0
	}
	b.known = a.txn.Keys
}

// extend is cluster.Txn.Extend.
func (a *runner) extend() {
	if a.scripting.queries.open == nil && a.fn.savedKeys == nil {
		a.chooseKeys()
	}
}

// run repeats the function until it finds no new keys. It returns false if ran will continue asynchronously.
func (a *runner) run() (completed bool, err error) {
	for {
		a.chooseKeys()
		a.txn.Alone = a.fn.wantsOwnRun || a.r.Session.Replay // Access.Replay applies to a whole run
		a.fn.mayShareRun = !a.txn.Alone
		a.txn.Quorum, a.fn.quorum = a.fn.nextQuorum, a.fn.nextQuorum
		if !a.r.Handler.Cluster.RunTxn(&a.txn, a.onRan) {
			return false, nil
		}
		if err, again := a.outcome(); !again {
			return a.publishReserved(), err
		}
	}
}

// ran continues after a run that completed asynchronously.
func (a *runner) ran() {
	completed := false
	err, again := a.outcome()
	if again {
		completed, err = a.run()
	} else {
		completed = a.publishReserved()
	}
	if completed {
		a.complete(err)
	}
}

func (a *runner) complete(err error) {
	done := a.done
	a.release()
	done(err)
}

func (a *runner) outcome() (err error, again bool) {
	a.runs++
	switch {
	case !errors.Is(a.txn.Err, errMoreKeys) && !errors.Is(a.txn.Err, cluster.ErrMissedKeys):
		return a.end(a.txn.Err), false
	case a.began.IsZero():
		a.began = time.Now()
	case a.runs >= minRuns && time.Since(a.began) > keySearchTimeout:
		return a.end(errUnstableKeys), false
	}
	return nil, true
}

// end logs the denials of the last run, unless the caller runs the scripts again after err. It returns err.
func (a *runner) end(err error) error {
	if len(a.scripting.denials.entries) == 0 {
		return err
	}
	ran := err == nil || errors.Is(err, cluster.ErrNoQuorum) || errors.Is(err, cluster.ErrIndeterminate)
	if ran || (!a.fn.batched && !errors.Is(err, ErrSlowScript)) {
		a.scripting.denials.logFor(a.r)
	}
	return err
}

// Atomically is the blocking form of beginTransaction.
func Atomically(r *command.Request, keys []object.Key, readOnly bool, fn func(*Txn)) error {
	result := make(chan error, 1)
	if completed, err := beginTransaction(r, keys, readOnly, fn, func(err error) { result <- err }); completed {
		return err
	}
	return <-result
}
