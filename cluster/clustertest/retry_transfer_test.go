package clustertest

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/rebalance"
	"github.com/kindredkv/kindred/engine/object"
)

// withBlockedTransfer runs a test on five nodes with 2 MB of data. block must hold up a ring change or a rebuild, and
// return how to release it. The cluster may send some pages a minute meanwhile.
func withBlockedTransfer(t *testing.T, block func(*clients) (release func())) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.FreeBytes = 1 << 30
		c := newClients(t, config)
		defer c.Close()
		c.writeLarge("a")
		release := block(c)
		c.wantIdle(10 << 20)
		release()
	})
}

// wantIdle lets a minute pass, and checks that the nodes send at most so many bytes in the next.
func (c *clients) wantIdle(limit uint64) {
	time.Sleep(time.Minute) // fake time
	before := c.Net.Sent()
	time.Sleep(time.Minute) // fake time
	if sent := c.Net.Sent() - before; sent > limit {
		c.t.Errorf("an idle cluster has sent %d bytes in a minute", sent)
	}
}

func (c *clients) awaitNoExtraCopies() {
	c.Await("rid of the extra copies", func() bool {
		stored := int64(0)
		for _, node := range c.Nodes {
			stored += node.Store.Keys(nil)
		}
		return stored == 3*200
	})
}

// leaveTowardsFullDisk blocks a leave, and returns how to release it.
func (c *clients) leaveTowardsFullDisk() (release func()) {
	c.SetFree(0, 1<<20)
	time.Sleep(2 * time.Second) // fake time, until the node has noticed
	c.beginLeave(4)
	return func() {
		c.SetFree(0, 1<<30)
		c.awaitMembers(4)
	}
}

func (c *clients) writeLarge(letter string) {
	c.repeat(1, 200, "<set k# "+strings.Repeat(letter, 10_000)+";>")
}

func (c *clients) beginLeave(node int) {
	leave := rebalance.Change{Kind: rebalance.Leave, Node: string(c.Nodes[node].ID)}
	c.Await("asked to leave", func() bool { return c.Nodes[1].RingCommit(leave) == nil })
}

func (c *clients) awaitMembers(n int) {
	c.Await("at rest", func() bool { return !c.Nodes[1].Ring().Changing() && len(c.Nodes[1].Ring().Nodes()) == n })
}

func TestJoinWithFullDiskBacksOff(t *testing.T) {
	withBlockedTransfer(t, func(c *clients) func() {
		joiner := c.Reserve()
		c.SetFree(joiner, 1<<20)
		c.Start(joiner)
		return func() {
			c.SetFree(joiner, 1<<30)
			c.awaitMembers(6)
		}
	})
}

func TestRebuildWithFullDiskBacksOff(t *testing.T) {
	withBlockedTransfer(t, func(c *clients) func() {
		keys := c.Nodes[0].Store.Keys(nil)
		c.Crash(0)
		c.Wipe(0)
		c.SetFree(0, 1<<20)
		c.Start(0)
		return func() {
			c.SetFree(0, 1<<30)
			c.Await("rebuilt", func() bool { return c.Nodes[0].Store.Keys(nil) == keys })
		}
	})
}

func TestLeaveTowardsFullDiskBacksOff(t *testing.T) {
	withBlockedTransfer(t, (*clients).leaveTowardsFullDisk)
}

// Slots are handed off in batches. The first has only tombstones, which a full disk accepts.
func TestLeaveThatFailsMidwayBacksOff(t *testing.T) {
	withBlockedTransfer(t, func(c *clients) func() {
		c.repeat(1, 200, "<del k#;>")
		for i := range 2000 {
			if key := "k" + itoa(i); (object.Key{Name: key}).Slot() < object.Slots*3/4 {
				c.do(1, []string{"set", key, "v"})
				c.do(1, []string{"del", key})
			} else {
				c.do(1, []string{"set", key, strings.Repeat("a", 4000)})
			}
		}
		return c.leaveTowardsFullDisk()
	})
}

func TestExtraCopiesForFullDiskBackOff(t *testing.T) {
	withBlockedTransfer(t, func(c *clients) func() {
		c.hintRate.Store(0)
		c.SetFree(0, 1<<20)
		time.Sleep(2 * time.Second) // fake time, until the node has noticed
		c.writeLarge("bb")
		c.Add()
		return func() {
			c.SetFree(0, 1<<30)
			c.awaitNoExtraCopies()
		}
	})
}

// The leaving node's copies soon differ from those of the primaries that are up.
func TestLeaveSendsNothingWhileAPrimaryIsDown(t *testing.T) {
	withBlockedTransfer(t, func(c *clients) func() {
		c.Net.SetDelay(c.Nodes[4].Host, c.Nodes[0].Host, 50*time.Millisecond)
		c.beginLeave(4)
		for !c.Nodes[4].Ring().Settling() {
			time.Sleep(time.Millisecond) // fake time; the state is brief
		}
		c.Crash(0)
		time.Sleep(10 * time.Second) // fake time, until all know of both
		c.writeLarge("b")
		return func() {
			c.Start(0)
			c.awaitMembers(4)
		}
	})
}

// A former primary keeps its copies while a primary is down. They soon differ from those of the other primaries.
func TestCopiesThatCannotBeDroppedAreSentOnce(t *testing.T) {
	onOrderedCluster(t, 4, func(t *testing.T, c *clients) {
		c.writeLarge("a")
		c.Crash(0)
		c.Add()
		time.Sleep(time.Minute) // fake time, until the ring is at rest
		c.writeLarge("b")
		c.wantIdle(2_000_000) // the size of the data
		c.Start(0)
		c.awaitNoExtraCopies()
	})
}
