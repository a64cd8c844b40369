// Package txn is the interface through which a txn function reads and changes the keys of a store.
//
// A txn function (Func) runs a client's command or merges data from another store. Through its Access it reads its own
// writes, which nobody else sees until all of them are committed. It may refuse at any time, and then changes nothing.
//
// The caller runs it with a Runner, which loads keys from a Source and collects an Outcome. Start with access.go and
// run.go.
package txn

import (
	"slices"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/overlay"
)

// Access is a txn function's interface to keys. Its edits become visible atomically when their batch is committed. It
// is valid only during Func.Run.
type Access struct {
	base       *Base
	source     Source
	opts       Options
	failed     error
	latest     causal.Time // start of the current command, set by NextCommand; 0 before that
	scanned    int         // rows of large collections scanned so far
	background *Background // usually nil
	longScan   bool        // see AllowLongScan

	replays bool // see Replay

	out     Outcome
	many    map[object.Key]*object.Edit // index of the edits if there are more than fewEdits, else nil
	removed removals
	copies  map[object.Key]copied // by target key; usually nil
	meter   meter
	spare   []*object.Edit // for reuse
}

// ReadOnly reports whether the task is read-only. If so, the strings it reads stay valid after it ends.
func (access *Access) ReadOnly() bool { return access.opts.ReadOnly }

// IsFallback reports whether the function runs on hints instead of the store's own objects.
func (access *Access) IsFallback() bool { return access.opts.Fallback }

// Now returns the task's time in Unix milliseconds, which is constant for the whole task.
func (access *Access) Now() int64 { return access.out.Now }

// Replay declares that the remaining commands of a writing function come from a replication stream. No key or field
// counts as expired for them, because the stream has explicit removals.
func (access *Access) Replay() { access.replays = !access.opts.ReadOnly }

// Replays reports whether Replay is in effect.
func (access *Access) Replays() bool { return access.replays }

// ExpiryTime is the Unix millisecond up to which deadlines have passed: Now, or 0 after Replay. A command
// compares deadlines with it, and counts relative times from Now.
func (access *Access) ExpiryTime() int64 {
	if access.replays {
		return 0
	}
	return access.out.Now
}

// Object returns a key as a client sees it, including this task's edits. It returns nil if the key is absent, deleted
// or expired.
func (access *Access) Object(key object.Key) *object.Object { return access.Visible(access.Raw(key)) }

// Visible returns what a client sees of an object from Raw. A command that needs both should read only once, because in
// a view the key may change between two reads.
func (access *Access) Visible(o *object.Object) *object.Object {
	if o == nil || o.Tombstone() || o.Expired(access.ExpiryTime()) {
		return nil
	}
	o = kind.WithoutExpiredFields(o, access.ExpiryTime())
	if o.Tombstone() {
		return nil
	}
	return o
}

// Expired reports whether a key has expired but is not yet removed.
func (access *Access) Expired(key object.Key) bool {
	o := access.Raw(key)
	return o != nil && o.Expired(access.ExpiryTime())
}

// Raw returns a key's object, which may be a tombstone or expired, or nil if there is none.
func (access *Access) Raw(key object.Key) *object.Object {
	if e := access.find(key); e != nil {
		return e.Object()
	}
	for i := range access.out.Merged {
		if access.out.Merged[i].Key == key {
			return access.out.Merged[i].Object.OrNone()
		}
	}
	if access.isRemoved(key) {
		return nil
	}
	o, err := access.source.Load(key)
	if err != nil {
		access.fail(err)
		return nil
	}
	return o.OrNone()
}

// Whole is Object with a snapshot of all cells. If the object is too large, the task fails with ErrTooLarge.
func (access *Access) Whole(key object.Key) *object.Object {
	o := access.Object(key)
	if o == nil || o.Outline == nil {
		return o
	}
	if access.find(key) == nil {
		var err error
		if o, err = access.source.Whole(key); err != nil {
			access.fail(err)
			return nil
		}
	}
	return access.Visible(o.Whole())
}

// Encoding returns the encoding of a key's object, which must exist. If it is too large, the task fails with
// ErrTooLarge.
func (access *Access) Encoding(key object.Key) []byte {
	o := access.Raw(key)
	if o.Outline != nil {
		var err error
		if o, err = access.source.Whole(key); err != nil {
			access.fail(err)
			return nil
		}
	}
	return object.Append(nil, o)
}

