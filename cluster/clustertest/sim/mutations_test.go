//go:build mutants

package sim

import (
	"math/rand/v2"
	"time"

	"github.com/kindredkv/kindred/cluster/transport/memnet"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/internal/mutant"
)

// mutation describes how to catch a mutant. Only some plans can expose it. Some mutants also need a crash point, or a
// combination of faults that random plans produce too rarely.
type mutation struct {
	promising func(*plan) bool
	point     mutant.Point
	shape     func(*plan)
	// pauses marks an exactly-once rule, whose mutant TestPause must catch.
	pauses bool
	// serial marks a rule of serial keys.
	serial bool
}

// run runs a seed in a separate process.
func (m mutation) run(seed uint64, env ...string) ([]byte, error) {
	if m.pauses {
		return runPauses(seed, 1, env...)
	}
	if m.serial {
		return runSerialSeed(seed, env...)
	}
	return runSeed(seed, true, env...)
}

func anyPlan(*plan) bool { return true }

func (p *plan) sloppy() bool { return !p.strict }

// changesRing reports whether the ring changes.
func (p *plan) changesRing() bool { return p.joins+len(p.departures) > 0 }

// reapsOften reports whether tombstones are likely to be reaped during the faults, and their keys to be rewritten.
func (p *plan) reapsOften() bool {
	return !p.changesRing() && p.reapPause < time.Second && p.timeout < time.Second &&
		len(p.classes) == len(plain) && p.inline == 0
}

var mutations = map[string]mutation{
	"acknowledges-early":          {promising: (*plan).destroys},
	"reuses-forgotten-epochs":     {promising: (*plan).destroys},
	"keeps-epochs-after-crash":    {promising: (*plan).destroys},
	"applies-over-gaps":           {promising: anyPlan},
	"trees-miss-merges":           {promising: anyPlan},
	"last-arrival-wins":           {promising: anyPlan},
	"skips-hints-of-earlier-runs": {promising: (*plan).sloppy},
	"drops-hints-unconfirmed":     {promising: anyPlan, shape: (*plan).losesDeliveries},
	"drops-uncovered":             {promising: anyPlan, shape: (*plan).joinsWithoutOne},
	"reaps-what-differs":          {promising: (*plan).reapsOften},
	"accepts-fenced":              {promising: anyPlan, pauses: true},
	"keeps-fenced":                {promising: anyPlan, pauses: true},
	"shows-in-doubt":              {promising: anyPlan, pauses: true},
	"keeps-fenced-hints":          {promising: anyPlan, pauses: true},
	"prepares-primaries-only":     {promising: anyPlan, pauses: true},
	"unordered-write":             {promising: anyPlan, serial: true},
	"skips-locks":                 {promising: anyPlan, shape: (*plan).onlyTransactions},
	"txns-skip-quorum-read":       {promising: anyPlan, shape: (*plan).onlyTransactions},
	"runs-in-part":                {promising: (*plan).losesNodes},
	"reaps-early":                 {promising: (*plan).reapsOften},
	"reaps-unsynced":              {promising: anyPlan, point: mutant.AfterForget, shape: (*plan).forgetsOften},
}

// losesNodes reports whether nodes are sometimes down, so that some keys lack a quorum while others have one.
func (p *plan) losesNodes() bool { return !p.changesRing() && len(p.events) > 4 && p.w > 1 }

// onlyTransactions makes transactions contend, without faults.
func (p *plan) onlyTransactions() {
	p.joins, p.nodes, p.departures, p.destructible, p.events = 0, 5, nil, nil, nil
	p.clients, p.bankClients, p.accounts, p.delay = 1, 6, 6, 2*time.Millisecond
}

