package main

import (
	"math/rand/v2"
	"time"
)

// kind describes a kind of fault for the planner.
type kind struct {
	target target
	// destroys is true if a store loses acknowledged writes.
	destroys bool
	// takes is the fault's approximate duration in addition to the round's hold.
	takes time.Duration
	// pick chooses the affected nodes.
	pick func(rng *rand.Rand, f *fault, nodes int)
}

// target is what a fault affects. A short run covers each target once, time permitting. A fault of links may be
// combined with a fault of another target.
type target int

const (
	processes target = iota
	stores
	members
	links
)

// kinds lists the kinds of fault by name.
var kinds = map[string]kind{
	"kill":            {target: processes, pick: some(1, quorum, maxNodes), takes: 2 * time.Second},
	"pause":           {target: processes, pick: some(1, quorum)},
	"short pauses":    {target: processes, pick: some(startNodes), takes: 2 * time.Second},
	"power cut":       {target: processes, pick: some(1, quorum, maxNodes), takes: 3 * time.Second},
	"full disk":       {target: stores, pick: some(1), takes: 2 * time.Second},
	"rolling restart": {target: processes, pick: some(0), takes: 10 * time.Second},
	"wipe":            {target: stores, pick: slowed(some(quorum - 1)), destroys: true, takes: 10 * time.Second},
	"roll back":       {target: stores, pick: some(quorum - 1), destroys: true, takes: 15 * time.Second},
	"join":            {target: members, pick: theSpare, takes: 5 * time.Second},
	"leave":           {target: members, pick: theSpare, takes: 10 * time.Second},
	"remove":          {target: members, pick: some(quorum - 1), destroys: true, takes: 15 * time.Second},
	"replace":         {target: members, pick: some(quorum - 1), destroys: true, takes: 10 * time.Second},
	"halves":          {target: links, pick: halves(0)},
	"bridge":          {target: links, pick: halves(1)},
	"one way":         {target: links, pick: oneWay},
	"flapping":        {target: links, pick: halves(0)},
	"slow":            {target: links, pick: slowed(some(1, 2))},
}

// deckKinds is the deck that plans are dealt from. Kills, pauses and power cuts appear several times, because they vary
// in how many nodes they affect.
var deckKinds = []string{
	"kill", "kill", "kill", "pause", "pause", "short pauses", "power cut", "power cut", "full disk", "rolling restart",
	"wipe", "roll back", "join", "leave", "remove", "replace",
	"halves", "bridge", "one way", "flapping", "slow",
}

var networkKinds = []string{"halves", "bridge", "one way", "flapping", "slow"}

func (k kind) draw(rng *rand.Rand, name string, nodes int) fault {
	f := fault{kind: name}
	k.pick(rng, &f, nodes)
	return f
}

// some picks random nodes; their number is one of counts.
func some(counts ...int) func(*rand.Rand, *fault, int) {
	return func(rng *rand.Rand, f *fault, nodes int) {
		f.nodes = rng.Perm(nodes)[:min(nodes, counts[rng.IntN(len(counts))])]
	}
}

// theSpare picks the node that joins and leaves.
func theSpare(_ *rand.Rand, f *fault, _ int) { f.nodes = []int{startNodes} }

// halves splits the nodes into two sides, leaving between nodes on neither.
func halves(between int) func(*rand.Rand, *fault, int) {
	return func(rng *rand.Rand, f *fault, nodes int) {
		f.nodes = rng.Perm(nodes)[between:]
		f.split = 1 + rng.IntN(len(f.nodes)/2)
	}
}

// oneWay picks one or two nodes whose packets are dropped, either to all other nodes or to one.
func oneWay(rng *rand.Rand, f *fault, nodes int) {
	f.nodes, f.split = rng.Perm(nodes), 1+rng.IntN(2)
	if rng.IntN(2) == 0 {
		f.nodes = f.nodes[:f.split+1]
	}
}

// slowed adds a random delay, jitter and loss to a fault.
func slowed(pick func(*rand.Rand, *fault, int)) func(*rand.Rand, *fault, int) {
	return func(rng *rand.Rand, f *fault, nodes int) {
		pick(rng, f, nodes)
		f.delay = between(rng, 10*time.Millisecond, 310*time.Millisecond)
		f.jitter, f.loss = f.delay/4, rng.IntN(80)
	}
}
