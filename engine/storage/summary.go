package storage

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// Summary is the Merkle tree and the key counts of one slot. Every logged change carries its effect on the summary, so
// recovery needs no old values, and a summary is never rebuilt from the data.
type Summary struct {
	// Changed is the Sequence of the slot's latest commit, or 1 if that was before the store was opened.
	Changed    uint64
	Tombstones int64
	first      Counts    // of database 0
	others     *[]Counts // of the following ones; usually nil
	Tree       object.MerkleTree
}

// Counts are the numbers of a database's records with the flags of the same names.
type Counts struct{ Live, Expiring, ExpiringFields int64 }

// Counts returns the counts of a database.
func (s *Summary) Counts(db uint8) Counts {
	if int(db) > len(s.rest()) {
		return Counts{}
	}
	return *s.counts(int(db))
}

func (s *Summary) counts(db int) *Counts {
	if db == 0 {
		return &s.first
	}
	if s.others == nil {
		s.others = new([]Counts)
	}
	for db > len(*s.others) {
		*s.others = append(*s.others, Counts{})
	}
	return &(*s.others)[db-1]
}

// rest returns the counts of the databases after the first.
func (s *Summary) rest() []Counts {
	if s.others == nil {
		return nil
	}
	return *s.others
}

// Keys returns the number of records of all databases, including tombstones.
func (s *Summary) Keys() int64 {
	n := s.Tombstones + s.first.Live
	for _, c := range s.rest() {
		n += c.Live
	}
	return n
}

// Expiring returns the number of records of all databases that have a deadline.
func (s *Summary) Expiring() int64 {
	n := s.first.Expiring
	for _, c := range s.rest() {
		n += c.Expiring
	}
	return n
}

// Replace counts the change of a record. leaf is the XOR of its old and its new Merkle leaf.
func (s *Summary) Replace(key *Key, before, after Flags, leaf uint64) {
	s.Tree[key.Position().Bucket()] ^= leaf
	s.count(key, before, after)
}

func (s *Summary) count(key *Key, before, after Flags) {
	if before == after {
		return
	}
	change := func(f Flags) int64 { return int64(min(after&f, 1)) - int64(min(before&f, 1)) }
	s.Tombstones += change(Tombstone)
	s.counts(int(key.DB)).add(Counts{change(Live), change(Expiring), change(ExpiringFields)}, 1)
}

func (c *Counts) add(o Counts, sign int64) {
	c.Live += sign * o.Live
	c.Expiring += sign * o.Expiring
	c.ExpiringFields += sign * o.ExpiringFields
}

// Add adds another summary, or subtracts it if sign is -1.
func (s *Summary) Add(o *Summary, sign int64) {
	for i := range s.Tree {
		s.Tree[i] ^= o.Tree[i]
	}
	s.addCounts(o, sign)
}

func (s *Summary) addCounts(o *Summary, sign int64) {
	s.Tombstones += sign * o.Tombstones
	for db := range len(o.rest()) + 1 {
		s.counts(db).add(*o.counts(db), sign)
	}
}

// NonZero returns how many buckets and how many counts are not zero.
func (s *Summary) NonZero() (buckets, counts int) {
	for _, hash := range s.Tree {
		buckets += int(min(hash, 1))
	}
	for db := range len(s.rest()) + 1 {
		if *s.counts(db) != (Counts{}) {
			counts++
		}
	}
	if s.Tombstones != 0 {
		counts++
	}
	return buckets, counts
}

func (s *Summary) clone() *Summary {
	out := *s
	if s.others != nil {
		out.others = new(slices.Clone(*s.others))
	}
	return &out
}

// append appends the buckets (8 bytes each), and as uvarints the tombstones and the counts of each database.
func (s *Summary) append(b []byte) []byte {
	for _, hash := range s.Tree {
		b = binary.BigEndian.AppendUint64(b, hash)
	}
	b = binary.AppendUvarint(b, uint64(s.Tombstones))
	for db := range len(s.rest()) + 1 {
		c := s.counts(db)
		for _, n := range [...]int64{c.Live, c.Expiring, c.ExpiringFields} {
			b = binary.AppendUvarint(b, uint64(n))
		}
	}
	return b
}

func decodeSummary(b []byte) (*Summary, error) {
	s, r := &Summary{}, wire.NewReader(b)
	for i := range s.Tree {
		s.Tree[i] = r.Uint64()
	}
	s.Tombstones = int64(r.Uvarint())
	for db := 0; r.Len() > 0; db++ {
		*s.counts(db) = Counts{int64(r.Uvarint()), int64(r.Uvarint()), int64(r.Uvarint())}
	}
	if r.Failed() {
		return nil, fmt.Errorf("%w: summary", disk.ErrCorrupt)
	}
	return s, nil
}

// Summary calls read with a slot's summary under the latch, unless nothing was ever written to the slot.
func (db *DB) Summary(space Space, slot object.Slot, read func(*Summary)) {
	d := db.lockBetweenCommits(db.latchOf(slot))
	defer d.unlock(db.latchOf(slot))
	if g := d.usedGroup(space.group(slot)); g != nil {
		read(&g.Summary)
	}
}

// Summaries is Summary for a set of slots in ascending order; nil means all.
func (db *DB) Summaries(space Space, slots *object.SlotSet, read func(object.Slot, *Summary)) {
	d := db.data.Load()
	for i, p := range d.slotPartitions() {
		d.lockBetweenCommits(1 << i)
		for slot := range p.usedIn(space, slots).All() {
			read(slot, &d.group(space.group(slot)).Summary)
		}
		p.Unlock()
	}
}

// Total adds up the counts of a set of slots; nil means all, which takes constant time. The result has no tree.
func (db *DB) Total(space Space, slots *object.SlotSet) *Summary {
	d, total := db.data.Load(), &Summary{}
	for i, p := range d.slotPartitions() {
		d.lockBetweenCommits(1 << i)
		if used := p.usedIn(space, slots); *used == p.used[space/object.Slots] {
			total.addCounts(&p.totals[space/object.Slots], 1)
		} else {
			for slot := range used.All() {
				total.addCounts(&d.group(space.group(slot)).Summary, 1)
			}
		}
		p.Unlock()
	}
	return total
}

// usedIn returns the slots of a set, or of all if it is nil, that have a group.
func (p *partition) usedIn(space Space, slots *object.SlotSet) *object.SlotSet {
	used := p.used[space/object.Slots]
	for i := 0; slots != nil && i < len(used); i++ {
		used[i] &= slots[i]
	}
	return &used
}
