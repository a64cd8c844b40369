package kind

import (
	"iter"
	"slices"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
)

// manyPassed is the number of entries that a search for late arrivals must skip before the group records that there are
// none, because they were removed.
const manyPassed = 64

// Delivery is the result of one read by a consumer group.
type Delivery struct {
	// IDs are the entries that are delivered, ascending.
	IDs []StreamID

	group   StreamGroup
	marks   [][]ackMark // of each of IDs, one for each writer
	changed bool
}

// Deliver visits the entries that have not been delivered to a group, until visit reports that it wants no more. Its
// cost is proportional to the result, except once for each new writer, when it also searches that writer's entries for
// late ones.
func Deliver(o *object.Object, g *StreamGroup, visit func(*StreamEntry) (more bool)) *Delivery {
	d := &Delivery{group: *g}
	h := HeadOf(o)
	counts := &streamCounts{o: o, h: h}
	passed, searched := 0, MaxStreamID
	for entry := range g.candidates(o, h) {
		if g.hasDelivered(&entry) {
			passed++
			continue
		}
		more := visit(&entry)
		d.IDs = append(d.IDs, entry.ID)
		d.group.count(counts, entry.ID)
		marks := make([]ackMark, len(entry.cell.Versions))
		for i := range marks {
			marks[i] = ackMark{epoch: g.set, writer: entry.cell.Versions[i].Dot.Actor, id: entry.ID}
		}
		d.marks = append(d.marks, marks)
		if !more {
			searched = entry.ID
			break
		}
	}
	if d.changed = len(d.IDs) > 0 || passed >= manyPassed; d.changed {
		d.advance(h, searched)
	}
	return d
}

// advance moves the positions to the end of a search. No earlier entry of a writer can arrive after a later one.
func (d *Delivery) advance(h *StreamHead, searched StreamID) {
	g := &d.group
	g.seen = slices.Clone(g.seen)
	for _, marks := range d.marks { // the head may have dropped their writers
		for _, m := range marks {
			g.reach(m.writer, m.id)
		}
	}
	for _, w := range h.writers {
		if reached := earlierID(w.last, searched); g.position(w.actor).Before(reached) {
			g.reach(w.actor, reached)
		}
	}
}

// candidates yields the entries from the first that may be undelivered.
func (g *StreamGroup) candidates(o *object.Object, h *StreamHead) iter.Seq[StreamEntry] {
	some, behind := g.undelivered(o, h)
	from, ok := behind.Next()
	if !some || !ok {
		o = nil
	}
	return StreamEntries(o, from, MaxStreamID)
}

func (g *StreamGroup) hasDelivered(entry *StreamEntry) bool {
	late := func(actor causal.Actor) bool { return g.position(actor).Before(entry.ID) }
	return !g.Last.Before(entry.ID) && !entry.writtenBy(late)
}

// deliveredUpTo returns the group's position as one ID, below which nothing is left to deliver.
func (g *StreamGroup) deliveredUpTo(o *object.Object, h *StreamHead) StreamID {
	for entry := range g.candidates(o, h) {
		if !g.hasDelivered(&entry) {
			before, _ := entry.ID.Previous()
			return earlierID(before, g.Last)
		}
	}
	return g.Last
}

// Changed reports whether the group has advanced.
func (d *Delivery) Changed() bool { return d.changed }

// Put stores the group's new position.
func (d *Delivery) Put(e *object.Edit, name []byte) { d.group.put(e, name) }

// PutPending makes the delivered entries pending. It belongs in the same edit as Put.
func (d *Delivery) PutPending(e *object.Edit, group []byte, p Pending) {
	all := acksOf(e, group)
	for _, marks := range d.marks {
		putDelivery(e, group, all, marks, p)
	}
}

// count updates Last and Read for a delivered entry.
func (g *StreamGroup) count(s *streamCounts, id StreamID) {
	if !g.Last.Before(id) {
		if g.Read != EntriesUnknown {
			g.Read++ // it has arrived late
		}
		return
	}
	if first, _ := s.first(); g.Read != EntriesUnknown && !g.Last.Before(first) && !s.removedFrom(g.Last) {
		g.Read++
	} else if s.h.Added() > 0 {
		g.Read = s.upTo(id)
	}
	g.Last = id
}

// Lag returns the number of entries that the group was not given yet, or false if that is not known.
func (g *StreamGroup) Lag(o *object.Object, h *StreamHead) (int64, bool) {
	s := &streamCounts{o: o, h: h}
	added := int64(h.Added())
	switch first, some := s.first(); {
	case added == 0 || !some:
		return 0, true
	case g.Last.Before(first) && h.MaxDeleted.Before(first): // what it has missed may have been trimmed
		return StreamLength(o), true
	}
	read := g.Read
	if read == EntriesUnknown || s.removedFrom(g.Last) {
		read = s.upTo(g.Last)
	}
	return added - read, read != EntriesUnknown
}

// streamCounts derives the number of entries up to an ID from the stream's counters, where possible.
type streamCounts struct {
	o *object.Object
	h *StreamHead

	firstID StreamID
	some    bool
	looked  bool // firstID and some are known
}

// first returns the ID of the first entry, or false if there is none.
func (s *streamCounts) first() (StreamID, bool) {
	if !s.looked {
		s.firstID, s.some = FirstEntry(s.o)
		s.looked = true
	}
	return s.firstID, s.some
}

// removedFrom reports whether an entry of that ID or a later one may have been removed from the middle of the stream.
// Trimming its beginning leaves no gap.
func (s *streamCounts) removedFrom(id StreamID) bool {
	if s.h.MaxDeleted == (StreamID{}) || s.h.MaxDeleted.Before(id) {
		return false
	}
	first, some := s.first()
	return some && !s.h.MaxDeleted.Before(first)
}

// upTo returns the number of entries added up to an ID if the counters determine it, as they do at the ends of the
// stream, and otherwise EntriesUnknown.
func (s *streamCounts) upTo(id StreamID) int64 {
	added := int64(s.h.Added())
	first, some := s.first()
	switch c := id.Compare(s.h.Last); {
	case added == 0:
		return 0
	case !some && c <= 0, c == 0:
		return added
	case c > 0, !s.h.MaxDeleted.Before(first) && s.h.MaxDeleted != StreamID{}:
		return EntriesUnknown
	}
	switch c := id.Compare(first); {
	case c < 0:
		return added - StreamLength(s.o)
	case c == 0:
		return added - StreamLength(s.o) + 1
	default:
		return EntriesUnknown
	}
}