// losesDeliveries makes hints the only copies of writes and loses them in transit. With W=1, each node in turn is
// isolated; its links come back slow, and break once hints have been sent.
func (p *plan) losesDeliveries() {
	p.r, p.w, p.strict, p.sync, p.joins, p.nodes, p.destructible, p.events = 1, 1, false,
		engine.SyncAlways, 0, 5, nil, nil
	p.departures, p.loose, p.bankClients, p.delay = nil, false, 0, 0
	for i := range p.nodes {
		p.events = append(p.events, event{
			at: time.Duration(i) * 600 * time.Millisecond, lasts: 400 * time.Millisecond, nodes: []int{
				i,
			}, delay: 50 * time.Millisecond,
			fault: isolatedThenFlaky,
		})
	}
}

var isolatedThenFlaky = &fault{
	text: nodeFor("node %d is cut off by resets for %s, and then its links are slow and break when they are up"),
	run: func(w *harness, e event) {
		w.cut(e, memnet.Reset, true, true)
		self := w.host(e.nodes[0])
		for _, n := range w.c.Nodes {
			w.c.Net.SetDelay(self, n.Host, e.delay)
		}
		for end := time.Now().Add(2 * e.lasts); time.Now().Before(end); time.Sleep(10 * time.Millisecond) { // fake time
			for _, n := range w.members[e.nodes[0]].running().node.Status().Nodes {
				if n.Alive && n.Host != self {
					w.c.Net.CutBoth(self, n.Host, memnet.Reset)
				}
			}
		}
		for _, n := range w.c.Nodes {
			w.c.Net.SetDelay(self, n.Host, 0)
		}
		w.links(e.nodes, w.c.Net.HealBoth)
	},
}

// joinsWithoutOne leaves the only copy of some writes on a node that is not a primary when it returns. With repair
// paused, one primary misses writes that the other two have. Then one of those goes down, the other forgets its keys,
// and new nodes take slots from the absent one. With W=2 they may bootstrap without one primary.
func (p *plan) joinsWithoutOne() {
	p.r, p.w, p.strict, p.sync, p.joins, p.nodes, p.keys = 2, 2, true, engine.SyncAlways, 2, 5, 20
	p.timeout, p.safety, p.inline, p.bankClients, p.delay = 500*time.Millisecond, 6*time.Second, 0, 0, 0
	nodes := rand.New(rand.NewPCG(p.seed, 3)).Perm(p.nodes)
	away, misses, forgets := nodes[0], nodes[1], nodes[2]
	p.destructible = []int{forgets}
	at := func(tenths int, f *fault, lasts int, nodes ...int) {
		p.events = append(p.events, event{
			at: time.Duration(tenths) * 100 * time.Millisecond, lasts: time.Duration(lasts) * 100 * time.Millisecond,
			fault: f, nodes: nodes, seed: p.seed,
		})
	}
	p.events, p.departures, p.loose = nil, nil, false
	at(0, repairPaused, 60, nodes...)
	at(5, cutByResets, 10, misses)
	at(15, cutByResets, 45, away)
	at(15, forgetsHalf, 2, forgets)
	at(17, joinFault, 0, p.nodes)
	at(17, joinFault, 0, p.nodes+1)
}

// forgetsOften reaps tombstones while one store syncs only at occasional clean shutdowns. That store has synced values
// but not their deletion, and crashes after reaping the tombstones. There are many keys, so that few are rewritten
// before the end.
func (p *plan) forgetsOften() {
	p.r, p.w, p.strict, p.sync, p.joins, p.nodes, p.departures, p.loose = 2, 2, true, engine.SyncNever, 0, 5, nil, false
	p.keys, p.hot, p.inline, p.classes, p.reapPause = 60, false, 0, plain, 50*time.Millisecond
	p.bankClients, p.delay = 0, 0
	// Reaping waits for about six timeouts, and must end before the next sync of the clock's ceiling.
	p.timeout, p.hedge, p.think, p.safety = 30*time.Millisecond, 2*time.Millisecond, 30*time.Millisecond, 8*time.Second
	forgets := int(p.seed) % p.nodes
	p.destructible, p.events = []int{forgets}, nil
	for _, at := range []time.Duration{2 * time.Second, 5 * time.Second} {
		p.events = append(p.events,
			event{at: at, lasts: 50 * time.Millisecond, fault: stopsCleanly, nodes: []int{forgets}})
	}
}
