package serial

import (
	"cmp"
	"errors"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transaction"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// TestScenarios has the interleavings that random schedules seldom reach. The nodes 0 to 2 are the primaries.
func TestScenarios(t *testing.T) {
	for name, run := range map[string]func(script){
		"a read ends a minority's proposal":                readEndsProposal,
		"a deposed leader answers no read":                 deposedLeaderIsSilent,
		"a promise survives a crash":                       promiseSurvivesCrash,
		"a promise survives a lost store":                  promiseSurvivesLoss,
		"a ring change keeps what only registers have":     regroupedEntry,
		"a retry without changes is final":                 idleRetryIsFinal,
		"an aborted transaction cannot go on":              abortIsFinal,
		"a deposed home slot reports no outcome":           deposedHomeIsSilent,
		"a slot that is only read is validated":            readsAreValidated,
		"expiry can be suspended":                          expirySuspended,
		"a lost store ends the rounds under way":           lostStoreEndsRounds,
		"a batch may have many slots":                      longBatch,
		"a late attempt below the floor has no effect":     lateAttempt,
		"a retry finds the results of regrouped slots":     regroupedRetry,
		"a change stays until a majority has applied it":   gapKeepsChange,
		"two lost deltas of a key are both abandoned":      twoLostDeltas,
		"a ring change does not tear a transaction":        regroupedTxn,
		"a write above the limit is refused alone":         oversizedWrite,
		"a blocked slot delays no other":                   blockedSlot,
		"clients share a request, but not a wait":          sharedRequest,
		"a shared request is retried as a whole":           sharedRetry,
		"a paused leader still supplies a long reply":      pausedWithLongReply,
		"a leader outbids a challenger that keeps failing": failingChallenger,
		"a command takes one round":                        oneRound,
		"a clock far ahead does not block a slot":          clockFarAhead,
		"a leader keeps no entry from the future":          clockJumps,
		"a closed slot waits for the operator":             closedSlot,
		"slots of different epochs reopen together":        closedBesideReopened,
		"a ballot of another slot reopens none":            closedBesideLaterBallot,
		"nor does one of a bootstrapping node":             closedBesideBootstrap,
		"closing waits for the promises of all nodes":      closingWaits,
		"a tombstone stays while an entry names it":        entryHoldsTombstone,
		"a minority acknowledges nothing":                  minorityRefuses,
	} {
		runScenario(t, name, three, onlySerial, run)
	}
}

func runScenario(t *testing.T, name string, table *ring.Table, to level, run func(script)) {
	t.Run(name, func(t *testing.T) {
		onFakeTime(t, func(t *testing.T, all [machines]*machine) {
			w := newWorld(t, all, 0, table, to)
			defer w.close()
			run(script{w})
		})
	})
}

// script sends single attempts to chosen leaders.
type script struct{ *world }

func (s script) service(node int) *Service { return s.processOf(node).service }

func (s script) id(origin int) requestID {
	id, _ := s.service(origin).newID()
	return id
}

func (s script) try(leader int, q request) response { return tryAt(s.service(leader), q) }

func tryAt(leader *Service, q request) response {
	time.Sleep(2 * silentTicks * settings.HedgeDelay) // until there is no incumbent
	return await(func(done func(response)) { leader.attempt(leader.Self, &q, done) })
}

func (s script) want(leader int, q request, want status) response {
	s.t.Helper()
	r := s.try(leader, q)
	if r.status != want {
		s.t.Fatalf("op %d at node %d: status %d, want %d", q.op, leader, r.status, want)
	}
	return r
}

func (s script) command(origin int, steps ...step) request {
	q := request{op: opRun, id: s.id(origin)}
	for _, c := range steps {
		q.slots, q.commands = append(q.slots, c.key.Slot()), append(q.commands, c.command())
	}
	return q
}

func (s script) wantReply(leader int, c step, want string) {
	s.t.Helper()
	q := s.command(leader, c)
	s.want(leader, q, statusOK)
	err := q.commands[0].Err
	if got := string(q.commands[0].Reply); err != nil || got != want {
		s.t.Fatalf("%v at node %d: %q, %v; want %q", c, leader, got, err, want)
	}
}

// lock locks keyA, and returns the request that commits a write of it, with an intent in another slot.
func (s script) lock(leader int) request {
	q := request{op: opLock, slots: slotA, txn: s.id(leader), keys: []object.Key{keyA}}
	s.service(leader).running.Store(q.txn, true)
	g, _ := decode(s.want(leader, q, statusOK).payload, readGrant)
	write := funcOf(func(access *engine.Access) { step{swap, keyA, "txn"}.run(access) })
	proposed, _ := s.nodes[leader].store.Propose(write)
	q.changes = proposed.Changes
	q.op, q.id, q.token, q.home, q.others = opCommit, s.id(leader), g.token, keyA.Slot(), []object.Slot{keyB.Slot()}
	return q
}

func (q request) as(o op) request {
	q.op = o
	return q
}

var slotA = []object.Slot{keyA.Slot()}

var getA, setA = step{get, keyA, ""}, step{swap, keyA, "x"}

func readEndsProposal(s script) {
	s.wantReply(0, step{swap, padded, "y"}, "") // so that the leader trusts its clock
	for range 2 {                               // a takeover would propose an entry with changes again in any case
		s.want(0, request{op: opSettle, slots: slotA}, statusOK)
	}
	s.isolate(0)
	s.want(0, s.command(0, setA), statusUnknown)
	s.wantReply(1, getA, "")
	s.isolate(1)
	s.wantReply(2, getA, "")
}

func deposedLeaderIsSilent(s script) {
	s.wantReply(0, setA, "")
	for range 3 { // until the leader trusts its store
		s.want(0, request{op: opSettle, slots: slotA}, statusOK)
		s.wantReply(0, step{claim, keyA, "unused"}, "x")
	}
	s.isolate(0)
	s.wantReply(1, step{swap, keyA, "y"}, "x")
	if q := s.command(0, getA); s.try(0, q).status == statusOK {
		s.t.Errorf("it replies %q", q.commands[0].Reply)
	}
}

// acceptor returns a function that asks a node for a vote, under the view that it has now.
func (s script) acceptor(node int) func(voteRequest) (granted bool) {
	viewID := s.service(node).view.Load().id
	return func(q voteRequest) bool {
		return await(func(done func(vote)) {
			deadline := time.Now().Add(time.Second)
			s.service(node).castVote(&pendingVote{voteRequest: q, viewID: viewID, deadline: deadline, respond: done})
		}).granted
	}
}

// lostStoreEndsRounds has a request that is delayed until a store, which may have voted on it, is lost and rebuilt.
func lostStoreEndsRounds(s script) {
	ask := s.acceptor(2)
	s.loseStore(s.nodes[1], three)
	if granted := ask(voteRequest{phase: phasePrepare, ballot: ballot{counter: 1}}); granted {
		s.t.Error("a vote that the new store has not copied can join one of the lost store")
	}
}

func promiseSurvivesCrash(s script) {
	ask := s.acceptor(2)
	low, high := ballot{counter: 1}, ballot{counter: 2}
	promised := ask(voteRequest{phase: phasePrepare, ballot: high})
	s.restart(s.nodes[2], func() {})
	accepted := ask(voteRequest{phase: phaseAccept, ballot: low, entry: &entry{ballot: low}})
	if !promised || accepted {
		s.t.Errorf("promised: %t; accepted a lower ballot: %t", promised, accepted)
	}
}

func promiseSurvivesLoss(s script) {
	low, high := ballot{counter: 1}, ballot{counter: 2}
	prepare := voteRequest{phase: phasePrepare, ballot: high}
	promised := s.acceptor(0)(prepare) && s.acceptor(2)(prepare)
	s.loseStore(s.nodes[2], three)
	accepted := s.acceptor(2)(voteRequest{phase: phaseAccept, ballot: low, entry: &entry{ballot: low}})
	if !promised || accepted {
		s.t.Errorf("promised: %t; accepted a lower ballot: %t", promised, accepted)
	}
}

func idleRetryIsFinal(s script) {
	s.wantReply(0, setA, "")
	first := s.command(3, step{claim, keyA, "late"})
	retry := first
	retry.retry = true
	s.want(0, retry, statusOK)
	s.wantReply(0, step{swap, keyA, ""}, "x")
	s.want(0, first, statusUnknown)
	s.wantReply(0, getA, "")
}

func abortIsFinal(s script) {
	commit := s.lock(0)
	s.want(0, commit.as(opOutcome), statusConflict)
	s.want(0, commit.as(opLock), statusOK) // a late duplicate
	s.want(0, commit, statusConflict)
	s.want(0, commit.as(opPrepare), statusConflict)
	s.service(0).running.Delete(commit.txn)
	commit = s.lock(0)
	s.want(0, commit.as(opOutcome), statusConflict)
	s.want(0, commit, statusConflict)
}

func deposedHomeIsSilent(s script) {
	s.wantReply(0, getA, "")
	s.isolate(0)
	commit := s.lock(1)
	s.want(1, commit, statusOK)
	s.want(0, commit.as(opOutcome), statusNotDone)
	s.want(2, commit.as(opOutcome), statusOK)
}

func readsAreValidated(s script) {
	challenger, runs := indexOf(three.Primaries(keyB.Slot())[1]), 0
	txn := &transaction.Txn{Keys: keys[:2], Func: funcOf(func(access *engine.Access) {
		step{swap, keyA, "copy of " + step{get, keyB, ""}.run(access)}.run(access)
		if s.service(3).Quiet() {
			s.t.Error("the origin is quiet during a transaction")
		}
		runs++
		if runs == 1 {
			s.try(challenger, s.command(challenger, step{swap, keyB, "new"}))
		}
	})}
	done := make(chan struct{})
	s.service(3).RunTxn(txn, func() { close(done) })
	<-done
	s.wantReply(0, getA, "copy of new")
}

func oneRound(s script) {
	leader := indexOf(three.Primaries(keyA.Slot())[0])
	s.wantReply(leader, getA, "")
	for _, steps := range [][]step{{setA}, {getA}, {setA, {swap, padded, "y"}}} {
		before := s.service(leader).Status().Rounds
		_, err := s.processOf(3).do(steps...)
		if rounds := s.service(leader).Status().Rounds - before; err != nil || rounds != 1 {
			s.t.Errorf("%v: %d rounds, %v", steps, rounds, err)
		}
	}
}

func clockFarAhead(s script) {
	s.nodes[0].skew.Store(int64(24 * time.Hour))
	s.want(0, s.command(0, step{swap, keyA, "tomorrow"}), statusUnknown)
	s.isolate(0) // as the transport does
	s.wantReply(1, setA, "")
	s.nodes[0].skew.Store(0)
	s.isolate()
	s.want(0, s.command(0, setA), statusNotDone)
	s.wantReply(2, getA, "x")
}

func clockJumps(s script) {
	s.wantReply(0, setA, "")
	s.nodes[0].skew.Store(int64(time.Minute))
	s.want(0, s.command(0, step{swap, keyA, "later"}), statusUnknown)
	s.nodes[0].skew.Store(0)
	s.isolate(2)
	s.wantReply(1, setA, "x")
}

func closedSlot(s script) {
	s.wantReply(0, setA, "")
	for range 2 {
		for _, node := range []int{1, 2} {
			if err := s.service(node).CloseSlots([]object.Slot{keyA.Slot()}); err != nil {
				s.t.Fatal(err)
			}
		}
		s.restart(s.nodes[1], func() {})
		for _, steps := range [][]step{{getA}, {setA}, {setA, {get, keyB, ""}}} {
			if _, err := s.processOf(3).do(steps...); !errors.Is(err, errSlotClosed) {
				s.t.Errorf("%v: %v", steps, err)
			}
		}
		s.wantReply(0, step{get, keyB, ""}, "")
		s.isolate(2)
		if err := s.service(3).AcceptLoss(); err == nil {
			s.t.Error("an unreachable node is not reported")
		}
		s.try(0, s.command(0, getA)) // ends its earlier term
		s.wantReply(0, getA, "x")
		s.isolate()
		s.try(2, s.command(2, getA))
		s.wantReply(2, getA, "x")
	}
}

// closedBesideReopened has a group in which one slot is closed, and another has reached a later epoch in an earlier
// loss. Its acceptors then report a promise that none of their rows has.
func closedBesideReopened(s script) {
	lose := func(key object.Key) {
		for node := range 3 {
			if err := s.service(node).CloseSlots([]object.Slot{key.Slot()}); err != nil {
				s.t.Fatal(err)
			}
		}
	}
	accept := func() {
		if err := s.service(3).AcceptLoss(); err != nil {
			s.t.Fatal(err)
		}
	}
	lose(keyA)
	accept()
	lose(neighbour)
	for node := range 3 {
		s.want(node, s.command(node, setA), statusClosed)
	}
	s.restart(s.nodes[1], func() {})
	accept()
	for node := range 3 {
		s.wantReply(node, step{get, neighbour, ""}, "")
	}
}

// closedBesideLaterBallot has a slot that was reopened after an earlier loss, at nodes that do not close the next one.
func closedBesideLaterBallot(s script) { closeBesideLaterBallot(s, false) }

// closedBesideBootstrap has that ballot only at a node that has copied it, and has yet to finish its bootstrap.
func closedBesideBootstrap(s script) { closeBesideLaterBallot(s, true) }

func closeBesideLaterBallot(s script, bootstrapping bool) {
	s.wantReply(0, setA, "")
	err := cmp.Or(s.service(0).CloseSlots([]object.Slot{neighbour.Slot()}), s.service(3).AcceptLoss())
	s.locked(func() { s.nodes[0].incomplete = bootstrapping })
	if err := cmp.Or(err, s.service(1).CloseSlots(slotA), s.service(2).CloseSlots(slotA)); err != nil {
		s.t.Fatal(err)
	}
	s.locked(func() { s.nodes[0].incomplete = false })
	s.try(0, s.command(0, getA)) // ends its earlier term
	for node := range 3 {
		s.want(node, s.command(node, getA), statusClosed)
	}
}

func closingWaits(s script) {
	s.wantReply(0, setA, "")
	s.isolate(4)
	if err := s.service(1).CloseSlots(slotA); err == nil {
		s.t.Error("a slot was closed although a node that may have a later epoch has not responded")
	}
}

func entryHoldsTombstone(s script) {
	s.wantReply(0, setA, "")
	for _, want := range []bool{true, false} {
		s.want(0, request{op: opSettle, slots: slotA}, statusOK)
		if got := s.service(0).Holds(keyA); got != want || s.service(0).Holds(padded) {
			s.t.Errorf("Holds is %t, want %t, and only for the written key", got, want)
		}
	}
}

func minorityRefuses(s script) {
	s.isolate(0)
	s.locked(func() { s.odds.suspected = 100 })
	for _, steps := range [][]step{{setA}, {getA}, {setA, {get, keyB, ""}}} {
		if _, err := s.processOf(0).do(steps...); !errors.Is(err, errNoMajority) {
			s.t.Errorf("%v: %v", steps, err)
		}
	}
	if got := s.service(0).Status(); got.WithoutMajority != object.Slots || got.Refused != 3 {
		s.t.Errorf("the status is %+v", got)
	}
}

func expirySuspended(s script) {
	s.wantReply(0, step{swap, lease, "x"}, "")
	time.Sleep(2 * leaseTime) // of fake time
	for _, keeps := range []bool{true, false} {
		s.keepsExpired.Store(keeps)
		s.wantReply(0, step{get, lease, ""}, "")
		if o, _ := s.nodes[0].store.Peek(lease); o.Tombstone() == keeps {
			s.t.Errorf("with KeepsExpired %t, a read leaves %+v", keeps, o)
		}
	}
}

func longBatch(s script) {
	for _, n := range []int{64, 2048} {
		var batch []*coordinator.Command
		for i := range n {
			key := object.Key{Name: "p" + strconv.Itoa(i)}
			batch = append(batch, step{swap, key, strconv.Itoa(n)}.command(), step{get, key, ""}.command())
		}
		done := make(chan struct{})
		s.service(3).Execute(batch, func() { close(done) })
		<-done
		for i := 1; i < len(batch); i += 2 {
			if c := batch[i]; c.Err != nil || string(c.Reply) != strconv.Itoa(n) {
				s.t.Fatalf("command %d of %d: %q, %v", i, len(batch), c.Reply, c.Err)
			}
		}
	}
}

func oversizedWrite(s script) {
	huge := step{swap, padded, strings.Repeat("x", maxChanges)}
	batch, done := []*coordinator.Command{huge.command(), setA.command()}, make(chan struct{})
	s.service(3).Execute(batch, func() { close(done) })
	<-done
	if batch[0].Err == nil || batch[0].Err.Error() != errTooLarge.Error() || batch[1].Err != nil {
		s.t.Errorf("the commands end with %v and %v", batch[0].Err, batch[1].Err)
	}
	if _, err := s.processOf(3).do(step{swap, keyA, "y"}, huge); !errors.Is(err, errTooLarge) {
		s.t.Errorf("the transaction ends with %v", err)
	}
	s.wantReply(0, getA, "x")
	s.wantReply(0, step{get, padded, ""}, "")
}

// blockedSlot has a command wait for a transaction whose origin is gone.
func blockedSlot(s script) {
	s.wantReply(0, step{get, keyB, ""}, "")
	commit := s.lock(0)
	q, answers := s.command(3, setA), make(chan response, 1)
	s.service(0).attempt(idOf(0), &q, func(r response) { answers <- r })
	s.wantReply(0, step{swap, neighbour, "y"}, "")
	if len(answers) > 0 {
		s.t.Fatal("a command has passed the lock")
	}
	s.service(0).running.Delete(commit.txn)
	if r := <-answers; r.status != statusOK {
		s.t.Errorf("after the transaction has ended, the status is %d", r.status)
	}
	s.want(0, commit, statusConflict)
}

// TestSoleAcceptor has every round end within the call that starts it, or with this node's own vote.
func TestSoleAcceptor(t *testing.T) {
	onFakeTime(t, func(t *testing.T, all [machines]*machine) {
		h := &history{w: newWorld(t, all, 1, tableOf(1, 0, ring.Member, ring.Member), onlySerial)}
		var clients sync.WaitGroup
		for range 4 {
			clients.Go(func() {
				for range 50 {
					h.doRandom(keys[:], 2)
				}
			})
		}
		clients.Wait()
		if len(h.ops) < 200 || h.unknown.Load() > 0 {
			t.Errorf("%d of at least 200 were recorded, and %d are in doubt", len(h.ops), h.unknown.Load())
		}
		h.finish("one replica")
	})
}
