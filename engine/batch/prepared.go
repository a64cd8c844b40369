package batch

import (
	"iter"

	"github.com/kindredkv/kindred/engine/cache"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/generation"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

// Prepared is a key's result from the slow path. Its expensive writes are done before the shard gets it.
type Prepared struct {
	Key    object.Key
	Object *object.Object

	ranges []rangeDelete // of its cell rows
	long   *preparedRow  // nil unless its row is long
}

// preparedRow is a long row whose pieces or blocks are already written.
type preparedRow struct {
	object *object.Object
	record cache.Record
	stored []byte // the row, if it differs from the record's
	rows   *generation.Filling
}

// Prepare writes the pieces of a long row, or finds the range deletions of a list.
func (b *Base) Prepare(p *Prepared) (err error) {
	if p.Object.Outline != nil {
		p.Object, p.ranges = extractRangeDeletes(p.Object, max(1, b.MaxShardScan/rangeDeleteDivisor))
		return nil
	}
	if t := p.Object.Text(); t != nil && t.ToWrite() <= b.RowBytes {
		return nil
	}
	size := longRow(p.Object, b.RowBytes)
	if size == 0 || (len(p.Object.Cells) > fewCells && b.large(p.Object)) {
		return nil
	}
	o, digest := p.Object.WithText(), p.Object.Context.Digest()
	if o.Text() != nil {
		p.Object = o
		return b.prepareText(p, digest)
	}
	l := &preparedRow{object: o}
	l.record = cache.MakeRecord(p.Key, digest, row.PiecesHead+size, func(to []byte) []byte {
		to, err = b.appendLong(to, o, digest)
		return to
	})
	if err != nil {
		return err
	}
	stored := l.record.Row()
	head, _ := row.PiecesOf(stored)
	return b.write(p, l, head.Generation, b.Generations.Pieces(stored[row.PiecesHead:]))
}

// prepareText writes all blocks of a long string that is new or has many changed blocks.
func (b *Base) prepareText(p *Prepared, digest causal.Digest) (err error) {
	o, t, epoch := p.Object, p.Object.Text(), b.Disk.Epoch()
	in := row.Pieces{Size: t.Len(), Digest: digest, Text: true}
	if in.Generation, err = b.Disk.Clock().Now(); err != nil {
		return err
	}
	l := &preparedRow{object: o, stored: in.AppendText(nil, epoch, o)}
	l.record = cache.MakeRecord(p.Key, digest, row.PiecesHead+t.Len()+longRowOverhead, func(to []byte) []byte {
		return row.Append(in.AppendHead(to), epoch, o)
	})
	return b.write(p, l, in.Generation, t.Blocks(true))
}

func (b *Base) write(p *Prepared, l *preparedRow, at causal.Time, pieces iter.Seq2[int, []byte]) (err error) {
	p.long = l
	l.rows, err = b.Generations.WritePieces(row.Generation{Slot: p.Key.Slot(), At: at}, pieces, b.Disk.AwaitFlush)
	return err
}

// Void reports whether the store was cleared meanwhile, and the written pieces with it.
func (p *Prepared) Void() bool { return p.long != nil && p.long.rows.Void() }

// Drop discards a prepared key that will not be used.
func (b *Base) Drop(p *Prepared) {
	if p.long != nil {
		p.long.rows.End() // its drop marker is still in place
		b.Generations.Notify()
	}
}

// PutPrepared is Put for a prepared key.
func (b *Batch) PutPrepared(p *Prepared, origin uint64) {
	if p.long != nil {
		b.TrackGeneration(p.long.rows)
		b.long = append(b.long, p.long)
	}
	if len(p.ranges) > 0 {
		b.keys[p.Key].Rows.deleteRanges(p.ranges)
	}
	b.Put(p.Key, p.Object, nil, origin)
}

// preparedRowOf returns the prepared row of an object, or nil.
func (b *Batch) preparedRowOf(o *object.Object) *preparedRow {
	for _, l := range b.long {
		if l.object == o {
			return l
		}
	}
	return nil
}
