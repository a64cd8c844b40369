package kind

import (
	"encoding/binary"
	"math"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// XNACK releases a pending entry: it has no owner, and is claimed before all others, in the order of release. That is a
// claim for the empty name whose Delivered is minus its sequence number in that order. A node of an older release takes
// it for an entry that has been idle since before 1970, which has the same effect.
//
// One cell of each group counts the releases. Concurrent releases may get the same sequence number, and are then
// ordered by ID.

func releasesName(group []byte) object.CellName {
	return object.CellName(streamAttribute(releaseCells, group))
}

// Released reports whether the entry has no owner.
func (p *Pending) Released() bool { return p.Delivered < 0 && p.Consumer == "" }

// DeliveredAt returns the Unix millisecond of the last delivery, 0 for a released entry.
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

// Release makes an entry pending without an owner, after those that were released before.
func Release(e *object.Edit, group []byte, id StreamID, deliveries uint64) {
	name, sequence := releasesName(group), uint64(0)
	if c := e.Cell(name); c != nil {
		for i := range c.Versions {
			p := wire.NewReader(c.Versions[i].Payload)
			sequence = max(sequence, p.Uvarint())
		}
	}
	sequence++
	e.Put(name, binary.AppendUvarint(nil, sequence))
	PutPending(e, group, id, Pending{Delivered: -int64(sequence), Deliveries: deliveries})
}
