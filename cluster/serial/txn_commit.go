package serial

import (
	"cmp"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// The origin's side of two-phase locking and two-phase commit.

// maxParallel bounds the goroutines of inParallel.
const maxParallel = 64

// inParallel calls f with each index in [from, to), and returns the error of the lowest that failed. After an error it
// starts no more calls.
func inParallel(from, to int, f func(i int) error) error {
	errs := make([]error, to-from)
	var taken atomic.Int64
	work := func() {
		for i := int(taken.Add(1)) - 1; i < len(errs); i = int(taken.Add(1)) - 1 {
			errs[i] = f(from + i)
			if errs[i] != nil {
				taken.Store(int64(len(errs)))
			}
		}
	}
	var workers sync.WaitGroup
	for range min(len(errs), maxParallel) - 1 {
		workers.Go(work)
	}
	work()
	workers.Wait()
	return cmp.Or(errs...)
}

// errLocked means that another transaction holds a slot.
var errLocked = errors.New("the slot is locked")

// lock locks all slots and reads their keys. It tries all at once. To avoid deadlock, it waits for a slot only while it
// holds no higher one.
func (a *attempt) lock() error {
	for {
		err := inParallel(0, len(a.parts), func(i int) error {
			if len(a.parts) == 1 {
				return a.lockPart(i, opLock)
			}
			return a.lockPart(i, opTryLock)
		})
		if !errors.Is(err, errLocked) {
			return err
		}
		first := slices.IndexFunc(a.parts, func(p part) bool { return !p.read })
		a.unlockFrom(first + 1)
		if err := a.lockPart(first, opLock); err != nil {
			return err
		}
	}
}

func (a *attempt) lockPart(i int, how op) error {
	p := &a.parts[i]
	if p.read {
		return nil
	}
	r, leader, err := a.s.send(request{op: how, slot: a.slots[i], id: a.id, keys: p.keys})
	switch {
	case err != nil:
		return err
	case r.status == statusConflict:
		return errLocked
	case r.status == statusTooLarge:
		return engine.ErrTooLarge
	}
	g, err := decode(r.payload, readGrant)
	if err != nil || len(g.versions) != len(p.keys) {
		return coordinator.ErrMalformed
	}
	p.token, p.overlay = g.token, nil
	for k, v := range g.versions {
		if len(v.whole) > 0 {
			p.overlay = append(p.overlay, engine.Proposal{Key: p.keys[k], Encoding: v.whole})
		} else if err := a.s.catchUp(leader, p.keys[k], v.context); err != nil {
			return errConflict
		}
	}
	p.read = true
	return nil
}

// unlockFrom releases the locks of the parts from an index on. Leaders revoke those that it does not reach.
func (a *attempt) unlockFrom(first int) {
	_ = inParallel(first, len(a.parts), func(i int) error {
		p := &a.parts[i]
		if p.token != (lockToken{}) {
			_ = a.s.step(request{op: opUnlock, slot: a.slots[i], id: a.id, token: p.token})
		}
		p.token, p.read = lockToken{}, false
		return nil
	})
}

// commit commits the changes. The first slot with changes is the home: all others prepare, and then it decides.
func (a *attempt) commit() error {
	home := max(0, slices.IndexFunc(a.parts, func(p part) bool { return len(p.changes) > 0 }))
	var intents []object.Slot
	for i := home + 1; i < len(a.parts); i++ {
		if len(a.parts[i].changes) > 0 {
			intents = append(intents, a.slots[i])
		}
	}
	step := func(i int, o op, slots ...object.Slot) error {
		p := &a.parts[i]
		return a.s.step(request{op: o, slot: a.slots[i], id: a.id, token: p.token, changes: p.changes, slots: slots})
	}
	err := inParallel(0, len(a.parts), func(i int) error {
		if i == home || (len(a.parts[i].changes) == 0 && mutant.Breaks("reads-not-validated")) {
			return nil
		}
		return step(i, opPrepare, a.slots[home])
	})
	if err == nil {
		err = step(home, opCommit, intents...)
	}
	switch {
	case err == nil && len(intents) > 0:
		a.s.applyIntents(a.slots[home], decision{a.id, intents})
	case err != nil && !errors.Is(err, coordinator.ErrNoQuorum): // in doubt, the leaders ask the home slot
		_ = a.s.stepAll(opAbort, a.id, a.slots)
	}
	return err
}

// applyIntents completes a committed transaction. If that fails, recovery repeats it.
func (s *Service) applyIntents(home object.Slot, d decision) {
	if err := s.stepAll(opApply, d.txn, d.slots); err == nil {
		s.deliver(request{op: opForget, slot: home, id: d.txn}, func(*delivery) {})
	}
}

// step sends a request whose response has no payload.
func (s *Service) step(q request) error {
	r, _, err := s.send(q)
	if err == nil && r.status != statusOK {
		return errConflict
	}
	return err
}

func (s *Service) stepAll(o op, txn requestID, slots []object.Slot) error {
	return inParallel(0, len(slots), func(i int) error { return s.step(request{op: o, slot: slots[i], id: txn}) })
}
