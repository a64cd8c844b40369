package sim

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/rebalance"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
)

// departure describes a node that exits the cluster: it leaves, or dies permanently and is removed or replaced. Only a
// node whose store may be destroyed can die.
type departure struct {
	node  int
	kind  rebalance.Kind
	by    int // the replacement node; 0 for none
	at    time.Duration
	lasts time.Duration // from its death until it is declared lost
}

func (d *departure) dies() bool { return d.kind != rebalance.Leave }

// drawDepartures picks nodes that depart. At least N stay.
func (p *plan) drawDepartures(rng *rand.Rand) {
	for _, kind := range []rebalance.Kind{rebalance.Leave, rebalance.Leave, rebalance.Remove, rebalance.Replace} {
		d := departure{
			kind: kind, node: rng.IntN(p.nodes), at: upTo(rng, p.safety*3/4), lasts: upTo(rng, 4*time.Second),
		}
		drawn := rng.IntN(5) == 0
		if d.dies() && len(p.destructible) > 0 {
			d.node = pick(rng, p.destructible...)
		}
		switch {
		case !drawn || d.dies() && len(p.destructible) == 0 || d.node >= p.nodes || p.departureOf(d.node) != nil:
			continue
		case p.nodes-len(p.departures) <= replicas:
			return
		case kind == rebalance.Replace:
			d.by = p.all()
		}
		p.departures = append(p.departures, d)
	}
}

// drawEarlyDeaths makes some joining nodes die permanently at about the time they join.
func (p *plan) drawEarlyDeaths(rng *rand.Rand) {
	for node := p.nodes; node < p.nodes+p.joins; node++ {
		if !slices.Contains(p.destructible, node) || rng.IntN(4) == 0 {
			continue
		}
		d := departure{kind: rebalance.Remove, node: node, lasts: upTo(rng, 4*time.Second)}
		if rng.IntN(3) == 0 {
			d.kind, d.by = rebalance.Replace, p.all()
		}
		p.departures = append(p.departures, d)
	}
}

// departureOf returns a node's departure, or nil if it stays.
func (p *plan) departureOf(node int) *departure {
	for i := range p.departures {
		if p.departures[i].node == node {
			return &p.departures[i]
		}
	}
	return nil
}

func (d *departure) fault() *fault {
	does := map[rebalance.Kind]string{
		rebalance.Leave: "leaves", rebalance.Remove: "dies and is removed",
		rebalance.Replace: fmt.Sprintf("dies and is replaced by node %d", d.by),
	}
	return &fault{
		destroys: d.dies(),
		text:     describe("node %d %s", func(e event) []any { return []any{e.nodes[0], does[d.kind]} }),
		run:      func(w *harness, e event) { w.begin(d) },
	}
}

// begin starts a departure: the node dies, if it is to, and then the ring change is requested.
func (w *harness) begin(d *departure) {
	if d.by > 0 {
		w.members[d.by].hold(func(m *member) { w.start(m) })
	}
	if d.dies() {
		w.members[d.node].hold(func(m *member) {
			w.kill(m, 0)
			m.gone = true
		})
		time.Sleep(d.lasts) // of fake time, before the dead node is removed
	}
	for w.now() < w.plan.safety && !w.commit(d) {
		time.Sleep(200 * time.Millisecond) // retry interval
	}
}

// change returns the ring change for a departure.
func (w *harness) change(d *departure) rebalance.Change {
	c := rebalance.Change{Kind: d.kind, Node: string(w.c.Nodes[d.node].ID)}
	if d.by > 0 {
		c.By = string(w.c.Nodes[d.by].ID)
	}
	return c
}

// commit requests the change at some node, and reports whether the node accepted it.
func (w *harness) commit(d *departure) bool {
	for _, i := range rand.New(rand.NewPCG(w.plan.seed, uint64(w.now()))).Perm(len(w.members)) {
		if r := w.members[i].running(); r != nil && w.plan.departureOf(i) == nil {
			err := r.node.RingCommit(w.change(d))
			w.log("node %d is told of the departure of node %d: %v", i, d.node, err)
			return err == nil
		}
	}
	return false
}

// staying returns the nodes that remain at the end.
func (w *harness) staying() (out []*member) {
	for i, m := range w.members {
		if w.plan.departureOf(i) == nil {
			out = append(out, m)
		}
	}
	return out
}

// finishDepartures retries departures that were prevented by faults or lost to a concurrent request, and describes one
// that is still incomplete. It stops a node that has left and holds nothing.
func (w *harness) finishDepartures() (open string) {
	r := w.staying()[0].running()
	if r == nil {
		return "a node does not run"
	}
	states := map[string]string{}
	for _, n := range r.node.Status().Nodes {
		states[n.ID] = n.State
	}
	for i := range w.plan.departures {
		d := &w.plan.departures[i]
		state, known := states[string(w.c.Nodes[d.node].ID)]
		if d.by > 0 && !known && states[string(w.c.Nodes[d.by].ID)] == ring.Joining.String() {
			// it may be in progress already
			_ = r.node.RingCommit(rebalance.Change{Kind: rebalance.Join, Node: string(w.c.Nodes[d.by].ID)})
		}
		if state == ring.Member.String() || state == ring.Joining.String() && d.dies() {
			w.commit(d)
		}
		switch {
		case known:
			open = fmt.Sprintf("node %d has yet to depart, it is %s", d.node, state)
		case !w.left(w.members[d.node]):
			open = fmt.Sprintf("node %d holds something, and has left", d.node)
		}
	}
	return open
}

// left stops a node that has left, unless it still holds data, and reports whether it is stopped.
func (w *harness) left(m *member) (left bool) {
	m.hold(func(m *member) {
		if r := m.running(); r != nil {
			all := &engine.SlotSet{}
			for i := range all {
				all[i] = math.MaxUint64
			}
			if r.store.Count(all, 0) > 0 {
				return
			}
			w.stop(m)
			m.gone = true
		}
		left = true
	})
	return left
}
