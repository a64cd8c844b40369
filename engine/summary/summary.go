package summary

import (
	"encoding/binary"
	"fmt"
	"runtime"
	"sync"

	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/merkle"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

// Slot is the summary of one slot.
type Slot struct {
	Tree       merkle.Tree
	Live       []int64 // live keys by database; shorter where the rest is 0
	Tombstones int64   // in all databases
	seq        uint64  // the last batch whose changes it includes
	written    uint64  // the seq of the row that was last written back
}

// Change is what one changed key does to the summary of its slot.
type Change struct {
	Slot       object.Slot
	Bucket     uint8
	DB         uint8
	Live       int8 // −1, 0 or 1
	Tombstones int8 // −1, 0 or 1
	Leaf       uint64
}

// Shard holds the summaries of the slots of one shard.
//
// They are kept in memory, and on disk as rows that may lag behind: every batch also writes one journal row with its
// changes, a dozen bytes a key, where a row for each changed bucket would double the cost of a write. The applier
// writes the summaries back in turns, a few with each batch; when a turn is complete, the journal from before it is
// dropped. Opening the store applies the journal to the rows, so a tree is never rebuilt from the data.
type Shard struct {
	First, End int // the shard's slots: first ≤ slot < end

	mu    sync.RWMutex // guards slots against readers; the applier is the only writer
	slots [object.Slots]*Slot
	// begun are the slots that have a summary.
	begun object.SlotSet
	// Resets counts how often the store was emptied: what was found out before that is void.
	Resets int

	// The rest belongs to the applier.
	Index      int    // the number of the shard
	TurnWorth  int    // how many changed keys there must be in the journal for a turn to end
	turn       int    // the next slot to write back
	turnActive bool   // whether a turn has begun
	turnStart  uint64 // the batch it began with; the journal from there on outlives it
	unwritten  int    // changed keys that have not yet paid for a write-back
	journaled  int    // changed keys since the last turn ended
	journal    []byte // reused
	row        []byte // reused
}

// Begin makes s the summaries of a shard without keys. It was not used before.
func (s *Shard) Begin(shard int, first, end int) {
	s.Index, s.First, s.End, s.turn, s.TurnWorth = shard, first, end, first, turnWorth
}

const (
	// writeBackShare is how many changed keys pay for writing back one slot's summary.
	writeBackShare = 8
	// turnWorth is TurnWorth but in tests. Where all keys are in a few slots a turn would else end with every batch.
	// Each end is a range deletion, which every read of the same memtable has to look at.
	turnWorth = 1 << 16
)

// Count adds an object to the live keys or to the tombstones, or with −1 takes it away.
func (c *Change) Count(o *object.Object, by int8) {
	if o.Tombstone() {
		c.Tombstones += by
	} else {
		c.Live += by
	}
}

func appendJournal(b []byte, c Change) []byte {
	b = binary.BigEndian.AppendUint16(b, uint16(c.Slot))
	b = append(b, c.Bucket, c.DB, byte(c.Live+3*c.Tombstones))
	return binary.BigEndian.AppendUint64(b, c.Leaf)
}

const journalEntry = 2 + 3 + 8

func decodeJournal(b []byte, visit func(Change)) error {
	if len(b)%journalEntry != 0 {
		return fmt.Errorf("%w: journal of %d bytes", row.ErrCorrupt, len(b))
	}
	for ; len(b) > 0; b = b[journalEntry:] {
		c := Change{
			Slot:   object.Slot(binary.BigEndian.Uint16(b)),
			Bucket: b[2],
			DB:     b[3],
			Leaf:   binary.BigEndian.Uint64(b[5:]),
		}
		counts := int8(b[4]) // −4 to 4: live + 3·tombs
		c.Live, c.Tombstones = (counts+4)%3-1, (counts+4)/3-1
		if c.Slot >= object.Slots || c.Bucket >= merkle.Buckets || counts < -4 || counts > 4 {
			return fmt.Errorf("%w: journal names slot %d bucket %d", row.ErrCorrupt, c.Slot, c.Bucket)
		}
		visit(c)
	}
	return nil
}

func (s *Slot) apply(c Change, seq uint64) {
	s.Tree.Replace(int(c.Bucket), 0, c.Leaf)
	for int(c.DB) >= len(s.Live) {
		if c.Live == 0 {
			break
		}
		s.Live = append(s.Live, 0)
	}
	if c.Live != 0 {
		s.Live[c.DB] += int64(c.Live)
	}
	s.Tombstones += int64(c.Tombstones)
	s.seq = seq
}

// summaryFormat follows a zero, which no sequence is: rows of before there were formats begin with their sequence, and
// count no tombstones.
const summaryFormat = 1

func (s *Slot) encode(b []byte) []byte {
	b = append(b, 0, summaryFormat)
	b = binary.AppendUvarint(b, s.seq)
	b = binary.AppendVarint(b, s.Tombstones)
	for _, v := range s.Tree {
		b = binary.BigEndian.AppendUint64(b, v)
	}
	for _, n := range s.Live {
		b = binary.AppendVarint(b, n)
	}
	return b
}

func decodeSummary(b []byte) (*Slot, error) {
	s := &Slot{}
	counted := len(b) > 1 && b[0] == 0
	if counted {
		if b[1] != summaryFormat {
			return nil, fmt.Errorf("%w: summary of format %d", row.ErrCorrupt, b[1])
		}
		b = b[2:]
	}
	seq, n := binary.Uvarint(b)
	if n <= 0 {
		return nil, fmt.Errorf("%w: summary", row.ErrCorrupt)
	}
	s.seq, b = seq, b[n:]
	if counted {
		if s.Tombstones, n = binary.Varint(b); n <= 0 {
			return nil, fmt.Errorf("%w: summary", row.ErrCorrupt)
		}
		b = b[n:]
	}
	if len(b) < len(s.Tree)*8 {
		return nil, fmt.Errorf("%w: summary of %d bytes", row.ErrCorrupt, len(b))
	}
	for i := range s.Tree {
		s.Tree[i] = binary.BigEndian.Uint64(b)
		b = b[8:]
	}
	for len(b) > 0 {
		live, n := binary.Varint(b)
		if n <= 0 {
			return nil, fmt.Errorf("%w: summary", row.ErrCorrupt)
		}
		s.Live, b = append(s.Live, live), b[n:]
	}
	return s, nil
}

// Stage adds to the batch what keeps the summaries on disk: the journal row of its changes, and some write-backs. seq
// is the batch's number.
func (s *Shard) Stage(b *disk.Batch, seq uint64, changes []Change) error {
	if !s.turnActive {
		s.turnActive, s.turnStart = true, seq
	}
	s.journal = s.journal[:0]
	for _, c := range changes {
		s.journal = appendJournal(s.journal, c)
	}
	if err := b.Set(row.JournalKey(s.Index, seq), s.journal); err != nil {
		return err
	}
	s.journaled += len(changes)
	s.unwritten += len(changes)
	for ; s.unwritten >= writeBackShare; s.unwritten -= writeBackShare {
		wrote, err := s.writeBackNext(b)
		if err != nil {
			return err
		}
		if wrote {
			continue
		}
		s.unwritten = 0
		if s.journaled < s.TurnWorth {
			return nil
		}
		s.turn, s.turnActive, s.journaled = s.First, false, 0
		return b.DeleteRange(row.JournalKey(s.Index, 0), row.JournalKey(s.Index, s.turnStart))
	}
	return nil
}

// writeBackNext writes the next summary of this turn that differs from its row, as it was before this batch. It reports
// false when there is none: the journal from before the turn's start is then of no more use.
func (s *Shard) writeBackNext(b *disk.Batch) (wrote bool, err error) {
	for s.turn < s.End {
		slot := s.turn
		s.turn++
		sum := s.slots[slot]
		if sum == nil || sum.seq == sum.written {
			continue
		}
		s.row = sum.encode(s.row[:0])
		sum.written = sum.seq
		return true, b.Set(row.SummaryKey(object.Slot(slot)), s.row)
	}
	return false, nil
}

// Publish makes the changes of a committed batch visible.
func (s *Shard) Publish(seq uint64, changes []Change) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.approach(changes)
	for _, c := range changes {
		s.of(c.Slot).apply(c, seq)
	}
}

