package batch

import (
	"bytes"
	"errors"
	"slices"

	"github.com/kindredkv/kindred/engine/cache"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/generation"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

// longRow estimates the row size of an object whose few cells exceed limit bytes, so that it can be encoded in place.
// It returns 0 for any other object.
func longRow(o *object.Object, limit int) int {
	if len(o.Cells) > 2*fewCells {
		return 0
	}
	size := 0
	for i := range o.Cells {
		for j := range o.Cells[i].Versions {
			size += o.Cells[i].Versions[j].Len()
		}
	}
	if size <= limit {
		return 0
	}
	return size + longRowOverhead
}

// longRowOverhead usually exceeds what a row of few cells needs besides its payloads.
const longRowOverhead = 1 << 10

// IsLong reports whether an object's row is better written on the slow path.
func (b *Base) IsLong(o *object.Object) bool {
	if t := o.Text(); t != nil {
		return t.ToWrite() > b.RowBytes
	}
	return longRow(o, b.RowBytes) > 0
}

// encode builds the record of a changed key. A row above RowBytes is prepared for writing in pieces.
func (b *Batch) encode(k *Key) (err error) {
	if l := b.preparedRowOf(k.Object); l != nil {
		k.Record = l.record
		return nil
	}
	size := longRow(k.Object, b.base.RowBytes)
	if size == 0 {
		b.row = row.Append(row.AppendDue(b.row[:0], k.indexedAt), b.base.Disk.Epoch(), k.Object)
		size = len(b.row)
		if size <= b.base.RowBytes {
			k.Record = cache.NewRecord(k.Key, k.digest, b.row)
			return nil
		}
		b.row = nil
	}
	k.Record = cache.MakeRecord(k.Key, k.digest, row.PiecesHead+size, func(to []byte) []byte {
		to, err = b.base.appendLong(to, k.Object, k.digest)
		return to
	})
	return err
}

// appendLong appends an object's row, prefixed with the header that describes its pieces.
func (b *Base) appendLong(to []byte, o *object.Object, digest causal.Digest) ([]byte, error) {
	at, err := b.Disk.Clock().Now()
	if err != nil {
		return to, err
	}
	p := row.Pieces{Generation: at, Digest: digest}
	start := len(to)
	to = row.Append(p.AppendHead(to), b.Disk.Epoch(), o)
	p.Size = len(to) - start - row.PiecesHead
	p.AppendHead(to[:start])
	return to, nil
}

// stageRow adds a row to a disk batch, writing its pieces first if it is long. stored[at:] is the object's part of the
// row.
func (b *Batch) stageRow(
	out *disk.Batch, name []byte, slot object.Slot, stored []byte, at int, o *object.Object,
) error {
	p, ok := row.PiecesOf(stored[at:])
	if !ok {
		return out.Set(name, stored)
	}
	g := row.Generation{Slot: slot, At: p.Generation}
	if !slices.ContainsFunc(b.generations, func(f *generation.Filling) bool { return f.Generation == g }) {
		f, err := b.base.Generations.WritePieces(g, b.base.Generations.Pieces(stored[at+row.PiecesHead:]), nil)
		b.TrackGeneration(f)
		if err != nil {
			return err
		}
	}
	if err := out.Delete(row.DropKey(g)); err != nil {
		return err
	}
	limit := min(row.LongPayload, b.base.RowBytes/row.PiecesOfRow)
	return out.Set(name, row.Append(bytes.Clone(stored[:at+row.PiecesHead]), b.base.Disk.Epoch(), row.Cut(o, limit)))
}

// keepsBlocks reports whether an object's long string still uses the blocks of the row that it replaces.
func keepsBlocks(o *object.Object, old row.Pieces) bool {
	t := o.Text()
	return t != nil && old.Text && t.Generation() == uint64(old.Generation)
}

// stageText adds the row of a long string, and its new or changed blocks, to a disk batch. old describes the previous
// row's pieces.
func (b *Batch) stageText(out *disk.Batch, k *Key, old row.Pieces) error {
	if l := b.preparedRowOf(k.Object); l != nil {
		k.Record = l.record
		return errors.Join(out.Delete(row.DropKey(l.rows.Generation)), out.Set(b.name, l.stored))
	}
	t := k.Object.Text()
	in := row.Pieces{Generation: old.Generation, Size: t.Len(), Digest: k.digest, Text: true}
	fresh := !keepsBlocks(k.Object, old)
	if fresh {
		var err error
		if in.Generation, err = b.base.Disk.Clock().Now(); err != nil {
			return err
		}
	}
	g := row.Generation{Slot: k.Key.Slot(), At: in.Generation}
	for number, block := range t.Blocks(fresh) {
		b.cellName = g.AppendPiece(b.cellName[:0], number)
		if err := out.Set(b.cellName, block); err != nil {
			return err
		}
	}
	b.row = in.AppendText(b.row[:0], b.base.Disk.Epoch(), k.Object)
	k.Record = cache.NewRecord(k.Key, k.digest, b.row)
	return out.Set(b.name, b.row)
}

// TrackGeneration registers a generation that is being written and that this batch will attach to an object.
func (b *Batch) TrackGeneration(f *generation.Filling) { b.generations = append(b.generations, f) }

// endGenerations ends the writing of the tracked generations, after the disk batch.
func (b *Batch) endGenerations() {
	for _, f := range b.generations {
		f.End()
	}
	clear(b.generations)
	b.generations = b.generations[:0]
	if len(b.long) > 0 {
		b.base.Generations.Notify() // to drop the generations that were not used
		clear(b.long)
		b.long = b.long[:0]
	}
}
