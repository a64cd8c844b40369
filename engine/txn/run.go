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

// Body is what a task does. It must not wait for anything. The objects that it reads through access are valid until Run returns: what is to be kept of one must
// be copied.
type Body interface {
	Run(access *Access)
}

// Keyed is a Body that names the keys it is going to read before it runs. Among more keys than the processor's cache
// holds, finding one is a chain of waits for memory: the hot cache's table, the object, its value. The keys
// of a batch are found together, step by step, so that their waits overlap.
type Keyed interface {
	Body
	// Keys calls yield with every key. The names stay as they are until the body has run.
	Keys(yield func(object.Key) bool)
}

// Pointed is a Keyed that can tell which member or field it is going to read.
type Pointed interface {
	Keyed
	// Element is the first of them, with its key. It is false for a body that names none.
	Element() (key object.Key, name []byte, ok bool)
}

// WorthGathering is the number of bodies from which on looking ahead pays.
const WorthGathering = 4

// Source is where a body finds keys: the uncommitted batch of an applier over the store, or the store alone.
type Source interface {
	// Load is what is known of a key, nil for nothing.
	Load(key object.Key) (*object.Object, error)
	// Whole is Load with all cells as of one moment.
	Whole(key object.Key) (*object.Object, error)
	// Hint is what is kept of a key for others, nil for nothing.
	Hint(key object.Key) (*row.Hint, error)
	// Batch is that of the applier that runs the body and has the key. It is nil for a body beside the appliers, and for keys of others.
	Batch(key object.Key) *batch.Batch
}

// Terms are those under which a body runs.
type Terms struct {
	// Now is the Unix millisecond that it runs at.
	Now int64
	// Reads says that it changes nothing.
	Reads bool
	// Patience is how many rows of large collections a body may walk over that runs beside the appliers.
	Patience int
	// Several says that it runs several commands, one after the other.
	Several bool
	// In is the batch that all it does goes into, of the one applier that runs it; nil for any other body.
	In *batch.Batch
	// Forgets says that a sole store may forget keys for it, in the batches of Source.
	Forgets bool
	// StandsIn says that it runs on hints, in place of objects.
	StandsIn bool
}

// Run runs bodies, one after the other.
type Run struct{ access Access }

// Begin gives up what the last body has done, and says how the next ones run.
func (r *Run) Begin(base *Base, source Source, t Terms) { r.access.reset(base, source, t) }

// ErrPanic says that a body panicked. It is a fault of this software; the task changed nothing.
var ErrPanic = errors.New("internal error")

// Do runs a body. The error is ErrPanic: see Refused for others.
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

// Read is Do for a body that only reads, as the ones before under the same terms. It returns why not all could be read, too.
func (r *Run) Read(body Body) error {
	r.access.failed, r.access.walked = nil, 0
	if err := r.Do(body); err != nil {
		return err
	}
	return r.access.failed
}

// SetNow changes the time that bodies run at.
func (r *Run) SetNow(now int64) { r.access.out.Now = now }

// SetPatience changes how many rows they may walk over.
func (r *Run) SetPatience(rows int) { r.access.terms.Patience = rows }

// Refused is why the last body changes nothing, nil when it may.
func (r *Run) Refused() error { return r.access.failed }

// Fail has the body that runs change nothing.
func (r *Run) Fail(err error) { r.access.fail(err) }

// GoesFar reports whether the body has said so: see Access.Far.
func (r *Run) GoesFar() bool { return r.access.far }

// Outcome is what the last body has done, until Begin.
func (r *Run) Outcome() *Outcome { return &r.access.out }

// Outcome is what a body has done.
type Outcome struct {
	Now      int64 // it ran at
	StandsIn bool  // what it has edited are hints
	Edits    []Edited
	Merged   []Merged
	Hints    []Hint
	Applied  []backlog.Entry // the deltas in Merged
}

// Edited is a key that the body has edited.
type Edited struct {
	Key    object.Key
	Edit   *object.Edit
	result *object.Object      // once the body has run
	room   *object.OutlineRoom // of result, when its cells are in rows
}

// Merged is a key that the body has given an object.
type Merged struct {
	Key    object.Key
	Object *object.Object
	Rows   *batch.Key // with the rows that the object has come with; nil when they are those that the key has
	Left   bool       // the rows that the key had are another's
	Delta  []byte     // for other stores, of an object that has come with rows of this one; see Change.Delta
}

// Hint is what the body has left of what is kept of a key for others.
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

// Result is what an edit makes of its object. It lives in a batch, or by itself when there is none.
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

// Change is what others are told of an edit.
func (e *Edited) Change(base *Base) Change {
	c := Change{Key: e.Key, edited: true}
	if base.sendsDelta(e.result) {
		c.Delta, c.Patched = e.Edit.AppendDelta(nil, e.result), e.Edit.Patched()
	}
	return c
}

// SoleChange is Change for a store that is sole, and keeps no backlog. It spares the delta of a collection in rows.
func (e *Edited) SoleChange(base *Base) Change {
	if e.result.Outline == nil {
		return e.Change(base)
	}
	return Change{Key: e.Key, edited: true, Sole: true}
}

// Put makes the result part of a batch.
func (e *Edited) Put(in *batch.Batch, by uint64) *batch.Key {
	k := in.Put(e.Key, e.result, e.room, by)
	k.CountAs(e.Edit.Changes())
	return k
}
