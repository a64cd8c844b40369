package storage

import (
	"math"
	"slices"
	"sync"

	"github.com/kindredkv/kindred/engine/btree"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mem"
)

// Snapshot is the records and trees of some slots at one point in time. It is safe for concurrent use, and must be
// closed before the DB is.
//
// Commits give it the old value of whatever they change first, and it reads everything else from the live data. So that
// the old values do not accumulate, they count as unsaved data, and the next checkpoint seals it: all that was
// unchanged until then is on disk, and is read from a snapshot of Pebble from then on.
type Snapshot struct {
	data      *dataset
	used      [2]object.SlotSet // the slots that had a group, by space
	summaries map[Group]*Summary

	mu      sync.Mutex  // guards the fields below; taken after a latch
	records *btree.Tree // old values by appendKey
	trees   map[TreeID]*btree.Tree
	sealed  *disk.Snapshot
	pages   btree.Pool // of sealed
}

// Snapshot opens a snapshot of some slots, or of all if slots is nil.
func (db *DB) Snapshot(slots *object.SlotSet) *Snapshot {
	d := db.lockBetweenCommits(db.allLatches())
	defer d.unlock(db.allLatches())
	s := &Snapshot{
		data: d, summaries: map[Group]*Summary{},
		records: btree.New(), trees: map[TreeID]*btree.Tree{},
	}
	for _, p := range d.partitions {
		for i, space := range []Space{Objects, Hints} {
			for slot := range p.usedIn(space, slots).All() {
				s.used[i].Add(slot)
				s.summaries[space.group(slot)] = d.group(space.group(slot)).clone()
			}
		}
	}
	d.snapshots = append(d.snapshots, s)
	return s
}

// Summaries visits the summaries of the slots that were ever written to.
func (s *Snapshot) Summaries(space Space, read func(object.Slot, *Summary)) {
	for slot := range s.used[space/object.Slots].All() {
		read(slot, s.summaries[space.group(slot)])
	}
}

// Scan is DB.Scan for the snapshot.
func (s *Snapshot) Scan(space Space, slots *object.SlotSet, from object.Cursor, visit Visitor) error {
	used := &s.used[space/object.Slots]
	if slots != nil {
		used = used.Without(used.Without(slots))
	}
	return s.data.newScanner(s, visit).scan(space, used, math.MaxUint16, from)
}

// Close ends the snapshot.
func (s *Snapshot) Close() error {
	d := s.data
	d.lock(d.db.allLatches())
	d.snapshots = slices.DeleteFunc(d.snapshots, func(other *Snapshot) bool { return other == s })
	if s.sealed != nil {
		d.sealed--
	}
	d.unlock(d.db.allLatches())
	for _, t := range s.trees {
		t.Unpin()
	}
	if s.sealed != nil {
		return s.sealed.Close()
	}
	return nil
}

// keepRecord is called under the latch before a record changes.
func (s *Snapshot) keepRecord(p *partition, key *Key) {
	if !s.used[key.Group/object.Slots].Has(SlotOf(key.Group)) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	name := mem.AsString(appendKey(nil, key))
	if _, kept := s.records.Get(name); kept {
		return
	}
	value, known := s.data.resident(p, key)
	if !known {
		value, _ = s.data.readRecord(key) // an error fails the store
	}
	s.records.Set(name, value)
	s.data.pool.Dirtied.Leaves.Add(int64(len(name) + len(value))) // the log has only the new value
}

// keepTree is called under the latch before a tree changes.
func (s *Snapshot) keepTree(t *tree) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.used[Objects].Has(t.slot()) && s.trees[t.id] == nil {
		s.trees[t.id] = t.Pin()
	}
}

// seal is called under all latches, at the end of a checkpoint that began after the snapshot.
func (s *Snapshot) seal() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sealed = s.data.db.disk.Snapshot()
	s.data.sealed++
	s.pages.Admit = func() bool { return false }
	s.data.readPagesFrom(&s.pages, s.sealed)
}

func (s *Snapshot) readChunk(c *chunk, from *Key, stored *storedRows) (below diskVersion) {
	s.mu.Lock()
	sealed := s.sealed
	s.mu.Unlock()
	if sealed != nil {
		// An iterator keeps its tables on disk although they have been compacted, so it is replaced now and then.
		below = diskVersion{sealed, uint64(from.Group / (4 * blockGroups))}
		stored.seek(below, from)
	} else {
		below = liveRows{dataset: s.data}.readChunk(c, from, stored)
	}

	// Whatever has changed in the chunk or the rows has its old value by now.
	old := chunk{limit: c.limit}
	s.mu.Lock()
	s.records.Ascend(mem.AsString(appendKey(nil, from)), func(name string, value []byte) bool {
		key, _ := decodeKey(name)
		return key.Group == from.Group && old.add(key, value)
	})
	outdated := sealed != s.sealed // the live data may have changes whose old values were not kept
	s.mu.Unlock()
	if outdated {
		c.reset()
		return s.readChunk(c, from, stored)
	}
	c.overlay(&old)
	return below
}

func (s *Snapshot) pin(r *row, _ diskVersion) (Record, error) {
	slot, id := SlotOf(r.key.Group), TreeOf(r.value)
	p := s.data.partition(slot)
	p.Lock()
	defer p.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.trees[id]
	switch {
	case t != nil:
		t.Pin()
	case s.sealed != nil:
		t = s.pages.Open(uint64(id)).Pin()
	default:
		t = s.data.tree(slot, id).Pin()
	}
	return Record{Value: r.value, Tree: t}, nil
}
