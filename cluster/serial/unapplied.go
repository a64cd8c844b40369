package serial

import (
	"bytes"
	"iter"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// A committed change reaches the stores at different times, and leaderless reads see only stores. But a majority has
// voted for it, so every read quorum has a node that knows of it. This file implements coordinator.Votes, with which
// that node makes the read wait.

// unapplied returns the encodings of the changes that the register has and the local store may not have. The map is
// built when a read first needs it.
func (r *row) unapplied() changeSet {
	e := r.accepted
	if r.byKey != nil || (r.applied && len(r.missing)+len(e.intents) == 0) {
		return r.byKey
	}
	r.byKey = changeSet{}
	add := func(changes []engine.Proposal) {
		for _, change := range changes {
			if r.later == nil || r.later.has(change.Key, change.Encoding) {
				r.byKey[change.Key] = append(r.byKey[change.Key], change.Encoding)
			}
		}
	}
	for _, changes := range [][]engine.Proposal{e.previous, e.changes} {
		if !r.applied {
			add(changes)
		} else if len(r.missing) > 0 {
			add(changesIn(changes, setOf(r.missing).Has))
		}
	}
	for _, i := range e.intents {
		add(i.writes())
	}
	return r.byKey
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

// Version implements coordinator.Votes. A vote in either register changes the sum, and the set bit keeps it from 0.
func (c *Consensus) Version(slot object.Slot) uint32 {
	ordered, serial := c.Ordered.registers.marks[slot].Load(), c.Serial.registers.marks[slot].Load()
	if ordered|serial == 0 {
		return 0
	}
	return (ordered&^markUnapplied + serial&^markUnapplied) | 1
}

// Unapplied implements coordinator.Votes.
func (c *Consensus) Unapplied(slot object.Slot, key object.Key) bool {
	return c.Ordered.hasUnapplied(slot, key) ||
		(c.Serial.hasUnapplied(slot, key) && c.Serial.isOrdinary(key) && !mutant.Breaks("reads-before-serial-votes"))
}

func (s *Service) hasUnapplied(slot object.Slot, key object.Key) bool {
	all, mark := &s.registers, &s.registers.marks[slot]
	if mark.Load()&markUnapplied == 0 {
		return false
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	if r := all.of[slot]; r.mark == mark.Load() && len(r.unapplied()) > 0 {
		return r.unapplied()[key] != nil
	}
	mark.And(^uint32(markUnapplied))
	return false
}

// awaitedChange is an unapplied change that reads have met.
type awaitedChange struct {
	slot     object.Slot
	encoding []byte
	reads    []*waitingRead
	// waited is counted in ticks, so that a pause of the process does not use it up.
	waited time.Duration
}

func (c *awaitedChange) is(encoding []byte) bool { return bytes.Equal(c.encoding, encoding) }

// waitingRead waits for changes in the registers of both Services.
type waitingRead struct {
	left atomic.Int32 // changes, and one while more may be added
	done func(overdue coordinator.KeySet)

	mu      sync.Mutex // guards overdue
	overdue coordinator.KeySet
}

func newWaitingRead(done func(overdue coordinator.KeySet)) *waitingRead {
	r := &waitingRead{done: done, overdue: coordinator.KeySet{}}
	r.left.Store(1)
	return r
}

// start is called when all changes have been added.
func (r *waitingRead) start() {
	if left := r.left.Add(-1); left == 0 {
		r.done(r.overdue)
	}
}

func (r *waitingRead) noteOverdue(key object.Key) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.overdue[key] = true
}

// isOverdue reports whether reads have stopped waiting for a change, such as an intent whose home slot has no majority.
func (s *Service) isOverdue(c *awaitedChange) bool { return c.waited >= s.timeout()/2 || s.stopping() }

// AwaitApplied implements coordinator.Votes.
func (c *Consensus) AwaitApplied(keys iter.Seq[object.Key], done func(overdue coordinator.KeySet)) {
	read := newWaitingRead(done)
	for _, s := range c.both() {
		all := &s.registers
		all.mu.Lock()
		for key := range keys {
			if slot := key.Slot(); all.marks[slot].Load()&markUnapplied != 0 && s.isOrdinary(key) {
				s.awaitKey(slot, key, read)
			}
		}
		all.mu.Unlock()
	}
	read.start()
}

// awaitKey needs registers.mu.
func (s *Service) awaitKey(slot object.Slot, key object.Key, read *waitingRead) {
	for _, encoding := range s.registers.of[slot].unapplied()[key] {
		s.addWaitingRead(key, encoding, read)
	}
}

func (s *Service) addWaitingRead(key object.Key, encoding []byte, read *waitingRead) {
	all := &s.registers
	list := all.awaited[key]
	i := slices.IndexFunc(list, func(c *awaitedChange) bool { return c.is(encoding) })
	if i < 0 {
		i, list = len(list), append(list, &awaitedChange{slot: key.Slot(), encoding: encoding})
		if all.awaited == nil {
			all.awaited = map[object.Key][]*awaitedChange{}
		}
		all.awaited[key] = list
	}
	if c := list[i]; s.isOverdue(c) {
		read.noteOverdue(key)
	} else {
		c.reads = append(c.reads, read)
		read.left.Add(1)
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
		r.applied, r.missing, r.byKey = true, missing, nil
	}
	s.resumeReadsAndUnlock(r)
}

// resumeReadsAndUnlock continues the reads that need not wait any longer for a row, or for any row if that is nil.
func (s *Service) resumeReadsAndUnlock(only *row) {
	all := &s.registers
	var resumed []*waitingRead
	for key, list := range all.awaited {
		r := all.of[list[0].slot]
		if only != nil && r != only {
			continue
		}
		all.awaited[key] = slices.DeleteFunc(list, func(c *awaitedChange) bool {
			held := r.unapplied().has(key, c.encoding)
			if !held || s.isOverdue(c) {
				resumed = c.release(resumed, key, held)
			}
			return !held || (s.stopping() && len(c.reads) == 0)
		})
		if len(all.awaited[key]) == 0 {
			delete(all.awaited, key)
		}
	}
	if len(all.awaited) == 0 {
		all.awaited = nil // a map that was large stays slow to iterate
	}
	all.mu.Unlock()
	for _, read := range resumed {
		read.done(read.overdue)
	}
}

// release ends the waits for a change, and appends the reads that wait for no other.
func (c *awaitedChange) release(resumed []*waitingRead, key object.Key, overdue bool) []*waitingRead {
	for _, read := range c.reads {
		if overdue {
			read.noteOverdue(key)
		}
		if left := read.left.Add(-1); left == 0 {
			resumed = append(resumed, read)
		}
	}
	c.reads = nil
	return resumed
}

// readWatcher asks for a new entry when reads wait for a group that makes no progress. That replaces a failed leader.
type readWatcher struct{ s *Service }

func (w readWatcher) check() bool {
	s, all := w.s, &w.s.registers
	var stalled []object.Slot
	all.mu.Lock()
	for _, list := range all.awaited {
		for _, c := range list {
			if c.waited > 0 && len(c.reads) > 0 && time.Since(all.of[c.slot].written) >= s.tick() {
				stalled = append(stalled, c.slot)
			}
			c.waited += s.tick()
		}
	}
	watched := len(all.awaited) > 0
	all.watched = watched
	s.resumeReadsAndUnlock(nil)
	for i := 0; i < len(stalled) && !s.stopping(); i++ {
		s.requestEntry(s.view.Load().groupOf(stalled[i]))
	}
	return watched
}
