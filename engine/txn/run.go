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
type Func interface {
	Run(access *Access)
}

// Keyed is a Func that declares its keys before it runs. In a large store, finding a key is a chain of CPU cache
// misses: the hot cache's index, the object, its value. The keys of a batch are prefetched together, so that the misses
// overlap.
type Keyed interface {
	Func
	// Keys calls yield with every key. The names must not change until the function has run.
	Keys(yield func(object.Key) bool)
}

// ElementKeyed is a Keyed that also declares a member or field that it will read.
type ElementKeyed interface {
	Keyed
	// Element returns the first such element and its key. ok is false if there is none.
	Element() (key object.Key, name []byte, ok bool)
}

// MinPrefetch is the number of tasks from which prefetching pays off.
const MinPrefetch = 4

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
type Options struct {
	// Now is its time in Unix milliseconds.
	Now int64
	// ReadOnly forbids changes.
	ReadOnly bool
	// ScanLimit is how many rows of large collections it may scan outside a shard.
	ScanLimit int
	// MultiCommand means that it runs several commands in sequence.
	MultiCommand bool
	// Batch is the batch that receives all its changes if it is a task in a single shard, and otherwise nil.
	Batch *batch.Batch
	// MayForget lets a standalone store delete without tombstones, in the batches of the Source.
	MayForget bool
	// Fallback means that it runs on hints instead of objects.
	Fallback bool
}

// Runner runs txn functions, one at a time.
type Runner struct{ access Access }

// Begin discards the previous outcome and configures the next functions.
func (r *Runner) Begin(base *Base, source Source, t Options) { r.access.reset(base, source, t) }

// ErrPanic means that a txn function panicked, which is a bug in Kindred. The task changed nothing.
var ErrPanic = errors.New("internal error")

// Do runs a txn function. It returns only ErrPanic; see Refused for other errors.
func (r *Runner) Do(fn Func) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%w: %v\n%s", ErrPanic, p, debug.Stack())
		}
	}()
	fn.Run(&r.access)
	r.access.finishEdits()
	r.access.finishRedundant()
	return nil
}

// Read is Do for a read-only function, and may be called repeatedly after one Begin. It also returns read errors.
func (r *Runner) Read(fn Func) error {
	r.access.failed, r.access.scanned = nil, 0
	if err := r.Do(fn); err != nil {
		return err
	}
	return r.access.failed
}

// SetNow sets the time that functions run at.
func (r *Runner) SetNow(now int64) { r.access.out.Now = now }

// SetScanLimit sets how many rows a function may scan.
func (r *Runner) SetScanLimit(rows int) { r.access.opts.ScanLimit = rows }

// Refused returns the error that the last function failed with, or nil.
func (r *Runner) Refused() error { return r.access.failed }

// Fail makes the running function fail and change nothing.
func (r *Runner) Fail(err error) { r.access.fail(err) }

// LongScanAllowed reports whether the function has called Access.AllowLongScan.
func (r *Runner) LongScanAllowed() bool { return r.access.longScan }

// Outcome returns the last function's outcome, which is valid until Begin.
func (r *Runner) Outcome() *Outcome { return &r.access.out }

// Outcome is the set of changes that a txn function made.
type Outcome struct {
	Now      int64 // the function's time
	Fallback bool  // the edits are to hints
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
	buf    *object.OutlineRoom // holds result if its cells are in rows
}

// Merged is a key whose object the function replaced.
type Merged struct {
	Key       object.Key
	Object    *object.Object
	Rows      *batch.Key // the rows that come with the object; nil to keep the key's own
	RowsMoved bool       // the key's rows now belong to another key
	Delta     []byte     // for other stores, if the object took over local rows; see Change.Delta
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
	base.limitSiblings(e.Edit)
	switch {
	case in == nil:
		e.result = Pruned(e.Edit.ResultIn(&object.Room{}))
	case e.Edit.InRows():
		e.buf = in.Arena().OutlineRoom()
		e.result = Pruned(e.Edit.ResultInRows(e.buf))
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
func (e *Edited) StandaloneChange(base *Base) Change {
	if e.result.Outline == nil {
		return e.Change(base)
	}
	return Change{Key: e.Key, edited: true, Standalone: true}
}

// Put adds the result to a batch.
func (e *Edited) Put(in *batch.Batch, origin uint64) *batch.Key {
	k := in.Put(e.Key, e.result, e.buf, origin)
	k.CountAs(e.Edit.Changes())
	return k
}
