package batch

import (
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/merkle"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

// Keep decides whether an object's cells are stored inline or in rows. Cells move to rows when they exceed InlineBytes,
// and stay there until no rows are left. It returns the object for the batch to continue with, allocated in buf unless
// that is nil.
func (b *Batch) Keep(k *Key, o *object.Object, buf *object.OutlineRoom) *object.Object {
	switch {
	case o.Outline != nil:
		return b.fold(k, o, o.Outline, o.Outline.Changed, buf)
	case k.Rows != nil:
		k.dropRows()
	}
	if (len(o.Cells) <= fewCells && b.base.InlineBytes >= 0) || !b.base.large(o) {
		return o
	}
	at, err := b.base.Disk.Clock().Now()
	if err != nil {
		b.Unreadable(err)
		return o
	}
	k.Rows = &Rows{Generation: row.Generation{Slot: k.Key.Slot(), At: at}, batch: b, fresh: true}
	inline, inRows := object.Part(o.Cells)
	header := &object.Object{Context: o.Context, Cells: inline, Birth: o.Birth}
	return b.fold(k, header, &object.Outline{Generation: at}, inRows, nil)
}

// fewCells is the number of cells up to which an object is one row, whatever its size.
const fewCells = 2

// large reports whether an object's collection cells exceed InlineBytes.
func (b *Base) large(o *object.Object) bool {
	size := 0
	for i := range o.Cells {
		if c := &o.Cells[i]; c.Name.InRow() {
			for j := range c.Versions {
				size += len(c.Name) + len(c.Versions[j].Payload)
			}
		}
	}
	return size > b.InlineBytes
}

// dropRows drops the rows of a key whose cells are all inline.
func (k *Key) dropRows() {
	if !k.Rows.fresh {
		k.dropped = append(k.dropped, k.Rows.Generation)
	}
	k.Rows = nil
}

// fold moves changed cells into a key's rows. It returns the header, with updated counts and no pending changes.
func (b *Batch) fold(
	k *Key, o *object.Object, of *object.Outline, changed []object.Cell, buf *object.OutlineRoom,
) *object.Object {
	if buf == nil {
		buf = &object.OutlineRoom{}
	}
	header, out := buf.Begin(o, of, k.Rows)
	var name row.CacheKeyRoom
	for i := range changed {
		c := &changed[i]
		before := object.Cell{Name: c.Name, Versions: out.Stored(c.Name)}
		if len(before.Versions) == 0 && row.Cacheable(c.Name) {
			b.base.Present.Add(merkle.HashOf(k.Rows.CacheKey(name[:0], c.Name)))
		}
		k.Rows.Changes.Set(c.Name, c.Versions)
		out.Replace(&before, c)
		kind.Derive(k.Rows, out.Known(c.Name.Kind()), c.Name, before.Versions, c.Versions)
	}
	if out.Rest() == 0 {
		k.dropRows()
		return header
	}
	out.Settle(!header.Tombstone())
	header.Outline = out
	return header
}

// stageCells adds a key's changed cell rows and drop markers to a disk batch.
func (k *Key) stageCells(out *disk.Batch) error {
	if k.adopted != 0 {
		if err := out.Delete(row.DropKey(row.Generation{Slot: k.Key.Slot(), At: k.adopted})); err != nil {
			return err
		}
	}
	for _, g := range k.dropped {
		if err := out.Set(row.DropKey(g), nil); err != nil {
			return err
		}
	}
	if k.Rows == nil {
		return nil
	}
	return k.Rows.stage(out)
}

// Adopted returns the state of a key that takes over a generation which no other object references.
func (b *Batch) Adopted(key object.Key, g row.Generation, o *object.Object) *Key {
	k := &Key{Key: key, Rows: b.RowsOf(g), adopted: g.At, Object: o}
	o.Outline.Rows = k.Rows
	return k
}

// Given returns the state of a key that takes over another key's rows, which may be nil.
func Given(rows *Rows) *Key {
	if rows == nil {
		return &Key{}
	}
	return &Key{Rows: rows, adopted: rows.At}
}

// Adopt replaces the key's rows with those of a state from Adopted or Given.
func (k *Key) Adopt(from *Key) {
	if k.Rows != nil {
		k.dropRows()
	}
	k.Rows, k.adopted = from.Rows, from.adopted
	k.dropped = append(k.dropped, from.dropped...)
}

// ReleaseRows detaches the key from its rows, which now belong to another key.
func (k *Key) ReleaseRows() { k.Rows, k.adopted = nil, 0 }
