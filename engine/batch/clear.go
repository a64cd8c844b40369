package batch

import (
	"encoding/binary"
	"fmt"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
	"github.com/kindredkv/kindred/engine/summary"
)

// Clear empties the shard's slots, between two batches. Rows, summaries and journal are deleted in one disk batch.
func (b *Batch) Clear() error {
	out := b.base.Disk.NewBatch()
	defer out.Close()
	first, end := uint16(b.Summaries.First), uint16(b.Summaries.End)
	ranges := [][2][]byte{
		{binary.BigEndian.AppendUint16(nil, first), binary.BigEndian.AppendUint16(nil, end)},
		{binary.BigEndian.AppendUint16(nil, object.Slots+first), binary.BigEndian.AppendUint16(nil, object.Slots+end)},
		{row.SummaryKey(object.Slot(first)), row.SummaryKey(object.Slot(end))},
		{row.HintsFrom(object.Slot(first), 0), row.HintsFrom(object.Slot(end), 0)},
		{row.JournalKey(b.Summaries.Index, 0), row.JournalKey(b.Summaries.Index+1, 0)},
	}
	for _, r := range ranges {
		if err := out.DeleteRange(r[0], r[1]); err != nil {
			return err
		}
	}
	out.ReplaceAll(object.Slot(first), object.Slot(end))
	if err := b.base.Disk.Apply(out); err != nil {
		return err
	}
	for slot := first; slot < end; slot++ {
		b.base.Changes.Add(uint64(max(0, b.Summaries.Keys(object.Slot(slot)))))
	}
	b.Summaries.Reset()
	b.Reading.Clear()
	b.Offers.Clear(b.base.Sequence.Add(1)) // reject cache offers of records read before this
	return nil
}

// RepairSummary adds a difference to a slot's summary, in memory and on disk, unless the store was cleared meanwhile.
// It must be called by the shard.
func (b *Batch) RepairSummary(slot object.Slot, diff *summary.Slot, resets int) error {
	if b.Summaries.Resets != resets {
		return nil
	}
	seq := b.base.Sequence.Add(1)
	stored := b.Summaries.Mend(slot, diff, seq)
	out := b.base.Disk.NewBatch()
	defer out.Close()
	err := out.Set(row.SummaryKey(slot), stored)
	if err == nil {
		err = b.base.Disk.Apply(out)
	}
	if err != nil {
		err = fmt.Errorf("repair slot %d: %w", slot, err)
		b.base.Disk.Fail(err)
		return err
	}
	return nil
}
