package clustertest

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport/memnet"
)

// These tests cover orphaned writes in cluster/coordinator/DESIGN.md: the coordinator of k has stored a write that no
// other node has, and the write is retried elsewhere.

// onRepairedCluster runs a test on nodes with anti-entropy, which are a hop apart and past their startup.
func onRepairedCluster(t *testing.T, nodes int, test func(*testing.T, *clients)) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes, config.RepairRate = nodes, 8<<20
		c := newClients(t, config)
		defer c.Close()
		c.slowLinks(hop)
		time.Sleep(15 * time.Second) // of fake time
		test(t, c)
	})
}

// cutAll applies Cut or CutBoth to the links from a node.
func (c *clients) cutAll(cut func(from, to string, mode memnet.Mode), node int, mode memnet.Mode) {
	for i, other := range c.Nodes {
		if i != node {
			cut(c.Nodes[node].Host, other.Host, mode)
		}
	}
}

// isolateAfterCommit lets the coordinator of k store a write that is on its way there, and then ends its connections.
func (c *clients) isolateAfterCommit() {
	first := c.preferred("k")[0]
	before := c.raw(first, "k").Context.Digest()
	c.cutAll(c.Net.Cut, first, memnet.Silent)
	c.awaitStep("committed", func() bool { return c.raw(first, "k").Context.Digest() != before })
	c.cutAll(c.Net.CutBoth, first, memnet.Reset)
}

// orphan is isolateAfterCommit, and kills the coordinator. It returns the write's reply.
func (c *clients) orphan(reply <-chan string) string {
	first := c.preferred("k")[0]
	c.isolateAfterCommit()
	c.killProcess(first)
	c.Net.HealAll()
	return <-reply
}

func (c *clients) killProcess(node int) {
	c.Kill(node, 100)
	_ = c.Nodes[node].Store.Close() // it has lost its disk
}

func (c *clients) restartCleanly(node int) {
	c.Stop(node)
	c.Start(node)
}

func (c *clients) wantDeletedAfterRepair(t *testing.T, keys ...string) {
	t.Helper()
	c.Net.HealAll()
	c.AwaitConnected()
	time.Sleep(40 * time.Second) // of fake time
	for _, key := range keys {
		c.wantAtEach(t, "(nil)", "GET", key)
	}
}

// The stores that could tell the coordinator of a second attempt lose power before they have saved that.
func TestAWriteThatFellBackIsNotRunTwice(t *testing.T) {
	onOrderedCluster(t, 3, func(t *testing.T, c *clients) {
		nodes := c.preferred("k")
		c.fillDisk(nodes[1])
		c.fillDisk(nodes[2])
		c.do(nodes[0], strings.Fields("QUORUM R 1 -- SADD {k}other x"))
		c.SetFree(nodes[1], 1<<40)
		c.SetFree(nodes[2], 1<<40)
		c.awaitStep("with space", func() bool { // the leader learns of it only from its next vote
			return !c.Nodes[nodes[1]].Store.DiskNearlyFull() && !c.Nodes[nodes[2]].Store.DiskNearlyFull()
		})
		increment := c.begin(nodes[2], "QUORUM R 1 -- INCR k")
		c.awaitStep("fallen back", func() bool { return c.Nodes[nodes[2]].Stats().Ordered.Unordered > 0 })
		reply := c.orphan(increment)
		for _, other := range nodes[1:] {
			c.Crash(other)
			c.Start(other)
		}
		c.Start(nodes[0])
		c.AwaitConnected()
		if sum := c.settledSum(t, "k"); sum != 1 || !strings.Contains(reply, "NOQUORUM") {
			t.Errorf("INCR was answered %q, and the counter ends at %d", reply, sum)
		}
	})
}

func TestAnOrphanedWriteDoesNotUndoALaterDeletion(t *testing.T) {
	for name, meanwhile := range map[string]func(c *clients, first, second, third int){
		"a long outage": func(*clients, int, int, int) {
			time.Sleep(20 * time.Minute) // of fake time, more than a store keeps its promises
		},
		"a start without a network": func(c *clients, first, _, _ int) {
			c.cutAll(c.Net.CutBoth, first, memnet.Reset)
			c.Start(first)
			time.Sleep(5 * time.Second) // of fake time
			c.Stop(first)
			c.Net.HealAll()
		},
		"a restart of the others": func(c *clients, _, second, third int) {
			c.restartCleanly(second)
			c.restartCleanly(third)
		},
		"a late link to the second": func(c *clients, first, second, _ int) {
			c.Net.CutBoth(c.Nodes[first].Host, c.Nodes[second].Host, memnet.Silent)
		},
	} {
		t.Run(name, func(t *testing.T) {
			onRepairedCluster(t, 3, func(t *testing.T, c *clients) {
				nodes := c.preferred("k")
				if reply := c.orphan(c.begin(nodes[2], "MSET k v {k}2 v")); reply != "OK" {
					t.Fatalf("MSET: %s", reply)
				}
				c.wantWords(t, nodes[2], "DEL k {k}2", "(integer) 2")
				time.Sleep(time.Minute) // of fake time
				meanwhile(c, nodes[0], nodes[1], nodes[2])
				c.Start(nodes[0])
				time.Sleep(3 * time.Second) // of fake time
				c.wantDeletedAfterRepair(t, "k", "{k}2")
			})
		})
	}
}

