package serial

import (
	"strconv"
	"testing"
	"testing/synctest"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// TestMixedScenarios has both Services write the same key.
func TestMixedScenarios(t *testing.T) {
	for name, run := range map[string]func(script){
		"a write never passes the other Service's lock":  longLockOfOther,
		"ordered writes alone need no serial register":   noSerialRegister,
		"a takeover for ordered writes ends serial ones": takeoverOfBoth,
		"a closed slot keeps its ordered writes":         closedToSerialOnly,
		"an ordered intent blocks a key that is serial":  intentOutlastsPattern,
		"a write that may be lost is not acknowledged":   intentAtOneStore,
		"a serial intent blocks during its vote":         func(s script) { revokedDuringVote(s, 0) },
		"an ordered intent blocks during its vote":       func(s script) { revokedDuringVote(s, 1) },
	} {
		runScenario(t, name, three, mixed, run)
	}
}

var getB, setB = step{get, keyB, ""}, step{swap, keyB, "x"}

// tryOrdered is try for a command of the other Service. It returns the reply too.
func (s script) tryOrdered(leader int, c step) (status, string) {
	q := s.command(leader, c)
	r := tryAt(s.service(leader).Ordered, q)
	return r.status, string(q.commands[0].Reply)
}

func (s script) wantOrdered(leader int, c step, want string) {
	s.t.Helper()
	if status, got := s.tryOrdered(leader, c); status != statusOK || got != want {
		s.t.Fatalf("%v at node %d: %q, status %d; want %q", c, leader, got, status, want)
	}
}

func longLockOfOther(s script) {
	q := request{op: opLock, slots: []object.Slot{keyB.Slot()}, txn: s.id(0), keys: []object.Key{keyB}}
	s.service(0).running.Store(q.txn, true)
	s.want(0, q, statusOK)
	if status, _ := s.tryOrdered(0, setB); status != statusNotDone {
		s.t.Fatalf("a write of a locked key ends with status %d", status)
	}
	s.service(0).running.Delete(q.txn)
	s.wantOrdered(0, setB, "")
}

func noSerialRegister(s script) {
	s.wantOrdered(0, setB, "")
	s.wantOrdered(1, getB, "x")
	for i := range 3 {
		if rows := s.service(i).registers.rows(); len(rows) > 0 {
			s.t.Errorf("node %d has voted in %d serial registers", i, len(rows))
		}
	}
}

// takeoverOfBoth has node 2 miss the group's first serial request.
func takeoverOfBoth(s script) {
	s.isolate(2)
	s.wantReply(0, setB, "")
	s.isolate(0)
	s.tryOrdered(2, getB) // which tells it the ballots
	s.wantOrdered(2, step{swap, keyB, "y"}, "x")
	if r, _ := s.service(1).registers.get(keyB.Slot()); r.accepted.ballot.store != s.nodes[2].storeID {
		s.t.Error("node 0 still leads the serial register")
	}
}

func closedToSerialOnly(s script) {
	s.wantReply(0, setB, "")
	for _, node := range []int{1, 2} {
		if err := s.service(node).CloseSlots([]object.Slot{keyB.Slot()}); err != nil {
			s.t.Fatal(err)
		}
	}
	s.wantOrdered(1, step{swap, keyB, "y"}, "x")
	s.want(1, s.command(1, getB), statusClosed)
	s.wantOrdered(1, getB, "y")
	if got := s.service(1).Ordered.Counters().Takeovers; got != 1 {
		s.t.Errorf("%d takeovers: a refused serial command has ended the term", got)
	}
	if err := s.service(1).AcceptLoss(); err != nil {
		s.t.Fatal(err)
	}
	s.wantReply(1, getB, "y")
}

// intentOutlastsPattern adds a pattern for keyB while an ordered transaction has an intent on it.
func intentOutlastsPattern(s script) {
	ordered := s.service(0).Ordered
	want := func(q request) response {
		r := tryAt(ordered, q)
		if r.status != statusOK {
			s.t.Fatalf("op %d: status %d", q.op, r.status)
		}
		return r
	}
	q := request{op: opLock, slots: []object.Slot{keyB.Slot()}, txn: s.id(0), keys: []object.Key{keyB}}
	ordered.running.Store(q.txn, true)
	g, _ := decode(want(q).payload, readGrant)
	proposed, _ := s.nodes[0].store.Propose(funcOf(func(access *engine.Access) { setB.run(access) }))
	q.keys, q.changes, q.token, q.home = nil, proposed.Changes, g.token, keyA.Slot()
	want(q.as(opPrepare))

	s.locked(func() {
		s.patterns = []string{keyB.Name}
		s.addView(three)
		for _, n := range s.nodes {
			s.learn(n, len(s.views)-1)
		}
	})
	s.want(0, s.command(0, getB), statusNotDone)
	want(request{op: opApply, slots: q.slots, txn: q.txn})
	s.wantReply(0, getB, "x")
}

// revokedDuringVote revokes the lock of one Service's transaction while its intent is being voted on, as a wrong
// suspicion of its origin does. That opens the gate to a waiting write of the other Service. Which of the two is faster
// depends on random delays, so it is repeated.
func revokedDuringVote(s script, service int) {
	both := s.service(0).both()
	own, other := both[service], both[1-service]
	s.wantReply(0, getB, "") // which begins both terms
	for i := range 20 {
		q := request{op: opLock, slots: []object.Slot{keyB.Slot()}, txn: s.id(0), keys: []object.Key{keyB}}
		own.running.Store(q.txn, true)
		g, _ := decode(tryAt(own, q).payload, readGrant)
		write := step{swap, keyB, strconv.Itoa(i)}
		proposed, _ := s.nodes[0].store.Propose(funcOf(func(access *engine.Access) { write.run(access) }))
		q.op, q.keys, q.changes, q.token, q.home = opPrepare, nil, proposed.Changes, g.token, keyA.Slot()

		rival, ran, prepared := s.command(0, setB), make(chan response, 1), make(chan response, 1)
		other.attempt(other.Self, &rival, func(r response) { ran <- r })
		own.attempt(own.Self, &q, func(r response) { prepared <- r })
		synctest.Wait()
		l := own.view.Load().groupOf(keyB.Slot()).leader
		l.post(func() { l.term.revoke(q.txn, q.slots) })

		got := [...]status{
			(<-prepared).status, tryAt(own, request{op: opApply, slots: q.slots, txn: q.txn}).status, (<-ran).status,
		}
		if old := string(rival.commands[0].Reply); got != [3]status{} || old != write.value {
			s.t.Fatalf("the write has replaced %q, want %q; statuses %v", old, write.value, got)
		}
	}
}
