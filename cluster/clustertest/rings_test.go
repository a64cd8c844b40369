package clustertest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport/memnet"
	"github.com/kindredkv/kindred/engine/object"
)

// cutAllBut cuts a node off from all others but one.
func (c *Cluster) cutAllBut(node, friend int) {
	for i, n := range c.Nodes {
		if i != node && i != friend {
			c.Net.CutBoth(c.Nodes[node].Host, n.Host, memnet.Silent)
		}
	}
}

// TestOldRingIsNoQuorum isolates a node while two others join, then lets it reach just one peer. For a key that has
// moved, those two are not a quorum: a read under the current ring would miss their write.
func TestOldRingIsNoQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes, config.Settings.Quorum.Strict = 3, ring.Strict
		c := newClients(t, config)
		defer c.Close()
		const stale, friend, other = 0, 1, 2
		c.BlockGossip(stale, true)
		c.cutAllBut(stale, stale)
		time.Sleep(4 * time.Second) // the others notice that it is cut off
		for range 2 {
			c.Add()
			joined := c.Nodes[len(c.Nodes)-1]
			c.Net.CutBoth(c.Nodes[stale].Host, joined.Host, memnet.Silent)
			c.Await("a member", func() bool { return !joined.Joining() && !c.Nodes[other].Ring().Changing() })
		}
		c.Net.HealBoth(c.Nodes[stale].Host, c.Nodes[friend].Host)
		c.Await("a connection to the friend",
			func() bool { return c.reaches(stale, friend) && c.reaches(friend, stale) })
		key := c.keyWithout(other, stale, friend)
		if reply := c.do(other, []string{"SET", key, "old"})[0]; reply != "OK" {
			t.Fatal(reply)
		}
		seen := c.do(stale, []string{"GET", key})[0]
		if seen != "old" && !strings.HasPrefix(seen, "(error)") {
			t.Errorf("a read by a ring that is no more shows %s", seen)
		}
		written := c.do(stale, []string{"SET", key, "new"})[0]
		if got := c.do(other, []string{"GET", key})[0]; written == "OK" && got != "new" {
			t.Errorf("a write by a ring that is no more is acknowledged, and a read shows %s", got)
		}
	})
}

// reaches reports whether a node has a connection to another.
func (c *clients) reaches(from, to int) bool {
	return slices.ContainsFunc(c.Nodes[from].Status().Nodes,
		func(n cluster.NodeStatus) bool { return n.ID == string(c.Nodes[to].ID) && n.Alive })
}

// keyWithout returns a key for which, in the ring of node at, none of the other nodes is a primary.
func (c *clients) keyWithout(at int, others ...int) string {
	for i := 0; ; i++ {
		key := fmt.Sprint("k", i)
		primaries := c.Nodes[at].Ring().Primaries(object.SlotOf(key))
		if !slices.ContainsFunc(others, func(o int) bool { return slices.Contains(primaries, c.Nodes[o].ID) }) {
			return key
		}
	}
}

// TestStaleWriterCatchesUp blocks a node's gossip while the ring changes. It learns of the change from the nodes that
// it writes to, and its clients notice nothing.
func TestStaleWriterCatchesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClients(t, DefaultConfig())
		defer c.Close()
		const stale = 0
		c.BlockGossip(stale, true)
		c.Add()
		joined := c.Nodes[len(c.Nodes)-1]
		written := 0
		for start := time.Now(); joined.Joining(); time.Sleep(5 * time.Millisecond) { // of fake time, between writes
			if time.Since(start) > awaitLimit {
				t.Fatal("the change does not come about")
			}
			if reply := c.do(stale, []string{"SET", fmt.Sprint("k", written), "v"})[0]; reply != "OK" {
				t.Fatalf("write %d: %s", written, reply)
			}
			if reply := c.do(stale, []string{"GET", fmt.Sprint("k", written)})[0]; reply != "v" {
				t.Fatalf("read %d: %s", written, reply)
			}
			written++
		}
		for i := range written {
			key := fmt.Sprint("k", i)
			held := 0
			for _, id := range joined.Ring().Primaries(object.SlotOf(key)) {
				if c.holds(slices.IndexFunc(c.Nodes, func(n *Node) bool { return n.ID == id }), key) == "v" {
					held++
				}
			}
			if held < 2 {
				t.Errorf("%s is on %d of its primaries", key, held)
			}
		}
	})
}
