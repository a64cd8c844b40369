package clustertest

import (
	"strings"
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster/transport/memnet"
)

// orphan kills the coordinator of k when only that has stored a write, which is on its way there. It returns the reply.
func (c *clients) orphan(reply <-chan string) string {
	nodes := c.preferred("k")
	for _, other := range nodes[1:] {
		c.Net.Cut(c.Nodes[nodes[0]].Host, c.Nodes[other].Host, memnet.Silent)
	}
	c.awaitStep("committed", func() bool { return len(c.raw(nodes[0], "k").Context) > 0 })
	c.Kill(nodes[0], 100)
	_ = c.Nodes[nodes[0]].Store.Close() // it has lost its disk
	for _, other := range nodes[1:] {
		c.Net.CutBoth(c.Nodes[nodes[0]].Host, c.Nodes[other].Host, memnet.Reset) // drops what was held back
	}
	c.Net.HealAll()
	return <-reply
}

// The stores that could tell the coordinator of a second attempt restart before it does.
func TestAWriteThatFellBackIsNotRunTwice(t *testing.T) {
	onOrderedCluster(t, 3, func(t *testing.T, c *clients) {
		nodes := c.preferred("k")
		c.fillDisk(nodes[1])
		c.fillDisk(nodes[2])
		c.do(nodes[0], strings.Fields("QUORUM R 1 -- SADD {k}other x"))
		c.SetFree(nodes[1], 1<<40)
		c.SetFree(nodes[2], 1<<40)
		time.Sleep(15 * time.Second) // of fake time; the leader learns of the space only from its next vote
		increment := c.begin(nodes[2], "QUORUM R 1 -- INCR k")
		c.awaitStep("fallen back", func() bool { return c.Nodes[nodes[2]].Stats().Ordered.Unordered > 0 })
		reply := c.orphan(increment)
		for _, other := range nodes[1:] {
			c.Stop(other)
			c.Start(other)
		}
		c.Start(nodes[0])
		c.AwaitConnected()
		if sum := c.settledSum(t, "k"); sum != 1 || !strings.Contains(reply, "NOQUORUM") {
			t.Errorf("INCR was answered %q, and the counter ends at %d", reply, sum)
		}
	})
}

func TestAnOrphanedSetIsRolledBackAfterALongOutage(t *testing.T) {
	onOrderedCluster(t, 3, func(t *testing.T, c *clients) {
		nodes := c.preferred("k")
		time.Sleep(15 * time.Second) // of fake time, until the nodes are past their startup
		if reply := c.orphan(c.begin(nodes[2], "SET k v")); reply != "OK" {
			t.Fatalf("SET: %s", reply)
		}
		c.wantWords(t, nodes[2], "DEL k", "(integer) 1")
		time.Sleep(20 * time.Minute) // of fake time, more than a store keeps its promises
		c.Start(nodes[0])
		c.AwaitConnected()
		time.Sleep(30 * time.Second) // of fake time, for repair
		c.wantAtEach(t, "(nil)", "GET", "k")
	})
}
