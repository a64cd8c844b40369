package summary

import (
	"encoding/binary"

	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

// Load reads the slots' summaries as their last batches have left them, and starts an empty journal. The number of
// shards may differ from the run that wrote them. It returns the number of the last batch, too.
func Load(d *disk.Disk) (all *[object.Slots]*Slot, last uint64, err error) {
	all = new([object.Slots]*Slot)
	if last, err = loadRows(d, all); err != nil {
		return all, last, err
	}
	replayed, err := replayJournal(d, all)
	if err == nil && replayed > 0 {
		err = rewrite(d, all)
	}
	return all, max(last, replayed), err
}

func loadRows(d *disk.Disk, all *[object.Slots]*Slot) (last uint64, err error) {
	err = d.Each(row.TagSummary, func(key, value []byte) error {
		if len(key) != 2 {
			return row.ErrCorrupt
		}
		sum, err := decodeSummary(value)
		if err != nil {
			return err
		}
		slot := int(key[0])<<8 | int(key[1])
		if slot >= object.Slots {
			return row.ErrCorrupt
		}
		sum.written = sum.seq
		all[slot] = sum
		last = max(last, sum.seq)
		return nil
	})
	return last, err
}

// replayJournal applies what rows of summaries lag behind. It returns the number of the last batch in the journal, 0
// when that is empty.
func replayJournal(d *disk.Disk, all *[object.Slots]*Slot) (last uint64, err error) {
	err = d.Each(row.TagJournal, func(key, value []byte) error {
		if len(key) != 2+8 {
			return row.ErrCorrupt
		}
		seq := binary.BigEndian.Uint64(key[2:])
		last = max(last, seq)
		return decodeJournal(value, func(c Change) {
			sum := all[c.Slot]
			if sum == nil {
				sum = &Slot{}
				all[c.Slot] = sum
			}
			// The row includes its own batch whole, and a batch's changes of one slot are applied together.
			if seq > sum.written {
				sum.apply(c, seq)
			}
		})
	})
	return last, err
}

// rewrite writes all summaries and drops the journal.
func rewrite(d *disk.Disk, all *[object.Slots]*Slot) error {
	b := d.NewBatch()
	defer b.Close()
	for slot, sum := range all {
		if sum == nil || sum.written == sum.seq {
			continue
		}
		sum.written = sum.seq
		if err := b.Set(row.SummaryKey(object.Slot(slot)), sum.encode(nil)); err != nil {
			return err
		}
	}
	start, end := row.LocalRange(row.TagJournal)
	if err := b.DeleteRange(start, end); err != nil {
		return err
	}
	return d.ApplySynced(b)
}
