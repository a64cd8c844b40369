package clustertest

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

// withOnlyCopyInHint runs a test in which a hint, which is on disk, is the only copy of k. All primaries are stopped.
func withOnlyCopyInHint(t *testing.T, replicas int, test func(t *testing.T, c *clients, primaries []int, holder int)) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes, config.Replicas, config.HintAge = replicas+1, replicas, 5*time.Minute
		config.Settings.Quorum.R, config.Settings.Quorum.W = 1, 1
		c := newClients(t, config)
		defer c.Close()
		c.slowLinks(hop)
		nodes := c.preferred("k")
		primaries, holder := nodes[:replicas], nodes[replicas]
		for _, primary := range primaries {
			c.Stop(primary)
		}
		time.Sleep(15 * time.Second) // of fake time, until the fallback coordinates
		c.wantWords(t, holder, "SET k v", "OK")
		time.Sleep(5 * time.Second) // of fake time, until the hint is synced
		test(t, c, primaries, holder)
	})
}

// powerCycleAfterReceipt starts a node, and cuts its power some time after k has reached it. It then starts it again.
func (c *clients) powerCycleAfterReceipt(node int, after time.Duration) {
	c.Start(node)
	for deadline := time.Now().Add(awaitLimit); c.holds(node, "k") != "v"; synctest.Wait() {
		if time.Now().After(deadline) {
			c.t.Fatal("the hint is not delivered")
		}
		time.Sleep(hop / 2) // of fake time, between polls
	}
	time.Sleep(after) // of fake time
	c.Crash(node)
	c.Start(node)
}

func TestAHintOutlivesAPowerFailureOfItsOwner(t *testing.T) {
	for after := range 5 {
		t.Run(fmt.Sprint(after, " hops later"), func(t *testing.T) {
			withOnlyCopyInHint(t, 1, func(t *testing.T, c *clients, primaries []int, holder int) {
				c.powerCycleAfterReceipt(primaries[0], time.Duration(after)*hop)
				c.Await("without hints", func() bool { return c.Nodes[holder].Store.HintStats().Keys == 0 })
				c.wantWords(t, primaries[0], "GET k", "v")
			})
		})
	}
}

// The transaction runs on the hint, and its owner acknowledges the result without a sync.
func TestATransactionKeepsAHintWithAnOlderWrite(t *testing.T) {
	withOnlyCopyInHint(t, 1, func(t *testing.T, c *clients, primaries []int, holder int) {
		rate := c.hintRate.Swap(0)
		c.Start(primaries[0])
		c.AwaitConnected()
		time.Sleep(15 * time.Second) // of fake time, until the owner coordinates
		line := "multi;append k x;set " + c.keyOn(holder, primaries[0]) + " 1;exec"
		if got, _ := c.repeat(holder, 0, line); got != "OK QUEUED QUEUED (integer) 2 OK" {
			t.Fatalf("%s: %s", line, got)
		}
		time.Sleep(150 * time.Millisecond) // of fake time, until a fresh hint would be released
		c.Crash(primaries[0])
		c.hintRate.Store(rate)
		c.Start(primaries[0])
		c.Await("without hints", func() bool { return c.Nodes[holder].Store.HintStats().Keys == 0 })
		c.wantWords(t, primaries[0], "GET k", "vx")
	})
}

// The first primary stays down. The second gets the expired hint in its place.
func TestAnExpiredHintOutlivesAPowerFailureOfItsRecipient(t *testing.T) {
	for after := range 5 {
		t.Run(fmt.Sprint(after, " hops later"), func(t *testing.T) {
			withOnlyCopyInHint(t, 2, func(t *testing.T, c *clients, primaries []int, holder int) {
				// The hint is left with one owner, and the second primary without the key.
				c.Start(primaries[1])
				c.Await("delivered", func() bool { return len(c.Nodes[holder].Store.HintStats().Owners) == 1 })
				c.forget(primaries[1], "k")
				c.Stop(primaries[1])
				time.Sleep(c.config.HintAge) // of fake time
				c.powerCycleAfterReceipt(primaries[1], time.Duration(after)*hop)
				c.Await("without hints", func() bool { return c.Nodes[holder].Store.HintStats().Keys == 0 })
				if got := c.holds(primaries[1], "k"); got != "v" {
					t.Errorf("the second primary holds %q", got)
				}
			})
		})
	}
}
