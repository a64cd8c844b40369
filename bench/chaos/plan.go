package main

import (
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// The cluster's usual and maximum size, its N, and its R and W.
const (
	startNodes = 5
	maxNodes   = startNodes + 1
	replicas   = 3
	quorum     = 2
)

// plan is the schedule of faults, determined entirely by the seed.
type plan struct {
	seed     uint64
	nodes    int // at the start
	duration time.Duration
	rounds   []round
}

// round is a set of faults that begin together and last for hold, followed by a fault-free period of rest.
type round struct {
	faults []fault
	hold   time.Duration
	rest   time.Duration
}

// fault is one failure injected into some nodes. For a partition, nodes[split:] is the other side.
type fault struct {
	kind  string
	nodes []int
	split int
	// delay, jitter and loss (per 1000 packets) describe a slow network.
	delay, jitter time.Duration
	loss          int
}

// newPlan deals faults from a shuffled deck, so that every kind occurs before the deck repeats, starting with one fault
// per target. A third of the rounds that destroy no store get an additional network fault. If only is not empty, it
// restricts the deck to those kinds.
func newPlan(seed uint64, nodes int, duration time.Duration, only []string) *plan {
	p := &plan{seed: seed, nodes: nodes, duration: duration}
	rng := rand.New(rand.NewPCG(seed, 0))
	var deck []string
	for spent := time.Duration(0); spent < duration; {
		if len(deck) == 0 {
			deck = oneOfEach(shuffled(rng, only))
		}
		r := round{hold: between(rng, 3*time.Second, 8*time.Second), rest: between(rng, 2*time.Second, 4*time.Second)}
		name := deck[0]
		deck = deck[1:]
		r.faults = append(r.faults, kinds[name].draw(rng, name, nodes))
		if kinds[name].target != links && !kinds[name].destroys && rng.IntN(3) == 0 {
			name := networkKinds[rng.IntN(len(networkKinds))]
			r.faults = append(r.faults, kinds[name].draw(rng, name, nodes))
		}
		if name == "join" {
			nodes = maxNodes
		}
		p.rounds = append(p.rounds, r)
		spent += r.hold + r.rest + kinds[name].takes
	}
	return p
}

func shuffled(rng *rand.Rand, only []string) []string {
	var deck []string
	for _, name := range deckKinds {
		if len(only) == 0 || slices.Contains(only, name) {
			deck = append(deck, name)
		}
	}
	rng.Shuffle(len(deck), func(i, j int) { deck[i], deck[j] = deck[j], deck[i] })
	return deck
}

// oneOfEach moves the first card of each target to the front.
func oneOfEach(deck []string) []string {
	var first, rest []string
	met := map[target]bool{}
	for _, name := range deck {
		if t := kinds[name].target; !met[t] {
			met[t] = true
			first = append(first, name)
		} else {
			rest = append(rest, name)
		}
	}
	return append(first, rest...)
}

func between(rng *rand.Rand, from, to time.Duration) time.Duration {
	return from + time.Duration(rng.Int64N(int64(to-from))).Round(10*time.Millisecond)
}

// write prints the plan, one round per line.
func (p *plan) write(out io.Writer) {
	fmt.Fprintf(out, "plan of seed %d, %s: %d rounds\n", p.seed, p.duration, len(p.rounds))
	for i, r := range p.rounds {
		fmt.Fprintf(out, "  %2d. %s\n", i+1, r)
	}
}

func (r round) String() string {
	var words []string
	for _, f := range r.faults {
		words = append(words, f.String())
	}
	return fmt.Sprintf("%s, for %s, then rest for %s", strings.Join(words, " and "), r.hold, r.rest)
}

func (f fault) String() string {
	text := f.kind
	switch {
	case f.split > 0:
		text += fmt.Sprintf(" %v|%v", f.nodes[:f.split], f.nodes[f.split:])
	case len(f.nodes) > 0:
		text += fmt.Sprintf(" %v", f.nodes)
	}
	if f.delay > 0 {
		text += fmt.Sprintf(" by %s±%s, %d‰ lost", f.delay, f.jitter, f.loss)
	}
	return text
}

// destroys reports whether a store loses acknowledged writes, in which case the cluster must converge before the next
// round.
func (r round) destroys() bool {
	for _, f := range r.faults {
		if kinds[f.kind].destroys {
			return true
		}
	}
	return false
}
