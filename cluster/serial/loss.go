package serial

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/peers"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// A slot that has lost a majority of its stores may have lost acknowledged writes, so it is closed until an operator
// accepts that. The upper bits of a ballot's counter are its epoch, and no acceptor grants a ballot of an odd epoch.
// Closing and reopening thus only raise promises, which is always safe, and a bootstrap copies them like any other.
//
// Ring changes carry ballots from slot to slot, and a ballot of a later epoch reopens a slot. So a slot is closed above
// the promises of the whole cluster, and only RING ACCEPT-LOSS begins a later epoch.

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

// CloseSlots closes slots, if the cluster uses serial keys. A bootstrap calls it before the store counts again, and
// repeats that after an error.
func (s *Service) CloseSlots(slots []object.Slot) error {
	if len(slots) == 0 || (len(s.view.Load().patterns) == 0 && len(s.registers.rows()) == 0) {
		return nil
	}
	elsewhere, err := s.promisesOfPeers()
	if err != nil {
		return err
	}
	s.Logger.Error("a majority of the stores was lost: serial keys are refused until RING ACCEPT-LOSS",
		"slots", len(slots))
	err = s.registers.update(func() {
		closed := promiseOf(slices.AppendSeq(elsewhere, s.registers.all))
		if !closed.closed() {
			closed = closed.nextEpoch()
		}
		for _, r := range s.registers.isolate(slices.Collect(setOf(slots).All())) {
			s.registers.set(r, register{closed, r.accepted})
		}
	})
	return cmp.Or(err, s.Store.Sync())
}

// noteClosed marks the rows of some slots that have not changed since a leader has found their group closed. The
// promises of a surviving store do not show that.
func (all *registers) noteClosed(slots []object.Slot, since time.Time) {
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, slot := range slots {
		if r := all.of[slot]; r != nil && !r.written.After(since) {
			r.closed = true
		}
	}
}

// promisesOfPeers returns the rows of all other nodes, without their entries. All must respond, except for those that
// are permanently gone or have yet to bootstrap. The latter are asked too, since they may have copied a promise from a
// store that was lost afterwards.
func (s *Service) promisesOfPeers() (all []*row, err error) {
	v, slots := s.view.Load(), make([]object.Slot, object.Slots)
	for i := range slots {
		slots[i] = object.Slot(i)
	}
	for _, id := range v.nodes {
		if id == s.Self || mutant.Breaks("closes-below-others") {
			continue
		}
		rows, err := s.fetchRows(id, slots)
		if err != nil && !s.Peers.IsBootstrapping(id) && !slices.Contains(peers.GoneOf(v.table), id) {
			return nil, fmt.Errorf("read the promises of node %s: %w", id, err)
		}
		for _, r := range rows {
			all = append(all, &row{register: register{promised: r.promised}})
		}
	}
	return all, nil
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

// reopenIfStandalone accepts the loss on the last node of a cluster, which serves its keys without asking any register.
// Nodes that join would otherwise copy the closed rows. It looks at the rows once in each view.
func (s *Service) reopenIfStandalone() {
	v := s.view.Load()
	if !s.Store.Alone() || s.reopenedIn.Load() == v {
		return
	}
	if slices.ContainsFunc(s.registers.rows(), func(r row) bool { return r.promised.closed() }) {
		s.Logger.Warn("this node is the last of its cluster: closed serial keys continue with what its store holds")
		_ = s.reopen() // an error stops the node
	}
	s.reopenedIn.Store(v)
}

// reopen durably raises the closed rows past every promise that this node may have reported, because leaders remember
// those. A row's own next epoch is not enough: in a group with rows of a later epoch, promiseOf is higher than any.
func (s *Service) reopen() error {
	err := s.registers.update(func() {
		rows := slices.Collect(s.registers.all)
		open := promiseOf(rows).reopened()
		for _, r := range rows {
			if r.promised.closed() {
				s.registers.set(r, register{open, r.accepted})
			}
		}
	})
	return cmp.Or(err, s.Store.Sync())
}
