package serial

import (
	"bytes"
	"slices"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine/object"
)

// An acceptor that is cut off from only its leader gets no further entry, so reads would wait for its last vote until
// the link heals. It asks another acceptor instead. A change that a later entry omits was dropped, or is in a
// majority of the stores. The register itself stays as it is.

// isStuckAt reports whether a slot's register still has an entry, with unapplied changes.
func (all *registers) isStuckAt(slot object.Slot, e *entry) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	r := all.of[slot]
	return r != nil && r.accepted == e && len(r.unapplied()) > 0
}

// learn consults another acceptor in the background, unless that is under way.
func (s *Service) learn(g *group, from ring.NodeID) {
	if before := g.learning.Swap(true); before {
		return
	}
	s.start(func() {
		defer g.learning.Store(false)
		payload := appendList(nil, g.Slots, appendSlot)
		r := await(func(done func(response)) { s.ask(from, nil, kindCopy, payload, done) })
		if rows, err := decode(r.payload, readRows); r.status == statusOK && err == nil && len(rows) == 1 {
			s.learnFrom(&rows[0])
		}
	})
}

// learnFrom reads the keys of the changes that another acceptor's row omits, and then lets reads pass those changes.
func (s *Service) learnFrom(theirs *row) {
	all := &s.registers
	all.mu.Lock()
	own := all.of[theirs.slots[0]]
	keys := own.settledBy(theirs)
	accepted := noEntry
	if len(keys) > 0 {
		accepted = own.accepted
	}
	all.mu.Unlock()
	if len(keys) == 0 || !s.readFromMajority(keys) {
		return
	}
	all.mu.Lock()
	if own.accepted == accepted {
		own.later, own.byKey = theirs.unapplied(), nil
	}
	s.resumeReadsAndUnlock(own)
}

// settledBy returns the keys with an unapplied change that a later row omits. It accepts nil.
func (r *row) settledBy(later *row) (keys []object.Key) {
	if r == nil || !slices.Equal(r.slots, later.slots) || later.accepted.compare(r.accepted) <= 0 {
		return nil
	}
	for key, encodings := range r.unapplied() {
		if slices.ContainsFunc(encodings, func(e []byte) bool { return !later.unapplied().has(key, e) }) {
			keys = append(keys, key)
		}
	}
	return keys
}

// changeSet has the encodings of some changes.
type changeSet map[object.Key][][]byte

func (set changeSet) has(key object.Key, encoding []byte) bool {
	return slices.ContainsFunc(set[key], func(e []byte) bool { return bytes.Equal(e, encoding) })
}

// readFromMajority merges a majority's versions of some keys into the local store, or reports false. It blocks.
func (s *Service) readFromMajority(keys []object.Key) bool {
	if entered := s.enter(); !entered {
		return false
	}
	defer s.leave()
	reads := readsOf(keys)
	for _, c := range reads {
		c.Quorum.R = 1 // which Refresh raises to a majority
	}
	done := make(chan struct{})
	s.Coordinator.Refresh(reads, func() { close(done) })
	<-done
	return !slices.ContainsFunc(reads, func(c *coordinator.Command) bool { return c.Err != nil })
}
