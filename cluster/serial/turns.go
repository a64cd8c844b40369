package serial

import (
	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// Both Services may write an ordinary key, and so may the coordinator. Their writes take turns at the gate of the
// leader's node, which leads both registers (see takeover.go). Each Service reads from a majority first.

// isOrdinary reports whether a key is under no pattern, and so has other writers than this Service.
func (s *Service) isOrdinary(key object.Key) bool { return s.ordinary || !s.Matches(key) }

// exclusive reports whether a request's keys take only this Service's commands.
func (t *term) exclusive(q *request) bool {
	if t.s.ordinary {
		return false
	}
	for key := range q.allKeys {
		if !t.view.matches(key) {
			return false
		}
	}
	return true
}

// misdirected reports whether a command was sent as an ordered one before a pattern made one of its keys serial. It
// must not run here, because the serial commands on that key do not pass the gate.
func (t *term) misdirected(c *coordinator.Command) bool {
	return t.s.ordinary && len(t.view.patterns) > 0 && t.view.matchesAny(c)
}

// nodeOf returns what stands in for the store in the dots of a key, given that of the leader. An ordinary key becomes
// serial, and exempt from eviction, only by a write under QUORUM SERIAL.
func (s *Service) nodeOf(key object.Key, leader causal.Node, quorumSerial bool) causal.Node {
	if leader == engine.SerialNode && !quorumSerial && s.isOrdinary(key) {
		return engine.SerialTxnNode
	}
	return leader
}

func (s *Service) side() coordinator.Side {
	if s.ordinary || mutant.Breaks("serial-passes-gate") {
		return coordinator.Ordered
	}
	return coordinator.Serial
}

// passGate lets a request wait for the other writers of its slots, and then refreshes its keys.
func (t *term) passGate(p *pending) {
	p.entered = t.s.Gate.TryEnter(t.s.side(), p.slots)
	switch {
	case p.entered:
		t.enterQueue(p)
	case p.op == opTryLock || p.separable():
		t.fail(statusConflict, p)
	default:
		t.awaitGate(p)
	}
}

// awaitGate waits for a request's turn. If that takes too long, it overlaps with leaderless writes, which are merged,
// but never with those of the other Service.
func (t *term) awaitGate(p *pending) {
	held, gate := t.locks[p.slots[0]], t.s.Gate
	again := p.op == opLock && held != nil && held.txn == p.txn
	p.entered = true
	t.await(p)
	gate.Enter(t.s.side(), p.slots, again, t.s.timeout()/2, func(inTime bool) {
		if !inTime && gate.Holds(t.other.s.side(), p.slots) && !mutant.Breaks("gate-times-out") {
			t.refuseLater(p, statusNotDone)
		} else {
			t.resume(p, (*term).enterQueue)
		}
	})
}

// enterQueue queues a request that has entered the gate, after a round of reads unless its origin has saved that. One
// that enters again does not read again: those that need no reads would overtake it each time.
func (t *term) enterQueue(p *pending) {
	if p.unchecked = !p.refreshed && t.countsRead(&p.read); (p.unchecked || p.refreshed) && !t.mayRollBack(p) {
		t.enqueue(p)
	} else {
		t.refresh(p)
	}
}

// mayRollBack reports whether a leaderless write of a request's keys has left the gate without reaching another store.
// No acceptor could apply a change on top of it.
func (t *term) mayRollBack(p *pending) bool {
	for key := range p.allKeys {
		if t.s.Coordinator.MayRollBack(key) {
			return true
		}
	}
	return false
}

func (s *Service) leaveGate(slots []object.Slot) { s.Gate.Leave(s.side(), slots) }

// awaitsOther reports whether the other register has a change for a request's keys that the local store may miss. That
// can last longer than anything holds the gate.
func (t *term) awaitsOther(p *pending) bool {
	other := t.partner
	return other != nil && ((p.entered && hasAny(&other.unresolved, p.slots)) || hasAny(&other.madeSerial, p.slots)) &&
		!mutant.Breaks("ignores-other-intents")
}
