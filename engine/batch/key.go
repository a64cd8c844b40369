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
	Record cache.Record   // nil until it is known; as the batch has written it, after Commit
	Before *object.Object // as the store has it
	Object *object.Object // as the batch leaves it
	Rows   *Rows          // the cells that are not with Object; nil when all are

	// Removal is the number of the body that has had the key removed. Emptied says that a client has, and may write it again.
	Removal uint64
	Emptied bool

	digest  causal.Digest    // of Object's context, when changed
	place   row.Place        // of the row, when changed
	dropped []row.Generation // of cells that the batch has cleared
	adopted causal.Time      // a generation that a copy has made, or another key had, and that the key has got by this batch; 0 in most
	whole   []byte           // the encoding of Object, once somebody needed it
	by      uint64           // whose doing the change is: see watch.Change
	due     int64            // the deadline whose row the key has in place of its own, when changed; most often none: see stageDue
	found   bool             // Before and Object are known
	changed bool
	loaded  bool // read from the store, not the cache

	writes            int  // how often Put was called
	hadFieldDeadlines bool // of Before, whose rows are not known any more once the key is changed
}

// Whole is the encoding of the object, made once.
func (k *Key) Whole() []byte {
	if k.whole == nil {
		k.whole = object.Append(nil, k.Object)
	}
	return k.whole
}

// Of is a key that was found before.
func (b *Batch) Of(key object.Key) *Key {
	if b.last == nil || b.last.Key != key {
		b.last = b.keys[key]
	}
	return b.last
}

// Find is a key as the tasks before have left it.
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
	if err := b.Leave(long && !pieces.Text); err != nil {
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

// load finds the record of a key that is not cached.
func (b *Batch) load(k *Key) error {
	if !b.base.Keys.MayHave(k.Key) {
		k.Record = lookup.Absent(k.Key)
		return nil
	}
	r, err := b.base.Keys.Read(k.Key, true)
	if _, text := lookup.TextIn(r); err == nil && !text && lookup.IsShort(r) {
		if err := b.Leave(true); err != nil {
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

// attach lets the object of a key that was loaded find its cells.
func (b *Batch) attach(k *Key) {
	if k.Before == nil || k.Before.Outline == nil {
		return
	}
	k.Rows = b.RowsOf(row.Generation{Slot: k.Key.Slot(), At: k.Before.Outline.Generation})
	k.Before.Outline.Rows = k.Rows
}

// enter makes a key part of the batch, with its record if the hot cache has it.
func (b *Batch) enter(key object.Key) *Key {
	k := b.Of(key)
	if k == nil {
		k = b.add(key)
		k.Record = b.base.Cache.Get(key)
	}
	return k
}

// add adds a key that the batch does not have.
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

// Put puts an object in the place of a key's, which was found before. room is where the object lives when its cells are in rows, nil when it lives elsewhere.
// by is whose doing it is.
func (b *Batch) Put(key object.Key, o *object.Object, room *object.OutlineRoom, by uint64) *Key {
	k := b.Of(key)
	if k.changed && k.by != by {
		by = 0
	}
	if !k.changed {
		k.hadFieldDeadlines = kind.NextDue(k.Before) != object.NoDeadline
	}
	k.by = by
	k.writes++
	k.Object, k.changed = b.Keep(k, o, room), true
	return k
}

// Arena is where objects may live until Forget.
func (b *Batch) Arena() *object.Arena { return &b.objects }

// IsStill reports whether a key is what it was when a record of it was found beside the applier. Nobody may have changed it in this batch.
func (b *Batch) IsStill(key object.Key, found cache.Record) bool {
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

// sameRow reports whether two rows of a key are one. Each row in pieces has a generation of its own, and one with a text another digest.
func sameRow(a, b []byte) bool {
	p, long := row.PiecesOf(a)
	q, too := row.PiecesOf(b)
	if long || too {
		return long && too && p.Generation == q.Generation && p.Digest == q.Digest
	}
	return bytes.Equal(a, b)
}

// Found gives the batch what was found of a key beside the applier, after IsStill.
func (b *Batch) Found(key object.Key, r cache.Record, o *object.Object) {
	k := b.Of(key)
	k.Record, k.Before, k.Object, k.found = r, o, o, true
}

// blocks are those of a text that the batch has loaded, as they were before it.
type blocks struct {
	b *Batch
	row.Generation
}

// Blocks visits some of the blocks.
func (t blocks) Blocks(from, to int, visit func(number int, block []byte)) {
	if err := t.b.openBlocks(); err != nil {
		t.b.Unreadable(err)
		return
	}
	disk.Blocks{Of: t.b.blocks, Generation: t.Generation, Fail: t.b.Unreadable}.Blocks(from, to, visit)
}
