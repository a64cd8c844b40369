package batch

import (
	"cmp"

	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/expiry"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

// Every key with a deadline has one row that says so, under that deadline or an earlier one. Sessions, locks and counters are given a later deadline with
// each use, and that changes no row but their own: it notes where the other is. When that is due the store finds that the object is not, and moves the row.

// stageDue brings the row of the key's deadline up to date. b.name is the name of the key's own row.
func (b *Batch) stageDue(out *disk.Batch, k *Key) error {
	b.base.Expiring.Note(k.Key.DB, k.place.Slot(), k.Before, k.Object.OrNone())
	before, after := expiry.Deadline(k.Before), expiry.Deadline(k.Object.OrNone())
	at := cmp.Or(row.DueIn(k.Record.Row()), before)
	k.due = object.NoDeadline
	if at != after && b.staysDue(k, at, after) {
		k.due = at
	}
	if at == after || k.due != object.NoDeadline {
		return b.stageFieldDue(out, k, true)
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
	return b.stageFieldDue(out, k, false)
}

// staysDue reports whether the row that a key has under a deadline stands for a later one. It must not be due yet, or nobody would move it. A store in
// memory evicts by these rows, and a long row does not tell where the other is.
func (b *Batch) staysDue(k *Key, at, after int64) bool {
	return at != object.NoDeadline && at < after && !b.base.Disk.InMemory() && len(b.long) == 0 && k.Object.Text() == nil &&
		k.Object.Size() <= b.base.RowBytes/2 && at > b.base.Now().UnixMilli()
}

// stageFieldDue sees to it that there is a row under the first deadline of the key's fields. A row that has become too early, as
// when a deadline was moved, stays until it is due: where cells are in rows, what they were before is not known any more.
// alike says that the row of the key's own deadline has not changed.
func (b *Batch) stageFieldDue(out *disk.Batch, k *Key, alike bool) error {
	next := kind.NextDue(k.Object.OrNone())
	b.base.Expiring.NoteFields(k.Key.DB, k.place.Slot(), k.hadFieldDeadlines, next != object.NoDeadline)
	if next == object.NoDeadline || alike && k.Before != nil && k.Before.Outline == nil && kind.NextDue(k.Before) == next {
		return nil
	}
	return out.Set(row.AppendDueKey(nil, next, b.name), nil)
}
