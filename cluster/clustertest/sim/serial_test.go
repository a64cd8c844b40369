package sim

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/kindredkv/kindred/cluster/clustertest"
	"github.com/kindredkv/kindred/cluster/rebalance"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/internal/testkit"
)

// TestSerial checks that serial commands, transactions and scripts of whole nodes are linearizable under faults, and
// so are ordered writes together with plain reads.
func TestSerial(t *testing.T) {
	n := *seeds
	switch {
	case n > 0:
	case testkit.Soak:
		n = soakSeeds
	case testing.Short():
		n = 2
	default:
		n = 12
	}
	for seed := *first; seed < *first+n; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			out, err := runSerialSeed(seed)
			t.Logf("%s", out)
			if err != nil {
				t.Errorf("%v; to repeat it: %s -serial", err, again(seed, true))
			}
		})
	}
}

func runSerialSeed(seed uint64, env ...string) ([]byte, error) {
	return runInSubprocess("TestSeed", []string{"-serial", "-brief", fmt.Sprint("-seed=", seed)}, env...)
}

var processPauses = &fault{
	text: nodeFor("node %d pauses for %s"),
	run: func(w *harness, e event) {
		w.c.StallAt(e.nodes[0], clustertest.StallPoint(e.seed%uint64(clustertest.StallPoints)), 0, e.lasts)
	},
}

var clockFarOff = &fault{
	text: nodeFor("node %d's clock is a minute off for %s"),
	run: func(w *harness, e event) {
		w.c.SetClock(e.nodes[0], []time.Duration{time.Minute, -time.Minute}[e.seed%2])
		time.Sleep(e.lasts) // fake time
		w.c.SetClock(e.nodes[0], 0)
	},
}

// drawSerialPlan returns a plan with any R, W and appendfsync. Any node may lose power, and one its store. Small
// clusters grow from one node, or shrink to one.
func drawSerialPlan(seed uint64, size sizes) *plan {
	p, rng := drawPlan(seed, size), rand.New(rand.NewPCG(seed, 3))
	p.serialKeys, p.events, p.departures, p.destructible = []string{"p*"}, nil, nil, nil
	p.nodes, p.joins, p.think = pick(rng, 1, 3, 3, 3, 4, 5, 5), pick(rng, 0, 0, 1, 2), milliseconds(rng, 20, 60)
	switch {
	case p.nodes == 1:
		p.joins = 2
	case p.nodes == 3 && rng.IntN(4) == 0:
		for node := 1; node < p.nodes; node++ {
			p.departures = append(p.departures, departure{kind: rebalance.Leave, node: node, at: upTo(rng, p.safety)})
		}
	default:
		p.destructible = []int{rng.IntN(p.nodes)}
		p.drawDepartures(rng)
		p.ordersAll = p.sync == engine.SyncAlways
	}
	p.unordered = false
	p.drawEvents(rng, size)
	for range rng.IntN(4) {
		p.events = append(p.events, event{
			at: upTo(rng, p.safety), lasts: milliseconds(rng, 50, 300, 2000), nodes: anyNode(p, rng),
			seed: rng.Uint64(), fault: pick(rng, processPauses, processPauses, processPauses, clockFarOff),
		})
	}
	return p
}

// serialHistory is what the serial clients have seen.
type serialHistory struct {
	w *harness

	mu     sync.Mutex // guards the fields below
	groups map[keyGroup][]porcupine.Operation
	counts map[outcome]int
}

// group returns the group that clients use now. They move on after a few unknown outcomes, because each doubles the
// cost of the check. Groups that begin with p are under a pattern, with q use QUORUM SERIAL, and with o are ordinary.
// Those with d also have the default quorum, and leaderless writes. A third of the commands are serial in those that
// end with a plus sign.
func (h *serialHistory) group() keyGroup {
	h.mu.Lock()
	defer h.mu.Unlock()
	n := h.counts[indeterminate]/3 + h.counts[acknowledged]/200
	names := []string{"p#", "q#"}
	if h.w.plan.healthy {
		names = []string{"d#", "d#+"}
	} else if h.w.plan.ordersAll {
		names = []string{"p#", "o#", "q#", "o#+"}
	}
	return keyGroup(strings.Replace(names[n%len(names)], "#", strconv.Itoa(n), 1))
}

