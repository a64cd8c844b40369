package summary

import (
	"encoding/binary"
	"errors"

	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/merkle"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

// Built is the summary of a slot as its rows tell it, with what was read.
type Built struct {
	Slot
	Keys, Bytes int
}

// Build makes the summary of a slot from its rows.
func Build(from *disk.Moment, slot object.Slot, epoch uint64) (*Built, error) {
	iter, err := from.Iter(binary.BigEndian.AppendUint16(nil, uint16(slot)),
		binary.BigEndian.AppendUint16(nil, uint16(slot)+1))
	if err != nil {
		return nil, err
	}
	out, room := &Built{}, &object.Room{}
	for ok := iter.First(); ok && err == nil; ok = iter.Next() {
		err = out.addRow(iter, epoch, room)
	}
	return out, errors.Join(err, iter.Close())
}

func (b *Built) addRow(iter *disk.Iterator, epoch uint64, room *object.Room) error {
	_, at, key, err := row.SplitKey(iter.Key())
	if err != nil {
		return err
	}
	value, err := iter.Row()
	if err != nil {
		return err
	}
	o, err := row.Decode(value, epoch, room)
	if err != nil {
		return err
	}
	c := Change{Bucket: uint8(at.Bucket()), DB: key.DB, Leaf: merkle.Leaf(key, o.Context.Digest())}
	c.Count(o, 1)
	b.apply(c, 0)
	b.Keys++
	b.Bytes += len(iter.Key()) + len(value) + o.Cut
	return nil
}

// DifferenceTo is what has to be added to s to make it o.
func (s *Slot) DifferenceTo(o *Slot) *Slot {
	d := &Slot{Tombstones: o.Tombstones - s.Tombstones, Live: make([]int64, max(len(s.Live), len(o.Live)))}
	for i := range d.Tree {
		d.Tree[i] = s.Tree[i] ^ o.Tree[i]
	}
	copy(d.Live, o.Live)
	for db, n := range s.Live {
		d.Live[db] -= n
	}
	return d
}

// Wrong counts the buckets and the counts that a difference changes.
func (s *Slot) Wrong() (buckets, counts int) {
	for _, v := range s.Tree {
		if v != 0 {
			buckets++
		}
	}
	for _, n := range append([]int64{s.Tombstones}, s.Live...) {
		if n != 0 {
			counts++
		}
	}
	return buckets, counts
}

// add adds a difference.
func (s *Slot) add(d *Slot) {
	for i := range s.Tree {
		s.Tree[i] ^= d.Tree[i]
	}
	if missing := len(d.Live) - len(s.Live); missing > 0 {
		s.Live = append(s.Live, make([]int64, missing)...)
	}
	for db, n := range d.Live {
		s.Live[db] += n
	}
	s.Tombstones += d.Tombstones
}

// CopyOf is a copy of the slot's summary as the applier sees it.
func (s *Shard) CopyOf(slot object.Slot) (out Slot, resets int) {
	if sum := s.slots[slot]; sum != nil {
		out = *sum
		out.Live = append([]int64(nil), sum.Live...)
	}
	return out, s.Resets
}

// Mend adds a difference to the slot's summary and returns its row. The row includes every change up to now, so a
// replay of the journal passes them over.
func (s *Shard) Mend(slot object.Slot, fault *Slot, seq uint64) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	sum := s.of(slot)
	sum.add(fault)
	sum.seq, sum.written = seq, seq
	return sum.encode(nil)
}
