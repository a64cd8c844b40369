package engine

import (
	"github.com/kindredkv/kindred/engine/apply"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/txn"
	"github.com/kindredkv/kindred/engine/view"
	"iter"
)

// What runs on keys: packages txn, apply and view explain it.
type (
	// Access is the view that one task has of keys, Body what a task does, and Keyed a Body that names its keys.
	Access = txn.Access
	Body   = txn.Body
	Keyed  = txn.Keyed
	// Change is one key that a task changed.
	Change = txn.Change
	// Task is one unit of work on the keys of one slot, and Step one body on the keys of several tasks.
	Task = apply.Task
	Step = apply.Step
	// Copy joins an object that another store holds into this one, cell by cell.
	Copy = apply.Copy
	// View runs bodies that only read, beside the appliers.
	View = view.View
)

// Errors of tasks.
var (
	ErrPanic  = txn.ErrPanic
	ErrNoRoom = txn.ErrNoRoom
)

// NewChange returns the change that leaves a key as an object; the delta may be nil.
func NewChange(key object.Key, o *object.Object, delta []byte) Change {
	return txn.NewChange(key, o, delta)
}

// Do runs tasks in their slots' appliers. Tasks of one slot run in the order they were submitted, and those of one Do
// that share an applier run in their order there. It returns true when all are finished; otherwise done, which may be
// nil when nobody waits, is called once, later, from another goroutine.
func (s *Store) Do(tasks []*Task, done func()) bool { return s.appliers.Do(tasks, done) }

// Together runs a step. It returns true when that is done; otherwise done is called once, later, from another goroutine.
func (s *Store) Together(step *Step, done func()) bool { return s.appliers.Together(step, done) }

// Copy begins a copy of an object with a context. It must be closed, before the store is.
func (s *Store) Copy(key object.Key, context causal.Context) (*Copy, error) {
	return s.appliers.Copy(key, context)
}

// Hold keeps what is submitted from now on waiting until Release, and reads too: a caller that is about to submit much, task by task, has it
// run together. The time between must be short, for the tasks of others wait too.
func (s *Store) Hold() { s.appliers.Hold() }

// Release runs what waits, on this goroutine. Every Hold is followed by one Release.
func (s *Store) Release() {
	s.appliers.Release()
	s.views.Release()
}

// round runs a function while the store is held.
func (s *Store) round(f func()) {
	s.Hold()
	defer s.Release()
	f()
}

// Read is Do for tasks that only read: they run in a view, and see the clock at one time.
func (s *Store) Read(tasks []*Task, done func()) bool { return s.views.Read(tasks, done) }

// View runs one body in a view, however many rows it walks over.
func (s *Store) View(body Body) error { return s.views.Run(body) }

// ViewAtOnce is View for several bodies. It reports whether all have run, and have seen the store as of one moment.
func (s *Store) ViewAtOnce(bodies iter.Seq[Body]) bool { return s.views.RunAtOnce(bodies) }

// OpenView returns a view, to be closed after use.
func (s *Store) OpenView() *View { return s.views.Open() }
