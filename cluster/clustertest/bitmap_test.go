package clustertest

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// Small writes to a large object must stay small during and after a fault.

const bitmapBytes = 2 << 20

// withBitmap runs a test on a cluster in which "b" is a bitmap with its last bit set. list is its preference list.
func withBitmap(t *testing.T, nodes int, test func(t *testing.T, c *clients, list []int)) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes = nodes
		c := newClients(t, config)
		defer c.Close()
		list := c.preferred("b")
		c.setBits(t, list[0], 8*bitmapBytes-1, 1)
		c.slowLinks(time.Millisecond)
		time.Sleep(time.Second) // fake time, for replication
		test(t, c, list)
	})
}

func (c *clients) setBits(t *testing.T, node, first, n int) {
	t.Helper()
	for i := range n {
		c.wantWords(t, node, fmt.Sprint("SETBIT b ", first+i, " 1"), "(integer) 0")
	}
}

func TestABitmapIsCaughtUpFromTheBacklog(t *testing.T) {
	for _, test := range []struct {
		name        string
		nodes, down int
	}{
		{"its coordinator", 3, 0},
		{"a replica", 3, 2},
		{"with fallbacks", 5, 2},
	} {
		withBitmap(t, test.nodes, func(t *testing.T, c *clients, list []int) {
			before := c.Net.Sent()
			c.part(list[test.down], slices.Delete(slices.Clone(list), test.down, test.down+1)...)
			c.setBits(t, list[1], 0, 20)
			c.Net.HealAll()
			c.AwaitConnected()
			c.setBits(t, list[1], 20, 20)
			c.Await("equal", func() bool { return c.equal("b") })
			if sent := c.Net.Sent() - before; sent > bitmapBytes/2 {
				t.Errorf("%s: %d bytes were sent", test.name, sent)
			}
			if c.holds(list[test.down], "b") != c.holds(list[1], "b") {
				t.Errorf("%s: the replicas differ", test.name)
			}
		})
	}
}

// The third replica is not read from, and anti-entropy skips a key that keeps changing.
func TestABusyBitmapLosesItsSibling(t *testing.T) {
	withBitmap(t, 3, func(t *testing.T, c *clients, list []int) {
		c.part(list[2], list[:2]...)
		c.wantWords(t, list[2], "QUORUM R 1 W 1 -- SETBIT b 0 1", "(integer) 0")
		c.setBits(t, list[0], 0, 1)
		c.Net.HealAll()
		bit := 1
		for ; !c.reaches(list[0], list[2]); bit++ {
			c.setBits(t, list[0], bit, 1)
		}
		c.setBits(t, list[0], bit, 200)
		if own := c.raw(list[2], "b"); len(own.Cells[0].Versions) != 1 {
			t.Errorf("the replica has %d versions", len(own.Cells[0].Versions))
		}
	})
}

func TestSpareHintsOfACollectionAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClients(t, DefaultConfig())
		defer c.Close()
		list, length := c.preferred("l"), 500
		push := func(n int) {
			for range n {
				length++
				c.wantWords(t, list[0], "LPUSH l x", fmt.Sprint("(integer) ", length))
			}
		}
		c.fillList(list[0], "l", length)
		c.Crash(list[2])
		time.Sleep(time.Second) // fake time, until the others notice
		before := c.Net.Sent()
		push(100)
		if sent := c.Net.Sent() - before; sent > 8<<20 {
			t.Errorf("%d bytes were sent for 100 writes to 500 KB", sent)
		}

		c.Crash(list[1])        // the quorum now needs the hints
		time.Sleep(time.Second) // fake time
		push(30)
	})
}

func TestPatchesAreOrderedAndShareVotes(t *testing.T) {
	withBitmap(t, 3, func(t *testing.T, c *clients, list []int) {
		const writers = 30
		before := c.Nodes[list[0]].Stats().Ordered
		var running sync.WaitGroup
		for bit := range writers {
			running.Go(func() { c.setBits(t, list[0], bit, 1) })
		}
		running.Wait()
		after := c.Nodes[list[0]].Stats().Ordered
		if rounds := after.Rounds - before.Rounds; rounds == 0 || rounds > writers/3 || after.Unordered > 0 {
			t.Errorf("%d rounds and %d fallbacks", rounds, after.Unordered)
		}
	})
}
