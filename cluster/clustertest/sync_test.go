package clustertest

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/engine"
)

// onSyncingCluster runs a test on three nodes with appendfsync always, once with an ordinary key and once with a serial
// one.
func onSyncingCluster(t *testing.T, test func(t *testing.T, c *clients, key string)) {
	for _, key := range []string{"ordinary", "serial"} {
		t.Run(key, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				config := DefaultConfig()
				config.Nodes, config.Sync, config.SerialKeys = 3, engine.SyncAlways, []string{"serial"}
				c := newClients(t, config)
				defer c.Close()
				c.slowLinks(time.Millisecond)
				test(t, c, key)
			})
		})
	}
}

func (c *clients) count(t *testing.T, node int, key string, from, to int) {
	t.Helper()
	for n := from; n <= to; n++ {
		c.wantWords(t, node, "INCR "+key, fmt.Sprint("(integer) ", n))
	}
}

func TestEachNodeSyncsOnceForAVote(t *testing.T) {
	onSyncingCluster(t, func(t *testing.T, c *clients, key string) {
		const writes = 40
		c.count(t, 0, key, 1, 1) // the takeover
		for _, n := range c.Nodes {
			n.disk.syncs.Store(0)
		}
		c.count(t, 0, key, 2, 1+writes)
		for i, n := range c.Nodes {
			if syncs := n.disk.syncs.Load(); syncs < writes-1 || syncs > writes+2 {
				t.Errorf("node %d has synced %d times for %d writes", i, syncs, writes)
			}
		}
	})
}

// The leader has not synced the last change in its store, so only its register keeps it.
func TestVotesSurviveAPowerFailureAndALostDisk(t *testing.T) {
	for lost, role := range []string{"leader", "acceptor"} {
		t.Run(role, func(t *testing.T) {
			onSyncingCluster(t, func(t *testing.T, c *clients, key string) {
				primaries := c.preferred(key)
				c.Crash(primaries[2])
				c.count(t, primaries[0], key, 1, 5)
				c.Crash(primaries[0])
				c.Crash(primaries[1])
				c.Empty(primaries[lost])
				for i := range c.Nodes {
					c.Start(i)
				}
				c.Await("the key is readable", func() bool {
					return !strings.HasPrefix(c.do(primaries[2], []string{"GET", key})[0], "(")
				})
				c.wantWords(t, primaries[2], "GET "+key, "5")
			})
		})
	}
}

// A round with changes takes two syncs in sequence, the leader's and then an acceptor's. One without takes one. A
// transaction on several slots has three rounds: it prepares, commits, and applies its intents.
func TestSequentialSyncsOfOrderedWrites(t *testing.T) {
	const sync = 20 * time.Millisecond
	withSlowSyncsAt(t, [][]int{{0, 1, 2}}, syncsAlways, func(c trio, delaySyncs func(time.Duration)) {
		other := c.keyWhere(func(list []int) bool { return list[0] != c.nodes[0] })
		c.repeat(0, 0, "incr k;incr "+other) // the takeovers
		delaySyncs(sync)
		for line, want := range map[string]int{"incr k": 2, "multi;incr k;incr " + other + ";exec": 5} {
			for _, node := range c.nodes {
				time.Sleep(time.Second) // fake time, until the groups are idle
				got, rounds := c.repeat(node, 0, line)
				if syncs := rounds / int(sync/roundTrip); syncs != want || strings.Contains(got, "error") {
					c.t.Errorf("%s at node %d: %q after %d syncs, want %d", line, node, got, syncs, want)
				}
			}
		}
	})
}
