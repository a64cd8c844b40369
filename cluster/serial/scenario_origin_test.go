package serial

import (
	"strings"
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
)

var leaderOfA = indexOf(three.Primaries(keyA.Slot())[0])

// submit starts a command as one client of a node.
func (s script) submit(node int, one step) <-chan *coordinator.Command {
	c, ended := one.command(), make(chan *coordinator.Command, 1)
	s.service(node).Execute([]*coordinator.Command{c}, func() { ended <- c })
	return ended
}

func (s script) wantOutcome(ended <-chan *coordinator.Command, want string) {
	s.t.Helper()
	if c := <-ended; c.Err != nil || string(c.Reply) != want {
		s.t.Errorf("%s: %q, %v; want %q", c.Args, c.Reply, c.Err, want)
	}
}

func sharedRequest(s script) {
	requests := 0
	s.service(3).Routed = func([]*coordinator.Command, ring.NodeID, bool) { requests++ }
	first, second := s.submit(3, setA), s.submit(3, step{swap, neighbour, "y"})
	s.wantOutcome(first, "")
	s.wantOutcome(second, "")
	if requests != 1 {
		s.t.Errorf("two clients have sent %d requests", requests)
	}

	commit := s.lock(leaderOfA)
	first, second = s.submit(3, step{swap, keyA, "x2"}), s.submit(3, step{swap, neighbour, "y2"})
	s.wantOutcome(second, "y")
	if len(first) > 0 {
		s.t.Fatal("a command has passed the lock")
	}
	s.service(leaderOfA).running.Delete(commit.txn)
	s.wantOutcome(first, "x")
}

// sharedRetry also has replies that only the limits of both clients together allow.
func sharedRetry(s script) {
	long := strings.Repeat("x", longResult*3/4)
	s.want(0, s.command(0, step{swap, keyA, long}, step{swap, neighbour, long}), statusOK)
	q := s.command(3, setA, step{swap, neighbour, "y"})
	q.joined = 1
	s.want(0, q, statusOK)
	q.retry = true
	s.want(0, q, statusOK)
	for i, c := range q.commands {
		if c.Err != nil || string(c.Reply) != long {
			s.t.Errorf("command %d is answered with %d bytes and %v", i, len(c.Reply), c.Err)
		}
	}
}

func pausedWithLongReply(s script) {
	long := strings.Repeat("x", 2*longResult)
	swapWhilePaused := func(pause time.Duration) <-chan *coordinator.Command {
		s.want(leaderOfA, s.command(leaderOfA, step{swap, keyA, long}), statusOK)
		var once sync.Once
		s.service(3).Routed = func([]*coordinator.Command, ring.NodeID, bool) {
			once.Do(func() { s.locked(func() { s.silent[leaderOfA] = time.Now().Add(pause) }) })
		}
		return s.submit(3, step{swap, keyA, "y"})
	}
	if c := <-swapWhilePaused(settings.Timeout / 2); c.Err != nil || string(c.Reply) != long {
		s.t.Errorf("after a short pause, the answer has %d bytes and %v", len(c.Reply), c.Err)
	}
	if c := <-swapWhilePaused(2 * settings.Timeout); !lacksReply(c) || s.silence(leaderOfA) == 0 {
		s.t.Errorf("%v before the end of a long pause, the error is %v", s.silence(leaderOfA), c.Err)
	}
	time.Sleep(2 * settings.Timeout) // fake time, until the pause has ended
	s.wantOutcome(s.submit(3, setA), "y")
}

func originReads(s script) {
	origin, third := (leaderOfA+1)%3, (leaderOfA+2)%3
	wantReads := func(node int, one step, reply string, want int64) {
		s.t.Helper()
		time.Sleep(settings.HedgeDelay) // until all have voted
		s.processOf(leaderOfA).refreshes.Store(0)
		s.wantOutcome(s.submit(node, one), reply)
		if got := s.processOf(leaderOfA).refreshes.Load(); got != want {
			s.t.Errorf("%v from node %d takes %d rounds of reads, want %d", one, node, got, want)
		}
	}
	wantReads(leaderOfA, setA, "", 1)
	wantReads(origin, step{swap, keyA, "y"}, "x", 0)
	wantReads(3, step{swap, keyA, "z"}, "y", 1)

	time.Sleep(settings.HedgeDelay) // fake time
	s.nodes[origin].do(keyA, func(access *engine.Access) { step{swap, keyA, "leaderless"}.run(access) })
	s.nodes[third].mergeFrom(s.nodes[origin].machine, keyA)
	wantReads(origin, setA, "leaderless", 1)
}

// earlyRead has a request that is on its way during the whole term of another leader.
func earlyRead(s script) {
	s.wantReply(0, step{swap, neighbour, "y"}, "")
	q, settle := s.command(1, step{claim, keyA, "second"}), request{op: opSettle, slots: slotA}
	q.read = s.service(1).readAtOrigin(s.service(1).view.Load().groupOf(keyA.Slot()), &q)
	s.isolate(0)
	s.wantReply(2, step{claim, keyA, "first"}, "")
	s.want(2, settle, statusOK)
	s.want(2, settle, statusOK)
	s.isolate()
	s.try(0, settle) // which tells it that it was deposed
	s.want(0, q, statusOK)
	if got := string(q.commands[0].Reply); got != "first" {
		s.t.Errorf("the second claim has found %q", got)
	}
}

// failingChallenger has node 1 promise itself ever higher ballots, as its takeovers do until it hears of node 0.
func failingChallenger(s script) {
	s.wantReply(0, setA, "")
	challenger, leader := s.service(1), s.nodes[0].storeID
	raise := func() {
		q := voteRequest{ballot: ballot{challenger.registers.promised(keyA.Slot()).counter + 1, s.nodes[1].storeID}}
		_ = challenger.registers.update(func() {
			challenger.registers.vote(challenger.view.Load().groupOf(keyA.Slot()).Slots, &q, time.Now())
		})
	}
	time.Sleep(settings.HedgeDelay) // fake time
	for step := 0; step == 0 || challenger.registers.promised(keyA.Slot()).store != leader; step++ {
		if step == 200 {
			s.t.Fatalf("the leader is still outbid after %d takeovers", s.service(0).Counters().Takeovers)
		}
		raise()
		q := s.command(0, getA)
		s.service(0).attempt(idOf(0), &q, func(response) {})
		time.Sleep(200 * time.Microsecond) // fake time
	}
}