// Edit starts or continues this task's edit of a key. A task uses one dot per key, except after AdvanceDot. An expired
// key starts empty, as does one whose fields have all expired. Every call must be followed by at least one change.
func (access *Access) Edit(key object.Key) *object.Edit {
	if access.opts.ReadOnly {
		panic("txn: edit in a read-only task")
	}
	if e := access.find(key); e != nil {
		access.meter.note(e)
		return e
	}
	base := access.Raw(key)
	dot, err := access.base.NewDot(base, access.out.Now)
	if err != nil {
		access.fail(err)
	}
	e := access.newEdit()
	e.Reset(base, dot)
	access.meter.note(e)
	if b := access.source.Batch(key); b != nil {
		e.In(b.Arena())
	}
	if base != nil && !base.Tombstone() && access.Visible(base) == nil {
		kind.Clear(e)
	}
	access.out.Edits = append(access.out.Edits, Edited{Key: key, Edit: e})
	switch {
	case access.many != nil:
		access.many[key] = e
	case len(access.out.Edits) > fewEdits:
		access.many = make(map[object.Key]*object.Edit, 2*fewEdits)
		for _, e := range access.out.Edits {
			access.many[e.Key] = e.Edit
		}
	}
	return e
}

// fewEdits is the number of edits up to which find searches linearly.
const fewEdits = 32

// AdvanceDot gives further changes to a key a later dot, as if another task made them.
func (access *Access) AdvanceDot(key object.Key) {
	dot, err := access.base.NewDot(nil, access.out.Now)
	if err != nil {
		access.fail(err)
		return
	}
	access.Edit(key).Later(dot.Time)
}

// NextCommand starts the next of several commands in one function, whose changes are later than those of the previous
// commands. A key that they left expired starts empty, as in Edit. It invalidates earlier results of Object, Raw and
// Edit.
func (access *Access) NextCommand() {
	access.opts.MultiCommand = true
	if len(access.out.Edits) == 0 {
		return
	}
	dot, err := access.base.NewDot(nil, access.out.Now)
	if err != nil {
		access.fail(err)
		return
	}
	access.latest = dot.Time
}

// advance moves an edit from an earlier command to the current command's time. This happens lazily, when the key is
// next used or the function ends, so a command costs nothing for keys that it does not name.
func (access *Access) advance(e *object.Edit) {
	if e.Dot().Time >= access.latest {
		return
	}
	if e.Touched(object.ExpiryCell) && e.Object().Expired(access.ExpiryTime()) {
		kind.Clear(e)
	}
	e.Later(access.latest)
}

// finishEdits advances all edits when the function ends.
func (access *Access) finishEdits() {
	for i := range access.out.Edits {
		access.advance(access.out.Edits[i].Edit)
	}
}

// Edited returns the task's edit of a key, or nil if there is none.
func (access *Access) Edited(key object.Key) *object.Edit { return access.find(key) }

// Changed reports whether the task has edited or removed a key.
func (access *Access) Changed(key object.Key) bool {
	return access.find(key) != nil || access.isRemoved(key)
}

// newEdit returns an edit, reusing one from an earlier task if possible.
func (access *Access) newEdit() *object.Edit {
	if n := len(access.spare); n > 0 {
		e := access.spare[n-1]
		access.spare = access.spare[:n-1]
		return e
	}
	return &object.Edit{}
}

// reset prepares access for another txn function.
func (access *Access) reset(base *Base, source Source, t Options) {
	for i := range access.out.Edits {
		if len(access.spare) < maxSpareEdits {
			access.spare = append(access.spare, access.out.Edits[i].Edit)
		}
	}
	access.out.reset()
	access.many, access.copies = nil, nil
	access.removed.reset()
	access.meter.reset()
	access.base, access.source, access.opts, access.failed, access.latest = base, source, t, nil, 0
	access.out.Now, access.out.Fallback = t.Now, t.Fallback
	access.scanned, access.longScan, access.replays = 0, false, false
}

const maxSpareEdits = 16

// Observe advances the store's clock past a context supplied by a client, so that the task's later writes are newer. It
// fails with causal.ErrDrift if the context has times in the future.
func (access *Access) Observe(c causal.Context) error { return access.base.Observe(c.Newest()) }

// find returns the edit of a key, advanced to the current command, or nil.
func (access *Access) find(key object.Key) (e *object.Edit) {
	if access.many != nil {
		e = access.many[key]
	} else if i := slices.IndexFunc(access.out.Edits, func(e Edited) bool { return e.Key == key }); i >= 0 {
		e = access.out.Edits[i].Edit
	}
	if e != nil && e.Dot().Time < access.latest {
		access.advance(e)
		e.Fold(overlay.Draft)
	}
	return e
}

// Refuse makes the task fail with an error and change nothing. The first error wins.
func (access *Access) Refuse(why error) { access.fail(why) }

// Abort is like Refuse, but overrides any earlier error.
func (access *Access) Abort(why error) { access.failed = why }

// Refused returns the error that the task will fail with, or nil.
func (access *Access) Refused() error { return access.failed }

// fail records the first error. The task's edits are dropped and its submitter gets the error.
func (access *Access) fail(err error) {
	if access.failed == nil {
		access.failed = err
	}
}
