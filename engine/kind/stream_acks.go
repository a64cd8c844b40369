package kind

import (
	"encoding/binary"
	"iter"
	"slices"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// acks is what a replica had acknowledged in a group when it last removed a pending entry or moved the group.
//
// Removing a cell removes only the versions that the replica has seen, so it does not stop a concurrent delivery of
// the same entry. A tombstone for each entry would, but could never be dropped. A group is given the entries of one
// writer in order, so a high-water mark for each writer is enough: an entry at or below it was either acknowledged or
// still pending. In the second case the replica had seen a delivery of it, which only an acknowledgement removes.
// Hence an entry is acknowledged if it is at or below a mark and context covers none of its remaining deliveries.
//
// The next acks covers every delivery that has arrived since, so its writer first removes those that are void.
type acks struct {
	actor   causal.Actor   // the replica
	context causal.Context // what it had seen of the key
	marks   []ackMark
}

// ackMark is the highest acknowledged entry of a writer, among those delivered since the group was set at epoch.
type ackMark struct {
	epoch  causal.Time
	writer causal.Actor
	id     StreamID
}

// maxAckMarks bounds the marks of a group. Dropping one risks another delivery, never a lost one.
const maxAckMarks = 2 * maxWriters

// covers reports whether m implies o. Deliveries after XGROUP SETID have a later epoch, so older marks spare them.
func (m ackMark) covers(o ackMark) bool {
	return m.writer == o.writer && m.epoch >= o.epoch && !m.id.Before(o.id)
}

func acksName(group []byte) object.CellName {
	return object.CellName(streamAttribute(ackCells, group))
}

// acksOf returns the concurrent versions of a group's acks.
func acksOf(o cellSource, group []byte) []acks {
	c := o.Cell(acksName(group))
	if c == nil {
		return nil
	}
	all := make([]acks, 0, len(c.Versions))
	for i := range c.Versions {
		v := &c.Versions[i]
		context, rest, err := causal.DecodeContext(nil, v.Payload)
		if err != nil {
			continue
		}
		a := acks{actor: v.Dot.Actor, context: context.With(v.Dot)}
		for p := wire.NewReader(rest); p.Len() > 0 && len(a.marks) < maxAckMarks; {
			a.marks = append(a.marks, ackMark{epoch: causal.Time(p.Uvarint()), writer: readActor(&p), id: readID(&p)})
		}
		all = append(all, a)
	}
	return all
}

func (a *acks) put(e *object.Edit, group []byte) {
	b := causal.AppendContext(make([]byte, 0, 80), a.context)
	for _, m := range a.marks {
		b = appendID(appendActor(binary.AppendUvarint(b, uint64(m.epoch)), m.writer), m.id)
	}
	e.Put(acksName(group), b)
}

func (a *acks) covers(m ackMark) bool {
	return slices.ContainsFunc(a.marks, func(have ackMark) bool { return have.covers(m) })
}

// add raises the marks, and drops the lowest when there are too many.
func (a *acks) add(marks []ackMark) {
	for _, m := range marks {
		if !a.covers(m) {
			a.marks = append(slices.DeleteFunc(a.marks, m.covers), m)
		}
	}
	if surplus := len(a.marks) - maxAckMarks; surplus > 0 {
		slices.SortFunc(a.marks, func(x, y ackMark) int { return x.id.Compare(y.id) })
		a.marks = a.marks[surplus:]
	}
}

// passed reports whether the marks cover a delivery. They never cover one without marks of its own.
func (a *acks) passed(delivery []ackMark) bool {
	return len(delivery) > 0 && !slices.ContainsFunc(delivery, func(m ackMark) bool { return !a.covers(m) })
}

// voids reports whether the replica had acknowledged the entry of a pending cell.
func (a *acks) voids(id StreamID, c *object.Cell) bool {
	for i := range c.Versions {
		v := &c.Versions[i]
		if !isClaim(v) && (a.context.Covers(v.Dot) || !a.passed(deliveryMarks(id, v))) {
			return false
		}
	}
	return true
}

// soleWriter reports whether a group has one acks, whose replica has made all later writes of the key.
func soleWriter(all []acks, now causal.Context) bool {
	return len(all) == 1 && !slices.ContainsFunc(now, func(e causal.Entry) bool {
		return e.Actor != all[0].actor && !all[0].context.Covers(causal.Dot(e))
	})
}

// mayVoid reports whether a delivery can be concurrent with one of a group's acks. Each delivery writes the group's
// cell, so acks that have seen that cell's versions have seen all deliveries.
func mayVoid(all []acks, o cellSource, now causal.Context, group []byte) bool {
	if len(all) == 0 || soleWriter(all, now) {
		return false
	}
	c := o.Cell(groupName(group))
	return c == nil || slices.ContainsFunc(all, func(a acks) bool {
		return slices.ContainsFunc(c.Versions, func(v causal.Version) bool { return !a.context.Covers(v.Dot) })
	})
}

// voidEntries yields the deliveries of a group that a concurrent acknowledgement has made void. If there may be any,
// which lasts until the next acknowledgement, it scans the entries below the highest acknowledged one.
func voidEntries(o *object.Object, group []byte) iter.Seq2[StreamID, *Pending] {
	return func(yield func(StreamID, *Pending) bool) {
		all := acksOf(o, group)
		if !mayVoid(all, o, o.Context, group) {
			return
		}
		var highest StreamID
		for i := range all {
			for _, m := range all[i].marks {
				highest = laterID(highest, m.id)
			}
		}
		for name, c := range streamCells(o, withinGroup(pendingCells, group)) {
			id, ok := idOf(name)
			if highest.Before(id) || (ok && hasDelivery(c) && !isPending(all, id, c) && !yield(id, pendingOfCell(c))) {
				return
			}
		}
	}
}

// nextAcks returns the acks that supersede all those of a group, and removes the void deliveries and claims.
func nextAcks(e *object.Edit, group []byte, all []acks) *acks {
	next := &acks{context: e.BaseContext()}
	for i := range all {
		next.add(all[i].marks)
	}
	if soleWriter(all, next.context) {
		return next
	}
	x := pendingIndexOf(e.Object(), group, ownerIndex)
	for id := range voidEntries(x.o, group) {
		e.Remove(pendingName(group, id))
	}
	x.each(SortKeyRange{From: x.state(claimOnlyState), Below: x.state(claimOnlyState + 1)}, false, -1,
		func(key SortKey) bool {
			e.Remove(pendingName(group, indexedID(key)))
			return true
		})
	return next
}

// renewAcks is called before a group's cell is written, so that the acks cover that write and mayVoid stays false.
func renewAcks(e *object.Edit, group []byte) {
	if all := acksOf(e, group); len(all) > 0 && !mayVoid(all, e, e.BaseContext(), group) {
		nextAcks(e, group, all).put(e, group)
	}
}