// do sends one command, or several as a transaction, and records the outcome.
func (h *serialHistory) do(node int, g keyGroup, commands []serialCommand) outcome {
	r := h.w.running(&node)
	if r == nil {
		return refused
	}
	var all [][]string
	for _, c := range commands {
		all = append(all, c.words)
	}
	if len(all) > 1 {
		all = slices.Concat([][]string{{"multi"}}, all, [][]string{{"exec"}})
	}
	if g[0] == 'q' || (g[len(g)-1] == '+' && h.w.nextOp()%3 == 0) {
		all = slices.Insert(all, 0, []string{"quorum", "serial"})
	} else if g[0] == 'o' {
		all = slices.Insert(all, 0, []string{"quorum", "r", "2", "w", "2", "strict"})
	}
	o := porcupine.Operation{Input: commands, Call: int64(h.w.nextOp()), Return: math.MaxInt64}
	began := h.w.now()
	reply, survived := r.send(all)
	got, text, reads := acknowledged, showReply(reply), len(commands) == 1 && commands[0].isRead()
	o.Metadata = fmt.Sprintf("%s–%s at node %d: %q → %s", began, h.w.now(), node, all, text)
	switch {
	case !survived || strings.HasPrefix(text, "NOQUORUM"):
		got = indeterminate
	case h.w.plan.isRefusal(text):
		got = refused
	case reads && g[0] == 'o' && strings.HasPrefix(text, "ERR clock drift"): // its coordinator cannot merge
		got = refused
	case len(commands) == 1:
		o.Output, o.Return = "["+text+"]", int64(h.w.nextOp())
	default:
		o.Output, o.Return = text, int64(h.w.nextOp())
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if !reads { // which do not use a group up
		h.counts[got]++
	}
	if got == acknowledged || (got == indeterminate && !reads) {
		h.groups[g] = append(h.groups[g], o)
	}
	return got
}

func (h *serialHistory) work(rng *rand.Rand) {
	for w := h.w; w.now() < w.plan.safety; time.Sleep(upTo(rng, 2*w.plan.think)) { // fake time
		g := h.group()
		commands := make([]serialCommand, pick(rng, 1, 1, 1, 2, 3))
		for i := range commands {
			commands[i] = g.draw(rng, "v"+strconv.Itoa(w.nextOp()))
		}
		if g[0] == 'd' && rng.IntN(2) == 0 {
			commands = []serialCommand{g.drawBlind(rng, "v"+strconv.Itoa(w.nextOp()))}
		}
		if g[0] != 'o' || len(commands) > 1 || commands[0].words[0] != "set" { // a plain SET is leaderless
			h.do(rng.IntN(len(w.members)), g, commands)
		}
		for range pick(rng, 0, 0, 3) {
			h.do(rng.IntN(len(w.members)), g, []serialCommand{pick(rng, g.readAll()...)})
		}
	}
}

// simulateSerial runs a serial plan and returns the violations.
func (w *harness) simulateSerial() []violation {
	h := &serialHistory{w: w, groups: map[keyGroup][]porcupine.Operation{}, counts: map[outcome]int{}}
	w.inject()
	var clients sync.WaitGroup
	for i := range w.plan.clients {
		clients.Go(func() { h.work(rand.New(rand.NewPCG(w.plan.seed, uint64(100+i)))) })
	}
	clients.Wait()
	for i := range w.members {
		w.c.Unstall(i)
	}
	w.calm()
	w.eventually(w.unsettled)
	w.eventually(w.busyRegisters)
	for g := range h.groups {
		w.eventually(func() string {
			if got := h.do(w.staying()[0].index, g, g.readAll()); got != acknowledged {
				return fmt.Sprintf("group %s cannot be read", g)
			}
			return ""
		})
		if !porcupine.CheckOperations(serialModel, h.groups[g]) {
			w.wrong("the history of group %s is not linearizable", g)
			for _, o := range h.groups[g] {
				fmt.Printf("    %s\n", o.Metadata)
			}
			printSuspects(h.groups[g])
		}
	}
	fmt.Printf("  %d acknowledged, %d indeterminate, %d refused\n",
		h.counts[acknowledged], h.counts[indeterminate], h.counts[refused])
	for _, v := range w.broken {
		fmt.Printf("  BROKEN %s\n", v)
	}
	return w.broken
}

// printSuspects prints each operation without which a history would be linearizable.
func printSuspects(history []porcupine.Operation) {
	for i, o := range history {
		if porcupine.CheckOperations(serialModel, slices.Concat(history[:i], history[i+1:])) {
			fmt.Printf("  SUSPECT %s\n", o.Metadata)
		}
	}
}

// eventually waits until problem returns "", and records a violation if it never does.
func (w *harness) eventually(problem func() string) {
	for start := time.Now(); problem() != ""; time.Sleep(500 * time.Millisecond) { // fake time
		if time.Since(start) > convergeLimit {
			w.wrong("after %s without faults: %s", convergeLimit, problem())
			return
		}
	}
}

func (w *harness) busyRegisters() string {
	for _, m := range w.staying() {
		if r := m.running(); r != nil && r.node.SerialStatus().Busy > 0 {
			return fmt.Sprintf("node %d has busy registers", m.index)
		}
	}
	return ""
}
