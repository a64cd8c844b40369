package serial

import (
	"slices"

	"github.com/kindredkv/kindred/cluster/peers"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
	"github.com/kindredkv/kindred/internal/wire"
)

// fetchRows returns a peer's rows of some slots. Those of a bootstrapping peer come with an error. It blocks.
func (s *Service) fetchRows(id ring.NodeID, slots []object.Slot) ([]row, error) {
	if s.Peers.SpeaksOnlyBelow(string(id), s.versionFor(kindCopy)) {
		return nil, nil // it has never voted
	}
	payload := appendList(nil, slots, appendSlot)
	r := await(func(done func(response)) { s.call(s.view.Load(), id, kindCopy, payload, done) })
	rows, err := decode(r.payload, readRows)
	if r.status != statusOK {
		err = peers.ErrNotYet
	}
	return rows, err
}

func (s *Service) copyFrom(id ring.NodeID, slots *engine.SlotSet) error {
	rows, err := s.fetchRows(id, slices.Collect(slots.All()))
	if err != nil || mutant.Breaks("bootstrap-without-registers") {
		return err
	}
	return s.registers.update(func() { // the bootstrap syncs the store before it ends
		for _, theirs := range rows {
			s.registers.merge(theirs)
		}
	})
}

func (s *Service) serveCopy(payload []byte, respond func(response)) error {
	slots, err := decode(payload, func(r *wire.Reader) []object.Slot { return readList(r, readSlot) })
	if err != nil {
		return err
	}
	s.start(func() {
		outcome := statusOK
		if s.Peers.NeedsBootstrap() {
			outcome = statusNotDone // votes may be missing, but CloseSlots needs the promises that it has
		}
		var rows []row
		wanted := setOf(slots)
		for _, r := range s.registers.rows() {
			r.slots = slices.DeleteFunc(slices.Clone(r.slots), func(slot object.Slot) bool { return !wanted.Has(slot) })
			if len(r.slots) > 0 {
				r.accepted = r.accepted.only(r.slots)
				rows = append(rows, r)
			}
		}
		respond(response{status: outcome, payload: appendList(nil, rows, appendRow)})
	})
	return nil
}