// approach reads what applying changes is going to read, so that the waits for memory overlap.
func (s *Shard) approach(changes []Change) {
	var read uint64
	for _, c := range changes {
		if sum := s.slots[c.Slot]; sum != nil {
			read += sum.seq + sum.Tree[c.Bucket]
			if len(sum.Live) > 0 {
				read += uint64(sum.Live[0])
			}
		}
	}
	runtime.KeepAlive(read) // or the compiler leaves the reads out
}

// of is the summary of a slot, which begins with nothing. mu is held.
func (s *Shard) of(slot object.Slot) *Slot {
	if s.slots[slot] == nil {
		s.Put(slot, &Slot{})
	}
	return s.slots[slot]
}

func (s *Shard) Put(slot object.Slot, sum *Slot) {
	s.slots[slot] = sum
	s.begun.Add(slot)
}

// Reset forgets everything: the store was emptied.
func (s *Shard) Reset() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.slots[:])
	s.begun = object.SlotSet{}
	s.Resets++
	s.turn, s.turnActive, s.unwritten, s.journaled = s.First, false, 0, 0
}

// Tree is a copy of the slot's tree.
func (s *Shard) Tree(slot object.Slot) (tree merkle.Tree) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if sum := s.slots[slot]; sum != nil {
		tree = sum.Tree
	}
	return tree
}

// Count is the number of live keys of a slot in a database.
func (s *Shard) Count(slot object.Slot, db uint8) int64 {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if sum := s.slots[slot]; sum != nil && int(db) < len(sum.Live) {
		return sum.Live[db]
	}
	return 0
}

// HasOnly reports whether no live key is of another database.
func (s *Shard) HasOnly(db uint8) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for _, sum := range s.slots[s.First:s.End] {
		if sum == nil {
			continue
		}
		for of, live := range sum.Live {
			if live != 0 && of != int(db) {
				return false
			}
		}
	}
	return true
}

// Keys is the number of keys of a slot in all databases, tombstones included.
func (s *Shard) Keys(slot object.Slot) int64 {
	s.mu.RLock()
	defer s.mu.RUnlock()
	sum := s.slots[slot]
	if sum == nil {
		return 0
	}
	n := sum.Tombstones
	for _, live := range sum.Live {
		n += live
	}
	return n
}

// Tombstones is the number of tombstones of a slot.
func (s *Shard) Tombstones(slot object.Slot) int64 {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if sum := s.slots[slot]; sum != nil {
		return sum.Tombstones
	}
	return 0
}

// Changed is the last batch that changed the slot.
func (s *Shard) Changed(slot object.Slot) uint64 {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if sum := s.slots[slot]; sum != nil {
		return sum.seq
	}
	return 0
}

// AddBegun adds the slots that have or had anything.
func (s *Shard) AddBegun(to *object.SlotSet) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for i, word := range s.begun {
		to[i] |= word
	}
}
