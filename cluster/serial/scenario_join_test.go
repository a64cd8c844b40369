package serial

import (
	"slices"
	"strings"
	"time"

	"github.com/kindredkv/kindred/cluster/transaction"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// startedTxn is a transaction of a scenario.
type startedTxn struct {
	transaction.Txn
	replies []string
	ended   chan struct{}
}

// begin starts a transaction, and lets it get as far as it can.
func (s script) begin(node int, steps ...step) *startedTxn {
	txn := &startedTxn{ended: make(chan struct{})}
	for _, one := range steps {
		txn.Keys = append(txn.Keys, one.key)
	}
	txn.Func = funcOf(func(access *engine.Access) {
		txn.replies = nil
		for _, one := range steps {
			access.NextCommand()
			txn.replies = append(txn.replies, one.run(access))
		}
	})
	s.service(node).RunTxn(&txn.Txn, func() { close(txn.ended) })
	time.Sleep(settings.HedgeDelay) // fake time
	return txn
}

func (s script) wantReplies(txn *startedTxn, want ...string) {
	s.t.Helper()
	if <-txn.ended; txn.Err != nil || !slices.Equal(txn.replies, want) {
		s.t.Errorf("%v: %q, %v; want %q", txn.Keys, txn.replies, txn.Err, want)
	}
}

// hold locks a key of keyA's group for a transaction that keeps running, and returns the request that unlocks it.
func (s script) hold(key object.Key) request {
	q := request{op: opLock, slots: []object.Slot{key.Slot()}, txn: s.id(leaderOfA), keys: []object.Key{key}}
	s.service(leaderOfA).running.Store(q.txn, true)
	g, _ := decode(s.want(leaderOfA, q, statusOK).payload, readGrant)
	q.op, q.token = opUnlock, g.token
	return q
}

// lateJoin has a leaderless write that bypasses the leader, after its read for the first transaction.
func lateJoin(s script) {
	unlock := s.hold(keyA)
	first := s.begin(3, getA)
	one, other := s.nodes[(leaderOfA+1)%3], s.nodes[(leaderOfA+2)%3]
	one.do(keyA, func(access *engine.Access) { step{swap, keyA, "leaderless"}.run(access) })
	other.mergeFrom(one.machine, keyA)
	second := s.begin(3, step{swap, keyA, "second"})
	third := s.begin(3, step{swap, keyA, "third"}, step{swap, keyB, "third"})

	s.want(leaderOfA, unlock, statusOK)
	s.wantReplies(first, "leaderless") // on its own it would use the earlier read
	s.wantReplies(second, "leaderless")
	s.wantReplies(third, "second", "")
	s.wantReplies(s.begin(4, getA, step{get, keyB, ""}), "third", "third")
}

// The transactions wait for the same slot, and their changes exceed the limit only together.
func largeTogether(s script) {
	large := strings.Repeat("x", maxOrdinaryChanges*2/3)
	unlock := s.hold(keyA)
	all := []*startedTxn{
		s.begin(3, getA, step{get, keyB, ""}),
		s.begin(3, getA, step{swap, keyB, large}),
		s.begin(3, getA, step{swap, neighbour, large}),
	}
	s.want(leaderOfA, unlock, statusOK)
	for _, txn := range all {
		if <-txn.ended; txn.Err != nil {
			s.t.Errorf("the transaction on %v ends with %v", txn.Keys, txn.Err)
		}
	}
}

// lateJoinOutOfOrder has two attempts that each lock one slot of a group, and are then joined by a job on the other.
func lateJoinOutOfOrder(s script) {
	getN := step{get, neighbour, ""}
	unlocks := []request{s.hold(keyA), s.hold(neighbour)}
	s.begin(3, getA)
	s.begin(4, getN)
	one, other := s.begin(3, getA, getN), s.begin(4, getN, getA)

	began := time.Now()
	for _, q := range unlocks {
		s.service(leaderOfA).notify(q)
	}
	s.wantReplies(one, "", "")
	s.wantReplies(other, "", "")
	if took := time.Since(began); took > settings.Timeout/4 {
		s.t.Errorf("they have waited for each other for %v of fake time", took)
	}
}
