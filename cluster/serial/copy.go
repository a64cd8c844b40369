package serial

import (
	"slices"

	"github.com/kindredkv/kindred/cluster/peers"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
	"github.com/kindredkv/kindred/internal/wire"
)

// CopyFrom merges a primary's registers of some slots into this node's. A bootstrap calls it before it fetches that
// primary's objects. The primary responds only under this node's view, and so votes in no earlier view afterwards.
func (s *Service) CopyFrom(id ring.NodeID, slots *engine.SlotSet) error {
	if s.Peers.SpeaksOnlyBelow(string(id), transport.VersionSerial) {
		return nil // it has never voted
	}
	payload := appendList(nil, slices.Collect(slots.All()), appendSlot)
	r := await(func(done func(response)) { s.call(s.view.Load(), id, kindCopy, payload, done) })
	if r.status != statusOK {
		return peers.ErrNotYet
	}
	rows, err := decode(r.payload, readRows)
	if err != nil || mutant.Breaks("bootstrap-without-registers") {
		return err
	}
	for _, theirs := range rows {
		// The bootstrap syncs the store before it ends.
		if err := s.registers.merge(theirs); err != nil {
			return err
		}
	}
	return nil
}

func (s *Service) serveCopy(payload []byte, respond func(response)) error {
	slots, err := decode(payload, func(r *wire.Reader) []object.Slot { return readList(r, readSlot) })
	if err != nil {
		return err
	}
	s.start(func() {
		if s.Peers.NeedsBootstrap() {
			respond(response{status: statusNotDone})
			return
		}
		var rows []row
		for _, slot := range slots {
			if a := s.registers.get(slot); a.promised != (ballot{}) {
				rows = append(rows, row{slot, a.register})
			}
		}
		respond(response{payload: appendList(nil, rows, appendRow)})
	})
	return nil
}
