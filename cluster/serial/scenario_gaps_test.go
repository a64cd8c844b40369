package serial

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

var setPadded, patchPadded, getPadded = step{swap, padded, "x"}, step{swap, padded, "1"}, step{get, padded, ""}

// writeLeaderless writes the padded key at the first of some nodes, and copies it to the others.
func (s script) writeLeaderless(value string, nodes ...int) {
	first := s.nodes[nodes[0]]
	first.do(padded, func(access *engine.Access) { step{swap, padded, value}.run(access) })
	for _, n := range nodes[1:] {
		s.nodes[n].mergeFrom(first.machine, padded)
	}
}

// wantValues checks the siblings of the padded key in the primaries' stores.
func (s script) wantValues(want ...string) {
	s.t.Helper()
	time.Sleep(settings.Timeout / 4) // fake time
	for _, n := range s.nodes[:3] {
		o, _ := n.store.Whole(padded)
		var got []string
		for _, v := range o.Cell(object.ValueCell).Versions {
			got = append(got, strings.TrimSpace(string(v.Value())))
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			s.t.Errorf("node %d has %q, want %q", n.index, got, want)
		}
	}
}

// proposePatch returns the request that commits a patch at node 0.
func (s script) proposePatch() request {
	q := s.lock(0)
	proposed, _ := s.nodes[0].store.Propose(funcOf(func(access *engine.Access) { patchPadded.run(access) }))
	q.changes, q.others = proposed.Changes, nil
	if d := deltaOf(q.changes[0]); d == nil || d.Patch == nil {
		s.t.Fatal("the change is no patch")
	}
	return q
}

func baseAtFailedLeader(s script) {
	s.wantReply(0, setPadded, "")
	s.writeLeaderless("y", 0)
	s.noFetches.Store(true)
	q := s.command(3, step{swap, padded, "z"})
	s.want(0, q, statusUnderReplicated)
	s.isolate(0)
	s.noFetches.Store(false)
	q.retry = true
	s.want(1, q, statusOK)
	if err := q.commands[0].Err; !errors.Is(err, coordinator.ErrIndeterminate) {
		s.t.Errorf("the retry of a write that one store has ends with %v", err)
	}
	s.wantReply(1, step{swap, padded, "w"}, "x")

	for _, i := range []int{0, 2, 1} {
		s.nodes[i].mergeFrom(s.nodes[(i+1)%3].machine, padded)
	}
	s.wantValues("w", "z")
}

// The second delta is committed before the acceptors report that they cannot apply the first.
func twoLostDeltas(s script) {
	settle := request{op: opSettle, slots: slotA}
	s.wantReply(0, setPadded, "")
	s.want(0, settle, statusOK)
	s.want(0, settle, statusOK)
	s.writeLeaderless("y", 0)
	s.noFetches.Store(true)
	s.wantReply(0, step{swap, padded, "a"}, "y")
	s.wantReply(0, step{swap, padded, "b"}, "a")
	s.want(0, settle, statusOK)

	s.nodes[0].erase()
	s.nodes[0].mergeFrom(s.nodes[1].machine, padded)
	s.want(1, settle, statusOK)
	s.noFetches.Store(false)
	time.Sleep(4 * settings.Timeout) // fake time
	s.wantReply(1, step{swap, padded, "w"}, "x")
}

// An intent becomes a delta that only its leader can apply, and that would be abandoned if it failed.
func intentAtOneStore(s script) {
	s.wantOrdered(0, setPadded, "")
	s.writeLeaderless("y", 0)
	s.noFetches.Store(true)
	txn := s.begin(0, setB, step{swap, padded, "z"}) // the slot of keyB is lower, and so the home
	if <-txn.ended; !errors.Is(txn.Err, coordinator.ErrNoQuorum) {
		s.t.Errorf("the transaction ends with %v", txn.Err)
	}
}

func patchOfReplacedString(s script) {
	s.wantReply(0, setPadded, "")
	q := s.proposePatch()
	s.writeLeaderless("y", 0, 1, 2)
	s.want(0, q, statusUnderReplicated)
	s.wantReply(0, getPadded, "y")
	q.retry = true
	s.want(0, q, statusUnderReplicated)
	s.wantReply(0, patchPadded, "y")
	s.wantValues("1")
}

func patchAtOneStore(s script) {
	s.wantReply(0, setPadded, "")
	q := s.proposePatch()
	s.writeLeaderless("y", 0, 1)
	s.want(0, q, statusOK)
	s.nodes[2].mergeFrom(s.nodes[0].machine, padded)
	s.wantValues("1", "y")
}

func patchOfSibling(s script) {
	s.wantReply(0, setPadded, "")
	q := s.proposePatch()
	s.writeLeaderless("y", 3, 0, 1, 2) // node 3 is no replica, and has seen nothing
	s.want(0, q, statusOK)
	s.wantValues("1", "y")
}

func patchAfterReaping(s script) {
	s.wantReply(0, setPadded, "")
	s.wantReply(0, step{swap, padded, ""}, "x")
	q := s.proposePatch()
	for _, n := range s.nodes {
		n.do(padded, func(access *engine.Access) { access.Reap(padded) })
	}
	s.want(0, q, statusOK)
	s.wantValues("1")
}
