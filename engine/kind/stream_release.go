package kind

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"

	"github.com/kindredkv/kindred/engine/object"
)

// XNACK releases a pending entry: it has no owner, and is claimed before all others, in the order of release. That is a
// claim for the empty name whose Delivered is minus its place in that order. A node of an older release takes it for an
// entry that has been idle since before 1970, which has the same effect.
//
// One cell of each group counts the releases. Concurrent releases may get the same place; their IDs decide then.

func releasesName(group []byte) object.CellName {
	return object.CellName(streamAttribute(releaseCells, group))
}

// Released reports whether the entry has no owner.
func (p *Pending) Released() bool { return p.Delivered < 0 && p.Consumer == "" }

// OwnedBy reports whether the entry is pending for a consumer.
func (p *Pending) OwnedBy(consumer string) bool { return p.Consumer == consumer && !p.Released() }

// DeliveredAt is the Unix millisecond of the last delivery, 0 for a released entry.
func (p *Pending) DeliveredAt() int64 {
	if p.Released() {
		return 0
	}
	return p.Delivered
}

// MaxDeliveries is where the count of deliveries stops. XNACK FATAL sets it.
const MaxDeliveries = math.MaxInt64

// CountDelivery adds one to the deliveries.
func (p *Pending) CountDelivery() { p.Deliveries = min(p.Deliveries, MaxDeliveries-1) + 1 }

// Release makes an entry pending without an owner, behind those that were released before.
func Release(e *object.Edit, group []byte, id StreamID, deliveries uint64) {
	name, place := releasesName(group), uint64(0)
	if c := e.Cell(name); c != nil {
		for i := range c.Versions {
			p := packed{rest: c.Versions[i].Payload}
			place = max(place, p.number())
		}
	}
	place++
	e.Put(name, binary.AppendUvarint(nil, place))
	PutPending(e, group, id, Pending{Delivered: -int64(place), Deliveries: deliveries})
}

// PendingEntry is what is pending under an ID.
type PendingEntry struct {
	ID StreamID
	*Pending
}

// ClaimOrder returns the pending entries of a group that pass a filter: first the released ones in the order of their
// release, then the others from the longest idle on. It costs what is pending in the group.
func ClaimOrder(o *object.Object, group []byte, keep func(PendingEntry) bool) []PendingEntry {
	var list []PendingEntry
	for id, p := range PendingEntries(o, group, StreamID{}) {
		if entry := (PendingEntry{id, p}); keep(entry) {
			list = append(list, entry)
		}
	}
	slices.SortStableFunc(list, func(a, b PendingEntry) int {
		if a.Released() && b.Released() {
			return cmp.Compare(b.Delivered, a.Delivered)
		}
		return cmp.Compare(a.Delivered, b.Delivered)
	})
	return list
}

// ReleasedEntries are the entries of a group that have no owner, in the order of their release.
func ReleasedEntries(o *object.Object, group []byte) []PendingEntry {
	return ClaimOrder(o, group, func(p PendingEntry) bool { return p.Released() })
}
