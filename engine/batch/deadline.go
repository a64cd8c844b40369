package batch

import (
	"cmp"

	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/expiry"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

// Every key with a deadline has one row in the expiry index, under that deadline or an earlier one. Sessions, locks and
// counters extend their deadline with each use. That rewrites only the object's row, which records where the index row
// is. When the index row's time comes, the store finds the object still live and moves the row.

// stageExpiry updates a key's row in the expiry index. b.name is the key of its object row.
func (b *Batch) stageExpiry(out *disk.Batch, k *Key) error {
	b.base.Expiring.Note(k.Key.DB, k.position.Slot(), k.Before, k.Object.OrNone())
	before, after := expiry.Deadline(k.Before), expiry.Deadline(k.Object.OrNone())
	at := cmp.Or(row.DueIn(k.Record.Row()), before)
	k.indexedAt = object.NoDeadline
	if at != after && b.keepsExpiryRow(k, at, after) {
		k.indexedAt = at
	}
	if at == after || k.indexedAt != object.NoDeadline {
		return b.stageFieldExpiry(out, k, true)
	}
	if at != object.NoDeadline {
		b.cellName = row.AppendDueKey(b.cellName[:0], at, b.name)
		if err := out.Delete(b.cellName); err != nil {
			return err
		}
	}
	if after != object.NoDeadline {
		b.cellName = row.AppendDueKey(b.cellName[:0], after, b.name)
		if err := out.Set(b.cellName, nil); err != nil {
			return err
		}
	}
	return b.stageFieldExpiry(out, k, false)
}

// keepsExpiryRow reports whether a key's index row can stay under at when its deadline becomes after. It must still be
// in the future, or nothing would move it. An in-memory store evicts by the index and needs it exact, and a long row
// cannot record where its index row is.
func (b *Batch) keepsExpiryRow(k *Key, at, after int64) bool {
	return at != object.NoDeadline && at < after && !b.base.Disk.InMemory() && len(b.long) == 0 &&
		k.Object.Text() == nil && k.Object.Size() <= b.base.RowBytes/2 && at > b.base.Now().UnixMilli()
}

// stageFieldExpiry ensures an index row under the earliest deadline of a key's fields. A row that has become too early
// stays until its time, because the previous deadlines of cells in rows are no longer known. unchanged means that the
// key's own index row has not moved.
func (b *Batch) stageFieldExpiry(out *disk.Batch, k *Key, unchanged bool) error {
	next := kind.NextFieldDeadline(k.Object.OrNone())
	b.base.Expiring.NoteFields(k.Key.DB, k.position.Slot(), k.hadFieldDeadlines, next != object.NoDeadline)
	if next == object.NoDeadline ||
		(unchanged && k.Before != nil && k.Before.Outline == nil && kind.NextFieldDeadline(k.Before) == next) {
		return nil
	}
	return out.Set(row.AppendDueKey(nil, next, b.name), nil)
}
