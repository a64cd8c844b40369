package table

// Checkpoints and eviction pass over a group one segment at a time, so that the caller's lock is held briefly however
// many keys share a slot.

// Cursor is where a pass over a group continues. It starts at zero, and is End afterwards.
type Cursor uint32

// End is the cursor after a group's last segment.
const End Cursor = tags

var noSegment = segment{high: tags}

func (t *Table) segmentAt(g Group, at Cursor) *segment {
	if x := t.indexes[g]; x != nil {
		return x.segment(uint32(at))
	}
	return &noSegment
}

// Collect visits the unsaved records of a segment in order, for a checkpoint.
func (t *Table) Collect(g Group, at Cursor, visit func(key Key, value []byte)) Cursor {
	s := t.segmentAt(g, at)
	for _, e := range s.entries {
		if e&(dirty|saving) != 0 {
			t.prefetchCell(e)
		}
	}
	for i, e := range s.entries {
		if e&(dirty|saving) != 0 {
			s.entries[i] = e&^dirty | saving
			visit(t.record(e))
		}
	}
	return Cursor(s.high)
}

// Saved notes that what Collect has visited in a segment is on disk. With purge, it removes the saved records whose
// value is empty.
func (t *Table) Saved(g Group, at Cursor, purge bool) Cursor {
	s := t.segmentAt(g, at)
	for i := len(s.entries) - 1; i >= 0; i-- {
		e := s.entries[i]
		s.entries[i] &^= saving
		if e&(dirty|saving) != saving {
			continue
		}
		t.unsaved--
		if purge {
			if _, value := parse(t.cell(e)); len(value) == 0 {
				t.remove(s, i)
			}
		}
	}
	return Cursor(s.high)
}

// Evict is a CLOCK sweep over a segment: it removes the saved records that were not used since the previous sweep, and
// calls evicted with their hashes. A new record counts as unused, so keys that are read once do not displace others.
func (t *Table) Evict(g Group, at Cursor, evicted func(hash uint64)) Cursor {
	s := t.segmentAt(g, at)
	for _, e := range s.entries {
		if e&(dirty|saving|used) == 0 {
			t.prefetchCell(e)
		}
	}
	for i := len(s.entries) - 1; i >= 0; i-- {
		e := s.entries[i]
		s.entries[i] &^= used
		if e&(dirty|saving|used) == 0 {
			key, _ := t.record(e)
			evicted(key.Hash)
			t.remove(s, i)
		}
	}
	return Cursor(s.high)
}
