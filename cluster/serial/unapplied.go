package serial

import (
	"bytes"
	"iter"
	"slices"
	"time"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// A committed change reaches the stores at different times, and leaderless reads see only stores. But a majority has
// voted for it, so every read quorum has a node that knows of it. This file implements coordinator.Votes, with which
// that node makes the read wait.

// unappliedIn yields the changes of a slot that the register has and the local store may not have.
func (r *row) unappliedIn(slot object.Slot, yield func(*engine.Proposal) bool) {
	each := func(changes []engine.Proposal) bool {
		for i := range changes {
			if changes[i].Slot == slot && !yield(&changes[i]) {
				return false
			}
		}
		return true
	}
	e := r.accepted
	more := (r.applied && !slices.Contains(r.missing, slot)) || (each(e.previous) && each(e.changes))
	for i := 0; more && i < len(e.intents); i++ {
		more = each(e.intents[i].changes)
	}
}

// holds reports whether a change is still unapplied.
func (r *row) holds(change *engine.Proposal) (found bool) {
	r.unappliedIn(change.Slot, func(p *engine.Proposal) bool {
		found = isSameChange(p, change)
		return !found
	})
	return found
}

func isSameChange(a, b *engine.Proposal) bool {
	return a.Key == b.Key && bytes.Equal(a.Encoding, b.Encoding)
}

// markUnapplied is the lowest bit of a slot's mark. It is cleared by the first read that finds nothing unapplied. The
// other bits identify the latest entry with a change of the slot.
const markUnapplied = 1

// mark marks the slots that a row's entry changes. mu must be held.
func (all *registers) mark(r *row) {
	all.lastMark = max(all.lastMark+2, 2) | markUnapplied // it wraps around, but no version is 0
	r.mark = all.lastMark
	each := func(changes []engine.Proposal) {
		for i := range changes {
			all.marks[changes[i].Slot].Store(r.mark)
		}
	}
	each(r.accepted.previous)
	each(r.accepted.changes)
	for _, i := range r.accepted.intents {
		each(i.changes)
	}
}

// Version implements coordinator.Votes.
func (s *Service) Version(slot object.Slot) uint32 {
	return s.registers.marks[slot].Load() &^ markUnapplied
}

// Unapplied implements coordinator.Votes.
func (s *Service) Unapplied(slot object.Slot, key object.Key) (found bool) {
	all, mark := &s.registers, &s.registers.marks[slot]
	if mark.Load()&markUnapplied == 0 {
		return false
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	inSlot := false
	if r := all.of[slot]; r.mark == mark.Load() {
		r.unappliedIn(slot, func(p *engine.Proposal) bool {
			inSlot, found = true, p.Key == key
			return !found
		})
	}
	if !inSlot {
		mark.And(^uint32(markUnapplied))
	}
	return found
}

// awaitedChange is an unapplied change that reads have met.
type awaitedChange struct {
	engine.Proposal
	reads []*waitingRead
	// waited is counted in ticks, so that a pause of the process does not use it up.
	waited time.Duration
}

type waitingRead struct {
	left    int // changes
	overdue []object.Key
	done    func(overdue []object.Key)
}

// isOverdue reports whether reads have stopped waiting for a change, such as an intent whose home slot has no majority.
func (s *Service) isOverdue(c *awaitedChange) bool { return c.waited >= s.timeout()/2 || s.stopping() }

// AwaitApplied implements coordinator.Votes.
func (s *Service) AwaitApplied(keys iter.Seq[object.Key], done func(overdue []object.Key)) {
	all, read := &s.registers, &waitingRead{done: done}
	all.mu.Lock()
	for key := range keys {
		if slot := key.Slot(); all.marks[slot].Load()&markUnapplied != 0 {
			all.of[slot].unappliedIn(slot, func(p *engine.Proposal) bool {
				if p.Key == key {
					s.addWaitingRead(p, read)
				}
				return true
			})
		}
	}
	waits := read.left > 0
	all.mu.Unlock()
	if !waits {
		done(read.overdue)
	}
}

// addWaitingRead needs registers.mu.
func (s *Service) addWaitingRead(change *engine.Proposal, read *waitingRead) {
	all := &s.registers
	i := slices.IndexFunc(all.awaited, func(c *awaitedChange) bool { return isSameChange(&c.Proposal, change) })
	if i < 0 {
		i, all.awaited = len(all.awaited), append(all.awaited, &awaitedChange{Proposal: *change})
	}
	if c := all.awaited[i]; s.isOverdue(c) {
		read.overdue = append(read.overdue, c.Key)
	} else {
		c.reads = append(c.reads, read)
		read.left++
	}
	if !all.watched {
		all.watched = true
		s.watchdog.watch(readWatcher{s})
	}
}

// noteApplied records that the store has the changes of a group's entry, except those of some slots.
func (s *Service) noteApplied(anySlot object.Slot, e *entry, missing []object.Slot) {
	s.registers.mu.Lock()
	r := s.registers.of[anySlot]
	if r != nil && r.accepted == e {
		r.applied, r.missing = true, missing
	}
	s.resumeReadsAndUnlock(r)
}

// resumeReadsAndUnlock continues the reads that need not wait any longer for a row, or for any row if that is nil.
func (s *Service) resumeReadsAndUnlock(only *row) {
	all := &s.registers
	var resumed []*waitingRead
	all.awaited = slices.DeleteFunc(all.awaited, func(c *awaitedChange) bool {
		r := all.of[c.Slot]
		if only != nil && r != only {
			return false
		}
		held := r.holds(&c.Proposal)
		if held && !s.isOverdue(c) {
			return false
		}
		for _, read := range c.reads {
			if held {
				read.overdue = append(read.overdue, c.Key)
			}
			read.left--
			if read.left == 0 {
				resumed = append(resumed, read)
			}
		}
		c.reads = nil
		return !held || s.stopping()
	})
	all.mu.Unlock()
	for _, read := range resumed {
		read.done(read.overdue)
	}
}

// readWatcher asks for a new entry when reads wait for a group that makes no progress. That replaces a failed leader.
type readWatcher struct{ s *Service }

func (w readWatcher) check() bool {
	s, all := w.s, &w.s.registers
	var stalled []object.Slot
	all.mu.Lock()
	for _, c := range all.awaited {
		if c.waited > 0 && len(c.reads) > 0 && time.Since(all.of[c.Slot].written) >= s.tick() {
			stalled = append(stalled, c.Slot)
		}
		c.waited += s.tick()
	}
	watched := len(all.awaited) > 0
	all.watched = watched
	s.resumeReadsAndUnlock(nil)
	for i := 0; i < len(stalled) && !s.stopping(); i++ {
		s.requestEntry(s.view.Load().groupOf(stalled[i]))
	}
	return watched
}
