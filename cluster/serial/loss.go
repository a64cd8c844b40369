package serial

import (
	"fmt"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/engine/object"
)

// A slot that has lost a majority of its stores may have lost acknowledged writes, so it is closed until an operator
// accepts that. The upper bits of a ballot's counter are its epoch, and no acceptor grants a ballot of an odd epoch.
// Closing and reopening thus only raise promises, which is always safe, and a bootstrap copies them like any other.

const epochShift = 40

var errSlotClosed = fmt.Errorf("%w: a serial key has lost a majority of its stores; see RING ACCEPT-LOSS",
	coordinator.ErrClusterDown)

func (b ballot) closed() bool { return b.counter>>epochShift%2 == 1 }

func (b ballot) nextEpoch() ballot { return ballot{counter: (b.counter>>epochShift + 1) << epochShift} }

func (b ballot) reopened() ballot {
	if b.closed() {
		return b.nextEpoch()
	}
	return b
}

// CloseSlots closes slots, if the cluster uses serial keys. A bootstrap calls it before the store counts again.
func (s *Service) CloseSlots(slots []object.Slot) error {
	if len(slots) == 0 || (len(s.view.Load().patterns) == 0 && s.registers.empty()) {
		return nil
	}
	s.Logger.Error("a majority of the stores was lost: serial keys are refused until RING ACCEPT-LOSS",
		"slots", len(slots))
	for _, slot := range slots {
		if err := s.advanceEpoch(slot, false); err != nil {
			return err
		}
	}
	return s.Store.Sync()
}

// advanceEpoch moves a slot to its next epoch, if it is closed or open as given.
func (s *Service) advanceEpoch(slot object.Slot, closed bool) error {
	if promised := s.registers.get(slot).promised; promised.closed() == closed {
		return s.registers.merge(row{slot, register{promised.nextEpoch(), noEntry}})
	}
	return nil
}

// AcceptLoss reopens the closed slots on all nodes. It may be repeated after an error.
func (s *Service) AcceptLoss() error {
	err := s.reopen()
	for _, id := range s.view.Load().nodes {
		if id == s.Self {
			continue
		}
		r := await(func(done func(response)) { s.call(s.view.Load(), id, kindReopen, nil, done) })
		if r.status != statusOK {
			err = fmt.Errorf("node %s did not respond, so its slots may still be closed", id)
		}
	}
	return err
}

func (s *Service) reopen() error {
	for slot := range object.Slot(object.Slots) {
		if err := s.advanceEpoch(slot, true); err != nil {
			return err
		}
	}
	return s.Store.Sync()
}