func TestACutOffCoordinatorDoesNotUndoALaterDeletion(t *testing.T) {
	for name, meanwhile := range map[string]func(c *clients, first, second, third int){
		"it is used and restarted": func(c *clients, first, _, _ int) {
			c.do(first, []string{"INCR", "x"})
			c.restartCleanly(first)
		},
		"the others forget their promises": func(c *clients, _, second, third int) {
			c.restartCleanly(second)
			c.restartCleanly(third)
		},
	} {
		t.Run(name, func(t *testing.T) {
			onRepairedCluster(t, 3, func(t *testing.T, c *clients) {
				nodes := c.preferred("k")
				set := c.begin(nodes[2], "SET k v")
				c.isolateAfterCommit()
				if reply := <-set; reply != "OK" {
					t.Fatalf("SET: %s", reply)
				}
				c.wantWords(t, nodes[2], "DEL k", "(integer) 1")
				time.Sleep(20 * time.Second) // of fake time
				meanwhile(c, nodes[0], nodes[1], nodes[2])
				c.wantDeletedAfterRepair(t, "k")
			})
		})
	}
}

// The coordinator rolls back, the others drop their lists, and it loses power before its next periodic sync.
func TestARollbackSurvivesAPowerFailure(t *testing.T) {
	onRepairedCluster(t, 3, func(t *testing.T, c *clients) {
		nodes := c.preferred("k")
		set := c.begin(nodes[2], "SET k v")
		c.isolateAfterCommit()
		if reply := <-set; reply != "OK" {
			t.Fatalf("SET: %s", reply)
		}
		c.wantWords(t, nodes[2], "DEL k", "(integer) 1")
		time.Sleep(20 * time.Second) // of fake time
		c.Net.HealAll()
		c.Await("rolled back", func() bool { return c.holds(nodes[0], "k") == "-" })
		c.resetLinks(c.Nodes[nodes[0]]) // so that the others send their lists at once
		c.AwaitConnected()
		time.Sleep(20 * hop) // of fake time, for the acknowledgements
		c.Crash(nodes[0])
		c.Start(nodes[0])
		c.wantDeletedAfterRepair(t, "k")
	})
}

// A write of k was retried, and its coordinator has acknowledged that. It later dies with another write of k.
func TestAnEarlierRetryDoesNotRollBackPartOfATransaction(t *testing.T) {
	onRepairedCluster(t, 3, func(t *testing.T, c *clients) {
		nodes := c.preferred("k")
		first, other := nodes[0], c.keyOn(nodes...)
		set := c.begin(nodes[2], "SET k x")
		c.isolateAfterCommit()
		<-set
		c.Net.HealAll()
		c.AwaitConnected()
		time.Sleep(time.Minute) // of fake time
		c.wantWords(t, first, "MSET k old "+other+" old", "OK")
		before := c.raw(first, "k").Context.Digest()
		mset := c.begin(first, "MSET k new "+other+" new")
		c.awaitStep("committed", func() bool { return c.raw(first, "k").Context.Digest() != before })
		c.cutAll(c.Net.CutBoth, first, memnet.Reset)
		<-mset
		c.killProcess(first)
		c.Net.HealAll()
		c.Start(first)
		c.AwaitConnected()
		time.Sleep(40 * time.Second) // of fake time, for repair
		c.wantWords(t, nodes[1], "GET k; GET "+other, "new", "new")
	})
}

// The stores that promise have both changed the key before their restarts, long ago. They must not suspect those
// changes, or each would block the key and wait for the other.
func TestStoresThatHavePromisedDoNotBlockEachOther(t *testing.T) {
	onRepairedCluster(t, 5, func(t *testing.T, c *clients) {
		nodes := c.preferred("k")
		for _, primary := range nodes[:2] {
			c.Stop(primary)
			time.Sleep(15 * time.Second) // of fake time, until the next primary coordinates
			c.wantWords(t, nodes[3], "SET k old", "OK")
		}
		c.Start(nodes[0])
		c.Start(nodes[1])
		for _, primary := range nodes[1:3] {
			time.Sleep(time.Minute) // of fake time
			c.restartCleanly(primary)
		}
		time.Sleep(time.Minute) // of fake time
		c.orphan(c.begin(nodes[3], "SET k v"))
		c.resetLinks(c.Nodes[nodes[1]])
		for range 10 {
			time.Sleep(time.Second) // of fake time
			c.wantWords(t, nodes[3], "QUORUM STRICT -- GET k", "v")
		}
	})
}

