package kind

import (
	"encoding/binary"
	"iter"
	"slices"
	"strings"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// Pending is an entry that was delivered to a consumer of a group and not acknowledged.
//
// The versions of its cell are deliveries, which make the entry pending, and claims, which only change its owner and
// counts. A claim supersedes claims and leaves deliveries, and a removal takes both. So a claim that is concurrent
// with an acknowledgement is left without a delivery, and is void. For concurrent deliveries see acks. The newest
// version is shown, so an entry has one owner.
type Pending struct {
	Consumer string
	// Delivered is the Unix millisecond of the last delivery, Deliveries how many there were.
	Delivered  int64
	Deliveries uint64
}

// A payload is a Pending and a trailer, which starts with one of these tags. A version without a trailer is a delivery
// that no concurrent acknowledgement voids: one made by XCLAIM FORCE, RESTORE, COPY or a release without trailers.
const (
	claimTag    = 'c' // followed by the time of the version's dot
	deliveryTag = 'd' // followed by the group's epoch and the writers of the entry
)

// cellSource is an object or an edit in progress.
type cellSource interface {
	Cell(name object.CellName) *object.Cell
}

func pendingName(group []byte, id StreamID) object.CellName {
	return object.CellName(id.appendName(withinGroup(pendingCells, group)))
}

func (p *Pending) encode() []byte {
	b := make([]byte, 0, 48+len(p.Consumer))
	b = binary.AppendUvarint(binary.AppendVarint(b, p.Delivered), p.Deliveries)
	return wire.AppendBytes(b, p.Consumer)
}

func pendingOfCell(c *object.Cell) *Pending {
	p := wire.NewReader(c.Newest().Payload)
	return &Pending{Delivered: p.Varint(), Deliveries: p.Uvarint(), Consumer: p.Text()}
}

func trailerOf(v *causal.Version) []byte {
	p := wire.NewReader(v.Payload)
	p.Varint()
	p.Uvarint()
	p.Bytes()
	return p.Peek()
}

// isClaim is false for a claim under another dot than its own: COPY on a node of an older release makes such a version,
// without the delivery.
func isClaim(v *causal.Version) bool {
	trailer := trailerOf(v)
	if len(trailer) == 0 || trailer[0] != claimTag {
		return false
	}
	time, _ := binary.Uvarint(trailer[1:])
	return causal.Time(time) == v.Dot.Time
}

// deliveryMarks returns the marks that acknowledging a version sets, none for one that is not a tagged delivery.
func deliveryMarks(id StreamID, v *causal.Version) (marks []ackMark) {
	trailer := trailerOf(v)
	if len(trailer) == 0 || trailer[0] != deliveryTag {
		return nil
	}
	p := wire.NewReader(trailer[1:])
	epoch := causal.Time(p.Uvarint())
	for p.Len() > 0 && len(marks) < maxPerID {
		marks = append(marks, ackMark{epoch: epoch, writer: readActor(&p), id: id})
	}
	return marks
}

func hasDelivery(c *object.Cell) bool {
	return slices.ContainsFunc(c.Versions, func(v causal.Version) bool { return !isClaim(&v) })
}

// isPending reports whether a cell, which may be nil, has a delivery that none of a group's acks voids.
func isPending(all []acks, id StreamID, c *object.Cell) bool {
	return c != nil && hasDelivery(c) && !slices.ContainsFunc(all, func(a acks) bool { return a.voids(id, c) })
}

// PendingOf returns the pending entry with an ID in an object or edit, or nil.
func PendingOf(o cellSource, group []byte, id StreamID) *Pending {
	all := acksOf(o, group)
	if c := o.Cell(pendingName(group, id)); isPending(all, id, c) {
		return pendingOfCell(c)
	}
	return nil
}

// PendingEntries yields a group's pending entries in ascending order, starting at an ID.
func PendingEntries(o *object.Object, group []byte, from StreamID) iter.Seq2[StreamID, *Pending] {
	return func(yield func(StreamID, *Pending) bool) {
		if o == nil {
			return
		}
		all := acksOf(o, group)
		for name, c := range cellsFrom(o, withinGroup(pendingCells, group), from.appendName(nil)) {
			if id, ok := idOf(name); ok && isPending(all, id, c) && !yield(id, pendingOfCell(c)) {
				return
			}
		}
	}
}

// PendingBounds returns the lowest and the highest ID of a group that has pending entries.
func PendingBounds(o *object.Object, group []byte) (first, last StreamID) {
	for first = range PendingEntries(o, group, StreamID{}) {
		break
	}
	all, prefix := acksOf(o, group), string(withinGroup(pendingCells, group))
	for c := range o.Back(object.CellName(prefix + string(MaxSortKey))) {
		if id, ok := idOf(strings.TrimPrefix(string(c.Name), prefix)); ok && isPending(all, id, c) {
			return first, id
		}
	}
	return first, first
}

// PutPending changes the owner and counts of a pending entry, or forces an entry to be pending.
func PutPending(e *object.Edit, group []byte, id StreamID, p Pending) {
	all, name := acksOf(e, group), pendingName(group, id)
	if c := e.Cell(name); isPending(all, id, c) {
		putClaim(e, name, c, p)
		return
	}
	e.Put(name, p.encode())
}

func putClaim(e *object.Edit, name object.CellName, c *object.Cell, p Pending) {
	trailer := binary.AppendUvarint([]byte{claimTag}, uint64(e.Dot().Time))
	if newest := c.Newest(); newest.Dot == e.Dot() {
		trailer = trailerOf(newest) // one dot names one version, which must stay a delivery if it is one
	}
	e.PutBeside(name, append(p.encode(), trailer...), func(v *causal.Version) bool { return !isClaim(v) })
}

// putDelivery makes a delivered entry pending. marks has one element for each writer of the entry.
func putDelivery(e *object.Edit, group []byte, all []acks, marks []ackMark, p Pending) {
	id, payload := marks[0].id, p.encode()
	if !slices.ContainsFunc(all, func(a acks) bool { return a.passed(marks) }) { // else it would be void at once
		payload = binary.AppendUvarint(append(payload, deliveryTag), uint64(marks[0].epoch))
		for _, m := range marks {
			payload = appendActor(payload, m.writer)
		}
	}
	name := pendingName(group, id)
	c := e.Cell(name)
	sameWriters := func(v causal.Version) bool {
		had := deliveryMarks(id, &v)
		same := func(a, b ackMark) bool { return a.writer == b.writer }
		return !isClaim(&v) && (len(had) == 0 || slices.EqualFunc(had, marks, same))
	}
	switch {
	case !isPending(all, id, c):
		e.Put(name, payload)
	case slices.ContainsFunc(c.Versions, sameWriters): // the group was set back
		putClaim(e, name, c, p)
	default: // another entry of the same ID has arrived
		e.PutBeside(name, payload, func(v *causal.Version) bool { return !isClaim(v) })
	}
}

// RemovePending acknowledges pending entries. That wins over concurrent deliveries and claims of them.
func RemovePending(e *object.Edit, group []byte, ids ...StreamID) {
	next := nextAcks(e, group, acksOf(e, group))
	for _, id := range ids {
		name := pendingName(group, id)
		if c := e.Cell(name); c != nil {
			for i := range c.Versions {
				next.add(deliveryMarks(id, &c.Versions[i]))
			}
			e.Remove(name)
		}
	}
	next.put(e, group)
}
