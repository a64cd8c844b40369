package engine

import (
	"iter"

	"github.com/kindredkv/kindred/engine/apply"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/record"
	"github.com/kindredkv/kindred/engine/txn"
)

// Types for running code on keys; see packages txn and apply.
type (
	// Func is a txn function, Access its interface to keys, and Keyed a Func that declares its keys.
	Access = txn.Access
	Func   = txn.Func
	Keyed  = txn.Keyed
	// SimpleAccess is the interface of a Func to a simple key: see txn.SimpleFunc.
	SimpleAccess = txn.SimpleAccess
	// DryRunner is a Func that adds to the DryRuns of its batch, which read its pages from disk concurrently.
	DryRunner = txn.DryRunner
	DryRuns   = txn.DryRuns
	// Change is one key that a task changed.
	Change = txn.Change
	// Task is a unit of work on the keys of one slot. Txn is a transaction: one Func on the keys of several tasks.
	Task = apply.Task
	Txn  = apply.Txn
	// Copy streams an object from another store and merges it into this one, cell by cell.
	Copy = apply.Copy
	// View runs read-only txn functions concurrently with the shards.
	View = apply.View
	// InPlace runs small commands of a standalone store without tasks, and Flush makes their results durable.
	InPlace = apply.InPlace
	Flush   = apply.Flush
)

// Errors of tasks.
var (
	ErrPanic    = txn.ErrPanic
	ErrDiskFull = record.ErrDiskFull
)

// Do runs tasks in the shards of their slots. Tasks of one key run in submission order, as do tasks of one call that
// share a slot. Do returns true if all have finished. Otherwise done, which may be nil, is called once, later, from
// another goroutine.
func (s *Store) Do(tasks []*Task, done func()) bool { return s.shards.Do(tasks, done) }

// DoInOrder is Do for tasks that must all take effect in order. done must not be nil.
func (s *Store) DoInOrder(tasks []*Task, done func()) bool { return s.shards.DoInOrder(tasks, done) }

// Run is Do, but waits for the tasks.
func (s *Store) Run(tasks ...*Task) { s.shards.Run(tasks...) }

// InPlace returns the means to run commands in place, which must be closed, or nil if that is not possible now.
func (s *Store) InPlace() *InPlace { return s.shards.InPlace() }

// Flush makes the results of commands that ran in place durable. It returns true if that has finished, as it does if
// done is nil. Otherwise done is called when the store is released.
func (s *Store) Flush(f *Flush, done func()) bool { return s.shards.Flush(f, done) }

// Transact runs a transaction. It returns true if that has finished; otherwise done is called once, later, from another
// goroutine.
func (s *Store) Transact(tx *Txn, done func()) bool { return s.shards.Transact(tx, done) }

// Copy starts a streamed copy of an object with the given context. The Copy must be closed before the store is.
func (s *Store) Copy(key object.Key, context causal.Context) (*Copy, error) {
	return s.shards.Copy(key, context)
}

// Hold queues submitted writes and reads until Release, so that a caller about to submit many tasks one by one has them
// run as one batch. The hold must be short, because it delays other callers' tasks too.
func (s *Store) Hold() { s.shards.Hold() }

// Release runs the queued work on the calling goroutine. Every Hold must be paired with one Release.
func (s *Store) Release() {
	s.shards.Release()
	s.views.Release()
}

// whileHeld calls f between Hold and Release.
func (s *Store) whileHeld(f func()) {
	s.Hold()
	defer s.Release()
	f()
}

// Read is Do for read-only tasks. They run in a view and share one reading of the clock.
func (s *Store) Read(tasks []*Task, done func()) bool { return s.views.Read(tasks, done) }

// View runs one txn function in a view, without a scan limit.
func (s *Store) View(fn Func) error { return s.views.Run(fn) }

// ViewAtOnce is View for several txn functions. It reports whether all ran and saw the same snapshot.
func (s *Store) ViewAtOnce(fns iter.Seq[Func]) bool { return s.views.RunAtOnce(fns) }

// OpenView returns a view, which must be closed after use.
func (s *Store) OpenView() *View { return s.views.Open() }

// After calls done, possibly before it returns, when a Hold has ended, the queued tasks of a slot have had their turn,
// and the log is flushed.
func (s *Store) After(slot object.Slot, done func(error)) { s.after(slot, false, done) }

// AfterSlow is After, but also waits for the tasks on the slow path.
func (s *Store) AfterSlow(slot object.Slot, done func(error)) { s.after(slot, true, done) }

func (s *Store) after(slot object.Slot, barrier bool, done func(error)) {
	task := &Task{Slot: slot, Func: noWork{}, Barrier: barrier}
	if finished := s.Do([]*Task{task}, func() { done(task.Err) }); finished {
		done(task.Err)
	}
}

type noWork struct{}

// Run implements Func.
func (noWork) Run(*Access) {}
