// Package txn has what the body of a task sees of the keys of a store, and what it has made of them.
//
// A body is a command of a client, or merges what another store has sent. It reads and changes keys through its Access: it sees what it has changed itself, and
// nobody else does before all of it is committed. It may refuse at any time, and has changed nothing then.
//
// The caller of a body has a Run. It says where keys are found (Source), and takes what the body has made of them (Outcome).
package txn

import (
	"slices"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/overlay"
)

// Access is the view that one body has of keys. What it edits becomes visible to others, all at once, when
// the batch is committed that it goes into. It is valid only during the body's Run.
type Access struct {
	base   *Base
	source Source
	terms  Terms
	failed error
	latest causal.Time // when the command that runs began, as Next has it; 0 before that
	walked int         // rows of large collections that the body has walked over
	alone  *Alone      // nil in most bodies
	far    bool        // see Far

	replays bool // see Replay

	out     Outcome
	many    map[object.Key]*object.Edit // the edits by their keys, where there are more than fewEdits; else nil
	removed removals
	copies  map[object.Key]copied // by their targets; nil in most bodies
	meter   meter
	spare   []*object.Edit // for reuse
}

// ReadOnly reports whether the task edits nothing. Strings of what it reads outlive it then.
func (access *Access) ReadOnly() bool { return access.terms.Reads }

// StandsIn reports whether the body runs on what this store keeps for others, in place of its own objects.
func (access *Access) StandsIn() bool { return access.terms.StandsIn }

// Now is the Unix millisecond that the task runs at: one reading for the whole task.
func (access *Access) Now() int64 { return access.out.Now }

// Replay says that the rest of a body that may edit runs commands of a replicated stream. No key and no field has
// expired for them: the stream says itself when something is removed.
func (access *Access) Replay() { access.replays = !access.terms.Reads }

// Replays reports whether Replay holds.
func (access *Access) Replays() bool { return access.replays }

// ExpiryTime is the Unix millisecond up to which deadlines have passed: Now, or 0 after Replay. A command
// compares deadlines with it, and counts relative times from Now.
func (access *Access) ExpiryTime() int64 {
	if access.replays {
		return 0
	}
	return access.out.Now
}

// Object is what a client sees of the key: nil when it does not exist, was removed, or has expired. Edits that this
// task made before are included.
func (access *Access) Object(key object.Key) *object.Object { return access.Shown(access.Raw(key)) }

// Shown is what a client sees of an object that Raw gave. A command that needs both reads once: in a view the key may change between
// two reads.
func (access *Access) Shown(o *object.Object) *object.Object {
	if o == nil || o.Tombstone() || o.Expired(access.ExpiryTime()) {
		return nil
	}
	if o = kind.Shown(o, access.ExpiryTime()); o.Tombstone() {
		return nil
	}
	return o
}

// Expired reports whether the key's deadline has passed and nobody has removed it yet.
func (access *Access) Expired(key object.Key) bool {
	o := access.Raw(key)
	return o != nil && o.Expired(access.ExpiryTime())
}

// Raw is what this store knows of the key, tombstones and expired objects included; nil when it knows nothing.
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

// Whole is Object with all cells, as of one moment. An object that is too large for that fails the task with ErrTooLarge.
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
	return access.Shown(o.Whole())
}

// Encoding is that of what this store knows of the key, which must be something. An object that is too large for a message
// fails the task with ErrTooLarge.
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

// Edit begins the change of a key, or goes on with that of this task: a task makes one dot a key, but for Later. A
// key that has expired begins empty, and so does one whose fields all have. Every call must be followed by at least one change.
func (access *Access) Edit(key object.Key) *object.Edit {
	if access.terms.Reads {
		panic("txn: edit in a read-only task")
	}
	if e := access.find(key); e != nil {
		access.meter.note(e)
		return e
	}
	base := access.Raw(key)
	dot, err := access.base.Mint(base, access.out.Now)
	if err != nil {
		access.fail(err)
	}
	e := access.newEdit()
	e.Reset(base, dot)
	access.meter.note(e)
	if b := access.source.Batch(key); b != nil {
		e.In(b.Arena())
	}
	if base != nil && !base.Tombstone() && access.Shown(base) == nil {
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

// fewEdits is how many edits of a task are looked through for one.
const fewEdits = 32

// Later has what follows in the change of a key be later than what went before, as if another task had made it.
func (access *Access) Later(key object.Key) {
	dot, err := access.base.Mint(nil, access.out.Now)
	if err != nil {
		access.fail(err)
		return
	}
	access.Edit(key).Later(dot.Time)
}

// Next begins the next of several commands that the body runs: what it changes is later than what those before it have changed. A key that they have left
// expired begins empty, as in Edit. What Object, Raw and Edit have returned is void then.
func (access *Access) Next() {
	access.terms.Several = true
	if len(access.out.Edits) == 0 {
		return
	}
	dot, err := access.base.Mint(nil, access.out.Now)
	if err != nil {
		access.fail(err)
		return
	}
	access.latest = dot.Time
}

// advance brings an edit that earlier commands have begun to that which runs, when that comes to its key or the body has ended. So a command costs
// nothing for the keys that it does not name.
func (access *Access) advance(e *object.Edit) {
	if e.Dot().Time >= access.latest {
		return
	}
	if e.Touched(object.ExpiryCell) && e.Object().Expired(access.ExpiryTime()) {
		kind.Clear(e)
	}
	e.Later(access.latest)
}

// settle ends the changes of a body.
func (access *Access) settle() {
	for i := range access.out.Edits {
		access.advance(access.out.Edits[i].Edit)
	}
}

// Edited is the change of a key that the task has begun, nil when it has begun none.
func (access *Access) Edited(key object.Key) *object.Edit { return access.find(key) }

// Changed reports whether the task has edited a key, or had it forgotten.
func (access *Access) Changed(key object.Key) bool {
	return access.find(key) != nil || access.isRemoved(key)
}

// newEdit takes an edit from those of earlier tasks.
func (access *Access) newEdit() *object.Edit {
	if n := len(access.spare); n > 0 {
		e := access.spare[n-1]
		access.spare = access.spare[:n-1]
		return e
	}
	return &object.Edit{}
}

// reset makes access that of another body.
func (access *Access) reset(base *Base, source Source, t Terms) {
	for i := range access.out.Edits {
		if len(access.spare) < maxSpareEdits {
			access.spare = append(access.spare, access.out.Edits[i].Edit)
		}
	}
	access.out.reset()
	access.many, access.copies = nil, nil
	access.removed.reset()
	access.meter.reset()
	access.base, access.source, access.terms, access.failed, access.latest = base, source, t, nil, 0
	access.out.Now, access.out.StandsIn = t.Now, t.StandsIn
	access.walked, access.far, access.replays = 0, false, false
}

const maxSpareEdits = 16

// Observe moves the store's clock past a context that a client has brought along, so that what the task writes after it
// is newer. It fails with causal.ErrDrift when the context covers times that cannot have been yet.
func (access *Access) Observe(c causal.Context) error { return access.base.Observe(c.Newest()) }

// find is the edit of a key, as the command that runs is to see it.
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

// Refuse ends the task without a change, for a reason that its submitter gets.
func (access *Access) Refuse(why error) { access.fail(why) }

// Drop is Refuse, whatever other reason there is by now.
func (access *Access) Drop(why error) { access.failed = why }

// Refused is why the task will change nothing, nil when it may.
func (access *Access) Refused() error { return access.failed }

// fail records the first error of the store. The task's edits are dropped and its submitter gets the error.
func (access *Access) fail(err error) {
	if access.failed == nil {
		access.failed = err
	}
}
