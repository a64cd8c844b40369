package serial

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// A register keeps changes until two more entries have followed. When clients supply none, or the leader or an origin
// has failed, the acceptors ask for them.
const (
	// leaderDelay is how long a slot's latest leader lets a register rest, and acceptorDelay how long the others do.
	leaderDelay   = 100 * time.Millisecond
	acceptorDelay = 500 * time.Millisecond
)

// Run makes the registers of unused slots idle, until ctx is canceled.
func (s *Service) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.registers.wake:
		}
		for s.registers.countBusy() > 0 && ctx.Err() == nil {
			s.Peers.Sleep(leaderDelay)
			due := s.resting()
			_ = inParallel(0, len(due), func(i int) error {
				s.settle(due[i])
				return ctx.Err()
			})
		}
	}
}

// resting returns the busy registers that have not changed for a while. It empties those of slots that have moved to
// other nodes.
func (s *Service) resting() (due []row) {
	s.registers.mu.Lock()
	defer s.registers.mu.Unlock()
	v := s.view.Load()
	for slot, a := range s.registers.busy {
		delay := acceptorDelay
		if a.promised.store == s.Store.Node() {
			delay = leaderDelay
		}
		switch {
		case time.Since(a.written) < delay:
		case slices.Contains(v.acceptors(slot), s.Self):
			due = append(due, row{slot, a.register})
		case !v.table.Changing():
			s.registers.set(row{slot, register{a.promised, noEntry}}, time.Now())
			s.start(func() { _ = s.registers.persist(slot) }) // an error stops the node
		}
	}
	return due
}

// settle takes a register one step towards idle. Failures are retried in the next pass.
func (s *Service) settle(r row) {
	if err := s.step(request{op: opSettle, slot: r.slot}); err != nil {
		return
	}
	e := s.registers.get(r.slot).accepted
	if e.intent != nil {
		s.recoverIntent(r.slot, e.intent)
	}
	for _, d := range e.decisions {
		// This acceptor's entry need not be committed, so the leader must confirm the decision.
		if running := s.isRunning(d.txn); !running && s.outcome(r.slot, d.txn) == nil {
			s.applyIntents(r.slot, d)
		}
	}
}

// recoverIntent resolves an intent whose origin has failed, as its home slot decides.
func (s *Service) recoverIntent(slot object.Slot, i *intent) {
	if running := s.isRunning(i.txn); running {
		return
	}
	switch err := s.outcome(i.home, i.txn); {
	case errors.Is(err, errConflict) || mutant.Breaks("aborts-without-asking"):
		_ = s.step(request{op: opAbort, slot: slot, id: i.txn})
	case err == nil:
		_ = s.step(request{op: opApply, slot: slot, id: i.txn})
	}
}

// outcome returns nil if a transaction has committed, and errConflict if it never will or has no intents left.
func (s *Service) outcome(home object.Slot, txn requestID) error {
	return s.step(request{op: opOutcome, slot: home, id: txn})
}

// isRunning asks a transaction's origin whether it still runs it. An origin that does not answer does not.
func (s *Service) isRunning(txn requestID) bool {
	origin := s.view.Load().nodes[txn.store]
	if origin == s.Self {
		_, running := s.running.Load(txn)
		return running
	}
	if !s.responsive(origin) {
		return false
	}
	return await(func(done func(response)) { s.ask(origin, kindRunning, appendID(nil, txn), done) }).status == statusOK
}

func (s *Service) serveRunning(payload []byte, respond func(response)) error {
	txn, err := decode(payload, readID)
	if err == nil {
		_, running := s.running.Load(txn)
		respond(response{status: okIf(running)})
	}
	return err
}

// Holds reports whether a register has a change of a key that may yet be applied. Its tombstone must then stay.
func (s *Service) Holds(key object.Key) bool {
	return s.registers.get(key.Slot()).accepted.names(key)
}
