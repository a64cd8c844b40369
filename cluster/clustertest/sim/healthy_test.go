package sim

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
)

// TestHealthy checks that without faults all commands are linearizable under the default quorums, leaderless writes
// included. Uneven links widen the gaps between the steps of a command.
func TestHealthy(t *testing.T) {
	for seed := *first; seed < *first+max(*seeds, 2); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			out, err := runInSubprocess("TestSeed", []string{"-healthy", "-brief", fmt.Sprint("-seed=", seed)})
			if err != nil {
				t.Errorf("%s%v; to repeat it: %s -healthy", out, err, again(seed, true))
			}
		})
	}
}

var unevenLinks = &fault{
	text: describe("each link has a constant delay of up to %s", func(e event) []any { return []any{e.delay} }),
	run: func(w *harness, e event) {
		rng := rand.New(rand.NewPCG(e.seed, 0))
		for node := range w.members {
			w.links([]int{node}, func(from, to string) {
				w.c.Net.SetDelay(from, to, e.delay/pick[time.Duration](rng, 1, 4, 40, 40))
			})
		}
	},
}

func drawHealthyPlan(seed uint64, size sizes) *plan {
	p := drawPlan(seed, size)
	p.healthy, p.unordered, p.r, p.w, p.strict = true, false, 2, 2, false
	p.nodes, p.joins, p.departures, p.destructible = 3+2*int(seed%2), 0, nil, nil
	p.timeout, p.hedge, p.think, p.safety = 2*time.Second, 20*time.Millisecond, 10*time.Millisecond, 16*time.Second
	p.events = []event{{fault: unevenLinks, delay: 4 * time.Millisecond, seed: seed}}
	return p
}

// drawBlind returns a leaderless write, or a read of the same keys.
func (g keyGroup) drawBlind(rng *rand.Rand, unique string) serialCommand {
	i, j := rng.IntN(groupSlots), rng.IntN(groupSlots)
	one, other := g.key("lock", i), g.key("lock", j)
	return pick(rng, []serialCommand{
		{[]string{"set", one, unique}, func(s *groupState) any { s[i].lock = unique; return "OK" }},
		{[]string{"set", g.key("n", i), "1"}, func(s *groupState) any { s[i].counter = 1; return "OK" }},
		{[]string{"mset", one, unique, other, unique}, func(s *groupState) any {
			s[i].lock, s[j].lock = unique, unique
			return "OK"
		}},
		{[]string{"get", one}, func(s *groupState) any { return orNil(s[i].lock) }},
		{[]string{"mget", one, other}, func(s *groupState) any { return []any{orNil(s[i].lock), orNil(s[j].lock)} }},
	}...)
}
