package sim

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/kindredkv/kindred/cluster/clustertest"
)

// pausePlan describes a small simulation in which nodes pause in the middle of commands, and each client has its own
// keys.
type pausePlan struct {
	seed   uint64
	nodes  int // at least N; with more there are fallbacks and hints
	hedge  time.Duration
	delay  time.Duration // of each link
	repair int64         // anti-entropy rate in bytes per second; 0 for none
	rounds []round
}

// round is a set of clients that each run a few scripts while one or two nodes are paused.
type round struct {
	clients int
	stops   []stop
}

// stop is one pause of a process. It begins once the node has passed a stall point a given number of times.
type stop struct {
	node  int
	at    clustertest.StallPoint
	after int
	lasts time.Duration
}

func (s stop) String() string {
	return fmt.Sprintf("node %d pauses when it %s (occurrence %d), for %s", s.node, s.at, s.after+1, s.lasts)
}

const (
	pauseRounds = 20
	// scripts is the maximum number of scripts that a client runs in a round.
	scripts = 3
)

// stallPoints lists where processes pause, weighted by how likely each point is to expose a bug.
var stallPoints = []clustertest.StallPoint{
	clustertest.Running, clustertest.Running, clustertest.Running, clustertest.Sending, clustertest.Receiving,
}

func drawPauses(seed uint64) *pausePlan {
	rng := rand.New(rand.NewPCG(seed, 4))
	nodes := pick(rand.New(rand.NewPCG(seed, 6)), 3, 3, 4, 5, 6)
	p := &pausePlan{
		seed: seed, nodes: nodes, hedge: milliseconds(rng, 5, 20),
		delay: time.Duration(pick(rng, 0, 200, 200, 1000)) * time.Microsecond,
	}
	// The cost of a seed is mostly proportional to fake time, and half of it is anti-entropy. So only a few seeds have
	// long pauses or repair.
	longest := []int{100, 400, 400, 400}
	if rng.IntN(8) == 0 {
		longest = []int{400, 1000, 5000, 20000}
		if nodes > replicas {
			longest = longest[:2] // disconnected nodes write to fallbacks, which reads may miss
		}
	}
	if rng.IntN(4) == 0 {
		p.repair = 16 << 20
	}
	for range pauseRounds {
		r := round{clients: 1 + rng.IntN(12)}
		stopping := pick(rng, 1, 1, 1, 1, 2)
		if nodes > replicas {
			stopping = 2 // so that one coordinator's write can be known only to the other
		}
		for _, node := range rng.Perm(p.nodes)[:stopping] {
			r.stops = append(r.stops, stop{
				node: node, at: pick(rng, stallPoints...), after: rng.IntN(4 * r.clients),
				lasts: 20*time.Millisecond + upTo(rng, milliseconds(rng, longest...)),
			})
		}
		p.rounds = append(p.rounds, r)
	}
	return p
}

func (p *pausePlan) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "seed %d: %d nodes, hedge-delay %s, links of %s, repair-rate %d KB\n",
		p.seed, p.nodes, p.hedge, p.delay, p.repair>>10)
	for i, r := range p.rounds {
		fmt.Fprintf(&b, "  round %d, %d clients", i+1, r.clients)
		for _, s := range r.stops {
			fmt.Fprintf(&b, "; %s", s)
		}
		b.WriteString("\n")
	}
	return b.String()
}
