package txn

import (
	"errors"
	"fmt"
	"runtime/debug"

	"github.com/kindredkv/kindred/engine/backlog"
	"github.com/kindredkv/kindred/engine/batch"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

// Func is a txn function: the work of a task or a transaction. It must not block. Objects read through access are valid
// only until Run returns, so anything kept must be copied.
type Body interface {
	Run(access *Access)
}

// Keyed is a Func that declares its keys before it runs. In a large store, finding a key is a chain of CPU cache
// misses: the hot cache's index, the object, its value. The keys of a batch are prefetched together, so that the misses
// overlap.
type Keyed interface {
	Body
	// Keys calls yield with every key. The names must not change until the function has run.
	Keys(yield func(object.Key) bool)
}

// ElementKeyed is a Keyed that also declares a member or field that it will read.
type Pointed interface {
	Keyed
	// Element returns the first such element and its key. ok is false if there is none.
	Element() (key object.Key, name []byte, ok bool)
}

// MinPrefetch is the number of tasks from which prefetching pays off.
const WorthGathering = 4

// Source supplies keys to a txn function: from a shard's uncommitted batch over the store, or from the store alone.
type Source interface {
	// Load returns a key's object, or nil.
	Load(key object.Key) (*object.Object, error)
	// Whole is Load with a snapshot of all cells.
	Whole(key object.Key) (*object.Object, error)
	// Hint returns a key's hint, or nil.
	Hint(key object.Key) (*row.Hint, error)
	// Batch returns the batch of the key's shard if the function runs in that shard, and otherwise nil.
	Batch(key object.Key) *batch.Batch
}

// Options describe how a txn function runs.
type Terms struct {
	// Now is its time in Unix milliseconds.
	Now int64
	// ReadOnly forbids changes.
	Reads bool
	// ScanLimit is how many rows of large collections it may scan outside a shard.
	Patience int
	// MultiCommand means that it runs several commands in sequence.
	Several bool
	// Batch is the batch that receives all its changes if it is a task in a single shard, and otherwise nil.
	In *batch.Batch
	// MayForget lets a standalone store delete without tombstones, in the batches of the Source.
	Forgets bool
	// Fallback means that it runs on hints instead of objects.
	StandsIn bool
}

// Runner runs txn functions, one at a time.
type Run struct{ access Access }

// Begin discards the previous outcome and configures the next functions.
func (r *Run) Begin(base *Base, source Source, t Terms) { r.access.reset(base, source, t) }

// ErrPanic means that a txn function panicked, which is a bug in Kindred. The task changed nothing.
var ErrPanic = errors.New("internal error")

// Do runs a txn function. It returns only ErrPanic; see Refused for other errors.
func (r *Run) Do(body Body) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%w: %v\n%s", ErrPanic, p, debug.Stack())
		}
	}()
	body.Run(&r.access)
	r.access.settle()
	r.access.settleRedundant()
	return nil
}

// Read is Do for a read-only function, and may be called repeatedly after one Begin. It also returns read errors.
func (r *Run) Read(body Body) error {
	r.access.failed, r.access.walked = nil, 0
	if err := r.Do(body); err != nil {
		return err
	}
	return r.access.failed
}

// SetNow sets the time that functions run at.
func (r *Run) SetNow(now int64) { r.access.out.Now = now }

// SetScanLimit sets how many rows a function may scan.
func (r *Run) SetPatience(rows int) { r.access.terms.Patience = rows }

// Refused returns the error that the last function failed with, or nil.
func (r *Run) Refused() error { return r.access.failed }

// Fail makes the running function fail and change nothing.
func (r *Run) Fail(err error) { r.access.fail(err) }

// LongScanAllowed reports whether the function has called Access.AllowLongScan.
func (r *Run) GoesFar() bool { return r.access.far }

// Outcome returns the last function's outcome, which is valid until Begin.
func (r *Run) Outcome() *Outcome { return &r.access.out }

// Outcome is the set of changes that a txn function made.
type Outcome struct {
	Now      int64 // the function's time
	StandsIn bool  // the edits are to hints
	Edits    []Edited
	Merged   []Merged
	Hints    []Hint
	Applied  []backlog.Entry // the deltas in Merged
}

// Edited is a key that the function edited.
type Edited struct {
	Key    object.Key
	Edit   *object.Edit
	result *object.Object      // set by Result
	room   *object.OutlineRoom // holds result if its cells are in rows
}

// Merged is a key whose object the function replaced.
type Merged struct {
	Key    object.Key
	Object *object.Object
	Rows   *batch.Key // the rows that come with the object; nil to keep the key's own
	Left   bool       // the key's rows now belong to another key
	Delta  []byte     // for other stores, if the object took over local rows; see Change.Delta
}

// Hint is a key's hint as the function left it.
type Hint struct {
	Key  object.Key
	Hint *row.Hint
}

func (o *Outcome) reset() {
	clear(o.Edits)
	clear(o.Merged)
	clear(o.Hints)
	clear(o.Applied)
	o.Edits, o.Merged, o.Hints, o.Applied = o.Edits[:0], o.Merged[:0], o.Hints[:0], o.Applied[:0]
}

// Result returns the object that the edit produces. It is allocated in the batch's arena, or on the heap if in is nil.
func (e *Edited) Result(base *Base, in *batch.Batch) *object.Object {
	if e.result != nil {
		return e.result
	}
	base.bound(e.Edit)
	switch {
	case in == nil:
		e.result = Pruned(e.Edit.ResultIn(&object.Room{}))
	case e.Edit.InRows():
		e.room = in.Arena().OutlineRoom()
		e.result = Pruned(e.Edit.ResultInRows(e.room))
	default:
		e.result = Pruned(e.Edit.ResultIn(in.Arena().Room()))
	}
	return e.result
}

// Change returns the edit as it is replicated. Result must have been called.
func (e *Edited) Change(base *Base) Change {
	c := Change{Key: e.Key, edited: true}
	if base.sendsDelta(e.result) {
		c.Delta, c.Patched = e.Edit.AppendDelta(nil, e.result), e.Edit.Patched()
	}
	return c
}

// StandaloneChange is Change for a standalone store without a backlog. It skips the delta of a collection in rows.
func (e *Edited) SoleChange(base *Base) Change {
	if e.result.Outline == nil {
		return e.Change(base)
	}
	return Change{Key: e.Key, edited: true, Sole: true}
}

// Put adds the result to a batch.
func (e *Edited) Put(in *batch.Batch, by uint64) *batch.Key {
	k := in.Put(e.Key, e.result, e.room, by)
	k.CountAs(e.Edit.Changes())
	return k
}
