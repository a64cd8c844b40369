package batch

import (
	"bytes"

	"github.com/kindredkv/kindred/engine/cache"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/lookup"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

// Key is the state of a key that the batch has loaded.
type Key struct {
	Key    object.Key
	Record cache.Record   // nil until loaded; after Commit, the record written
	Before *object.Object // as stored
	Object *object.Object // as the batch leaves it
	Rows   *Rows          // the cells in rows; nil if all are inline

	// Removal is the id of the txn function that removed the key without a tombstone. Emptied means that a client
	// removed it, and may well write it again.
	Removal uint64
	Emptied bool

	digest   causal.Digest    // of Object's context, if changed
	position row.Place        // of the row, if changed
	dropped  []row.Generation // generations that the batch has cleared
	adopted  causal.Time      // a generation taken over from a copy or another key in this batch; usually 0
	whole    []byte           // the encoding of Object, made on demand
	origin   uint64           // the writer: see watch.Change
	// if changed, the earlier deadline that the key stays indexed under, if any: see stageExpiry
	indexedAt int64
	found     bool // Before and Object are set
	changed   bool
	loaded    bool // read from the store, not the cache

	writes            int  // how often Put was called
	hadFieldDeadlines bool // of Before, whose rows are unknown once the key has changed
}

// Whole returns the object's encoding, and caches it.
func (k *Key) Whole() []byte {
	if k.whole == nil {
		k.whole = object.Append(nil, k.Object)
	}
	return k.whole
}

// Of returns the state of a key that is in the batch, or nil.
func (b *Batch) Of(key object.Key) *Key {
	if b.last == nil || b.last.Key != key {
		b.last = b.keys[key]
	}
	return b.last
}

// Find returns a key as earlier tasks left it, loading it on first use.
func (b *Batch) Find(key object.Key) (*Key, error) {
	k := b.enter(key)
	if k.found {
		return k, nil
	}
	if k.Record == nil {
		if err := b.load(k); err != nil {
			return nil, err
		}
	}
	pieces, long := row.PiecesOf(k.Record.Row())
	if err := b.CheckSlowPath(long && !pieces.Text); err != nil {
		return nil, err
	}
	var err error
	if k.Before, err = b.base.Keys.DecodeIn(k.Record, b.objects.Room()); err != nil {
		return nil, err
	}
	if long && pieces.Text {
		lookup.PutText(k.Before, pieces, blocks{b, row.Generation{Slot: key.Slot(), At: pieces.Generation}}, b.mayRead)
	}
	b.attach(k)
	k.Object, k.found = k.Before, true
	return k, nil
}

// load reads the record of a key that is not cached.
func (b *Batch) load(k *Key) error {
	if !b.base.Keys.MayHave(k.Key) {
		k.Record = lookup.Absent(k.Key)
		return nil
	}
	r, err := b.base.Keys.Read(k.Key, true)
	if _, text := lookup.TextIn(r); err == nil && !text && lookup.IsShort(r) {
		if err := b.CheckSlowPath(true); err != nil {
			return err
		}
		r, err = b.base.Keys.Read(k.Key, false)
	}
	if err != nil {
		return err
	}
	k.Record, k.loaded = r, r.Digest() != 0
	return nil
}

// attach connects a loaded object to its cell rows.
func (b *Batch) attach(k *Key) {
	if k.Before == nil || k.Before.Outline == nil {
		return
	}
	k.Rows = b.RowsOf(row.Generation{Slot: k.Key.Slot(), At: k.Before.Outline.Generation})
	k.Before.Outline.Rows = k.Rows
}

// enter adds a key to the batch if it is missing, with its record if that is cached.
func (b *Batch) enter(key object.Key) *Key {
	k := b.Of(key)
	if k == nil {
		k = b.add(key)
		k.Record = b.base.Cache.Get(key)
	}
	return k
}

// add adds a key that is not in the batch yet.
func (b *Batch) add(key object.Key) (k *Key) {
	if n := len(b.free); n > 0 {
		k, b.free = b.free[n-1], b.free[:n-1]
	} else {
		k = &Key{}
	}
	k.Key = key
	b.keys[key] = k
	b.order = append(b.order, k)
	return k
}

// Put replaces the object of a key that was loaded with Find. buf holds the object if its cells are in rows, and may be
// nil. origin identifies the writer.
func (b *Batch) Put(key object.Key, o *object.Object, buf *object.OutlineRoom, origin uint64) *Key {
	k := b.Of(key)
	if k.changed && k.origin != origin {
		origin = 0
	}
	if !k.changed {
		k.hadFieldDeadlines = kind.NextFieldDeadline(k.Before) != object.NoDeadline
	}
	k.origin = origin
	k.writes++
	k.Object, k.changed = b.Keep(k, o, buf), true
	return k
}

// Arena returns memory for objects that stays valid until Reset.
func (b *Batch) Arena() *object.Arena { return &b.objects }

// Unchanged reports whether a key still has a record that was read outside the shard, and has not been changed in this
// batch.
func (b *Batch) Unchanged(key object.Key, found cache.Record) bool {
	k := b.enter(key)
	if k.changed {
		return false
	}
	now := k.Record
	switch {
	case now != nil:
	case !b.base.Keys.MayHave(key):
		now = lookup.Absent(key)
	default:
		var err error
		if now, err = b.base.Keys.Read(key, true); err != nil {
			return false
		}
	}
	return sameRow(now.Row(), found.Row())
}

// sameRow reports whether two rows of a key are equal. Each row in pieces has its own generation, and each version of a
// long string its own digest.
func sameRow(a, b []byte) bool {
	p, long := row.PiecesOf(a)
	q, too := row.PiecesOf(b)
	if long || too {
		return long && too && p.Generation == q.Generation && p.Digest == q.Digest
	}
	return bytes.Equal(a, b)
}

// SetLoaded gives the batch a key that was read outside the shard. Unchanged must have confirmed it.
func (b *Batch) SetLoaded(key object.Key, r cache.Record, o *object.Object) {
	k := b.Of(key)
	k.Record, k.Before, k.Object, k.found = r, o, o, true
}

// blocks reads the blocks of a long string as they were before the batch.
type blocks struct {
	b *Batch
	row.Generation
}

// Blocks visits a range of blocks.
func (t blocks) Blocks(from, to int, visit func(number int, block []byte)) {
	if err := t.b.openBlocks(); err != nil {
		t.b.Unreadable(err)
		return
	}
	disk.Blocks{Of: t.b.blocks, Generation: t.Generation, Fail: t.b.Unreadable}.Blocks(from, to, visit)
}
