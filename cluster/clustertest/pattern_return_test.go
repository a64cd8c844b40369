package clustertest

import (
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster/transport/memnet"
)

// A leader that misses both the removal and the return of a pattern must not trust its store afterwards.
func TestALeaderMissesThatAPatternWasAway(t *testing.T) {
	onOrderedCluster(t, 3, func(t *testing.T, c *clients) {
		nodes := c.preferred("k")
		leader, other := nodes[0], nodes[1]
		setPatterns := func(patterns ...string) {
			if err := c.Nodes[other].SetSerialKeys(patterns); err != nil {
				t.Fatal(err)
			}
			time.Sleep(50 * time.Millisecond) // fake time, until the connected nodes know
		}
		want := func(node int, reply string, args ...string) {
			t.Helper()
			if got := c.do(node, args)[0]; got != reply {
				t.Fatalf("%s at node %d: %q, want %q", args, node, got, reply)
			}
		}
		setPatterns("k")
		want(leader, "OK", "SET", "k", "old")
		time.Sleep(2 * time.Second)     // fake time, until the registers are idle
		want(leader, "old", "GET", "k") // after which the leader trusts its store
		time.Sleep(2 * time.Second)     // fake time, until it has stopped watching its acceptors

		c.Net.Partition(memnet.Reset, []string{c.Nodes[leader].Host},
			[]string{c.Nodes[other].Host, c.Nodes[nodes[2]].Host})
		c.BlockGossip(leader, true)
		setPatterns()
		want(other, "OK", "SET", "k", "new")
		setPatterns("k")
		c.Net.HealAll()
		c.AwaitConnected()
		want(leader, "new", "GET", "k")
	})
}
