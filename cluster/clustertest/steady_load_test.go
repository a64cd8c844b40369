package clustertest

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// steadyLoad has clients of some nodes repeat a line, in which @ is the client's number, until stop is called. They are
// staggered, so that some command is always in progress.
func (c *clients) steadyLoad(t *testing.T, nodes []int, line string) (stop func()) {
	const clients = 8
	var over atomic.Bool
	var running sync.WaitGroup
	for i := range clients {
		running.Go(func() {
			for own := strings.ReplaceAll(line, "@", itoa(i)); !over.Load(); {
				if got, _ := c.repeat(nodes[i%len(nodes)], 0, own); strings.Contains(got, "(error)") {
					t.Errorf("%s: %s", own, got)
				}
			}
		})
		time.Sleep(roundTrip * 37 / 100) // fake time would otherwise keep the clients in lockstep
	}
	return func() {
		over.Store(true)
		running.Wait()
	}
}

// wantPrompt runs a line several times at each node. It must succeed within a number of round trips.
func (c *clients) wantPrompt(t *testing.T, line string, longest int) {
	t.Helper()
	for i := range 3 * len(c.Nodes) {
		got, rounds := c.repeat(i%len(c.Nodes), 0, line)
		if strings.Contains(got, "(error)") || rounds > longest {
			t.Errorf("%s: %s after %d round trips", line, got, rounds)
		}
	}
}

// A strict SET reads first, so the slot always has a write that is planned and has not run.
func TestLocksDoNotWaitForLaterWritesOfTheirSlot(t *testing.T) {
	withDistantNodes(t, func(t *testing.T, c *clients) {
		defer c.steadyLoad(t, c.preferred("q")[:1], "quorum strict -- set {q}@ v")()
		c.wantPrompt(t, "mset {q}x 1 other 1", 10)
	})
}

// The MSETs share a slot but no key, so one of them always holds the gate.
func TestTransactionsLetOrderedWritesTakeTheirTurn(t *testing.T) {
	withDistantNodes(t, func(t *testing.T, c *clients) {
		defer c.steadyLoad(t, c.preferred("q"), "mset {q}@ v other@ v")()
		c.wantPrompt(t, "incr {q}n", 30)
		c.wantPrompt(t, "multi;incr {q}n;incr n;exec", 30)
	})
}

// The wide MSET finds a waiter at some gate on nearly every try, so it must queue instead of retrying.
func TestWideTransactionsTakeTheirTurnOnBusySlots(t *testing.T) {
	onOrderedCluster(t, 3, func(t *testing.T, c *clients) {
		c.slowLinks(2 * roundTrip)
		const slots = 6
		for i := range slots {
			for _, line := range []string{"mset {#}@ v other#-@ v", "incr {#}n@", "set {#}@ v"} {
				defer c.steadyLoad(t, []int{0, 1, 2}, strings.ReplaceAll(line, "#", itoa(i)))()
			}
		}
		c.wantPrompt(t, repeatParts("mset< {#}wide v>", slots), 500)
	})
}

// Whenever the MULTI gets its turn at a gate, so do INCRs, and it has to wait for their round of votes.
func TestWideOrderedTransactionKeepsItsTurn(t *testing.T) {
	onOrderedCluster(t, 3, func(t *testing.T, c *clients) {
		c.slowLinks(8 * roundTrip)
		const slots = 6
		for i := range slots {
			for _, line := range []string{"mset {#}@ v other#-@ v", "incr {#}n@"} {
				defer c.steadyLoad(t, []int{0, 1, 2}, strings.ReplaceAll(line, "#", itoa(i)))()
			}
		}
		c.wantPrompt(t, repeatParts("multi;<incr {#}wide;>exec", slots), 1000)
	})
}

// The batch log always has an entry with other keys of the slot.
func TestBatchLogHoldsBackNoTombstonesOfOtherKeys(t *testing.T) {
	withLayout(t, "five", tolerantLayouts["five"], func(c *comparison) {
		nodes := c.preferred("q")
		c.slowLinks(5 * roundTrip)
		defer c.steadyLoad(c.t, nodes, "mset {q}beat@ 1 other@ 1")()
		c.repeat(nodes[0], 10, "<set {q}# v;del {q}#;>")
		c.Await("without tombstones", func() bool { return c.Nodes[nodes[0]].Store.Tombstones(nil) == 0 })
	})
}