// The coordinator returns while the stores that have promised are down. Only it and a fallback have its next write.
func TestALaterWriteIsNotTakenForAnOrphan(t *testing.T) {
	onRepairedCluster(t, 4, func(t *testing.T, c *clients) {
		nodes := c.preferred("k")
		c.orphan(c.begin(nodes[2], "SET k old"))
		time.Sleep(time.Minute) // of fake time
		c.Stop(nodes[1])
		c.Stop(nodes[2])
		c.Start(nodes[0])
		time.Sleep(time.Minute) // of fake time
		c.wantWords(t, nodes[0], "SET k new", "OK")
		c.Stop(nodes[3])
		c.restartCleanly(nodes[0])
		c.Start(nodes[1])
		c.Start(nodes[2])
		time.Sleep(time.Minute) // of fake time
		c.wantWords(t, nodes[0], "QUORUM R 3 -- GET k", "new")
	})
}

// A promise is made for a retry that then fails. The coordinator is left as the only holder of its next write.
func TestAFailedRetryRollsNothingBack(t *testing.T) {
	onRepairedCluster(t, 3, func(t *testing.T, c *clients) {
		nodes := c.preferred("k")
		c.cutAll(c.Net.CutBoth, nodes[2], memnet.Silent)
		if reply := <-c.begin(nodes[2], "SET k other"); !strings.Contains(reply, "NOQUORUM") {
			t.Fatalf("SET at a node that is cut off: %s", reply)
		}
		c.wantWords(t, nodes[0], "SET k new", "OK")
		c.Crash(nodes[1])
		time.Sleep(time.Minute) // of fake time
		c.Stop(nodes[0])
		c.Net.HealAll()
		c.Start(nodes[1])
		c.Start(nodes[0])
		time.Sleep(time.Minute) // of fake time
		c.wantWords(t, nodes[0], "QUORUM R 3 -- GET k", "new")
	})
}

// The W of a write decides whether it may be rolled back, not the write-quorum of its coordinator.
func TestAnOrphanedWriteIsRolledBackUnderWriteQuorumOne(t *testing.T) {
	withWeakWrites(t, func(t *testing.T, c *clients) {
		nodes := c.preferred("k")
		if reply := c.orphan(c.begin(nodes[2], "QUORUM W 2 -- SET k v")); reply != "OK" {
			t.Fatalf("SET: %s", reply)
		}
		c.wantWords(t, nodes[2], "QUORUM W 2 -- DEL k", "(integer) 1")
		time.Sleep(time.Minute) // of fake time
		c.Start(nodes[0])
		c.wantDeletedAfterRepair(t, "k")
	})
}

// The coordinator alone has acknowledged a write, shortly before the other stores make promises for its key.
func TestAWriteWithWOneIsNotTakenForAnOrphan(t *testing.T) {
	withWeakWrites(t, func(t *testing.T, c *clients) {
		nodes := c.preferred("k")
		c.cutAll(c.Net.Cut, nodes[0], memnet.Silent)
		c.wantWords(t, nodes[0], "SET k acknowledged", "OK")
		retried := c.begin(nodes[2], "QUORUM W 2 -- SET k v")
		time.Sleep(hop / 2) // of fake time; it does not arrive
		c.cutAll(c.Net.CutBoth, nodes[0], memnet.Reset)
		c.killProcess(nodes[0])
		c.Net.HealAll()
		if reply := <-retried; reply != "OK" {
			t.Fatalf("SET: %s", reply)
		}
		c.Start(nodes[0])
		c.AwaitConnected()
		time.Sleep(40 * time.Second) // of fake time, for repair
		if got := flat(c.do(nodes[1], []string{"SIBLINGS", "k"})); !strings.Contains(got, "acknowledged") {
			t.Errorf("the siblings are %s", got)
		}
	})
}

func withWeakWrites(t *testing.T, test func(*testing.T, *clients)) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes, config.RepairRate, config.Settings.Quorum = 3, 8<<20, ring.Quorum{R: 2, W: 1}
		c := newClients(t, config)
		defer c.Close()
		c.slowLinks(hop)
		time.Sleep(15 * time.Second) // of fake time
		test(t, c)
	})
}
