package clustertest

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster/rebalance"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/internal/testkit"
)

// ringChange is something that an operator does to a node, and to a spare one that has yet to start.
type ringChange struct {
	name   string
	serves bool // the node keeps its clients
	gained int  // members
	begin  func(c *comparison, node, spare int)
}

var ringChanges = []ringChange{
	{"join", true, 1, func(c *comparison, _, spare int) { c.Start(spare) }},
	{"leave", false, -1, func(c *comparison, node, _ int) { c.commit(node, rebalance.Change{Kind: rebalance.Leave}) }},
	{"weight", true, 0, func(c *comparison, node, _ int) {
		c.commit(node, rebalance.Change{Kind: rebalance.Weight, Weight: 3})
	}},
	{"remove", false, -1, func(c *comparison, node, _ int) {
		c.Crash(node)
		c.commit(node, rebalance.Change{Kind: rebalance.Remove})
	}},
	{"replace", false, 0, func(c *comparison, node, spare int) {
		c.Crash(node)
		c.Standby(spare)
		c.Start(spare)
		c.commit(node, rebalance.Change{Kind: rebalance.Replace, By: string(c.Nodes[spare].ID)})
	}},
	{"new disk", false, 0, func(c *comparison, node, _ int) {
		c.Crash(node)
		c.Wipe(node)
		c.Start(node)
	}},
}

// The workloads keep their invariants, and get no errors, through all phases of a ring change.
func TestWorkloadsDuringRingChanges(t *testing.T) {
	layouts := []string{"three", "five", "all serial", "strict", "W=3"}
	for round := range (*comparisons + 2) / 3 {
		seed := testkit.Seed + round
		for i, change := range ringChanges {
			layout := layouts[(seed+uint64(i))%uint64(len(layouts))]
			withLayout(t, fmt.Sprint(layout, "/", change.name, "/", seed), tolerantLayouts[layout], change.test)
		}
	}
}

// With fewer than N nodes the quorums change too, and a single node neither votes nor locks.
func TestWorkloadsWhileQuorumsChange(t *testing.T) {
	join, leave := ringChanges[0], ringChanges[1]
	for _, from := range []struct {
		nodes  int
		w      uint8
		serial []string
		change ringChange
	}{
		{1, 2, nil, join}, {1, 2, []string{"*"}, join}, {2, 3, nil, join},
		{2, 2, nil, leave}, {2, 2, []string{"*"}, leave}, {3, 3, nil, leave},
	} {
		layout := func(c *Config) { c.Nodes, c.Settings.Quorum.W, c.SerialKeys = from.nodes, from.w, from.serial }
		for round := range (*comparisons + 2) / 3 {
			name := fmt.Sprint(from.nodes, from.serial, "/", from.change.name, "/", testkit.Seed+round)
			withLayout(t, name, layout, from.change.test)
		}
	}
}

func (change ringChange) test(c *comparison) {
	node, spare, except := c.anyMember(-1), c.Reserve(), -1
	if !change.serves {
		except = node
	}
	c.slowLinks(2 * roundTrip) // a change takes seconds
	load{c.someOf(workloads, 5), 3}.run(c, except, func() {
		time.Sleep(100 * roundTrip) // fake time
		c.t.Logf("node %d, at %s", node, time.Now().Format(secondsFormat))
		change.begin(c, node, spare)
		c.Await("the end of the change", func() bool { return c.isStable(len(c.members) + change.gained) })
		c.t.Logf("stable at %s", time.Now().Format(secondsFormat))
		time.Sleep(200 * roundTrip) // fake time
	})
	c.wantOrdered()
}

func (c *comparison) someOf(all map[string]workload, n int) map[string]workload {
	names, some := slices.Sorted(maps.Keys(all)), map[string]workload{}
	for _, i := range c.random.Perm(len(names))[:n] {
		some[names[i]] = all[names[i]]
	}
	return some
}

// commit requests a change of a node at another one.
func (c *comparison) commit(node int, change rebalance.Change) {
	change.Node = string(c.Nodes[node].ID)
	c.Await("the start of the change", func() bool { return c.Nodes[c.anyMember(node)].RingCommit(change) == nil })
}

// isStable reports whether so many members serve, and have nothing left to move.
func (c *comparison) isStable(members int) bool {
	stable := 0
	for _, n := range c.Nodes {
		if !n.Running() {
			continue
		}
		s, change := n.Status(), n.RingStatus()
		if len(s.Nodes) == members && s.Serves && s.Nodes[s.Self].State == ring.Member.String() &&
			change.Phase == "" && change.Leftover == 0 {
			stable++
		}
	}
	return stable == members
}

// A register applies its last change again when the ring changes, and a standalone store has no tombstone to absorb it.
func TestTheLastNodeRevivesNoSerialKey(t *testing.T) {
	const keys = 8
	for _, remove := range []string{"flushall", "del< k#>"} {
		withLayout(t, remove, func(c *Config) { c.Nodes = 2 }, func(c *comparison) {
			c.commit(1, rebalance.Change{Kind: rebalance.Leave})
			for i := 0; len(c.Nodes[0].Ring().Nodes()) > 1; i++ {
				if i%50 == 0 { // often enough to keep the registers busy
					c.repeat(0, keys, "<quorum serial -- incr k#;>")
				}
				time.Sleep(time.Millisecond) // fake time
			}
			c.repeat(0, keys, remove)
			time.Sleep(5 * time.Second) // fake time, until the registers are idle
			if got, _ := c.repeat(0, keys, "exists< k#>"); got != "(integer) 0" {
				c.t.Errorf("EXISTS: %s", got)
			}
		})
	}
}
