package clustertest

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/engine"
)

// withSlowSyncs runs a test on serial keys, for each majority of slow disks.
func withSlowSyncs(t *testing.T, test func(c trio, delaySyncs func(time.Duration))) {
	for _, slow := range [][]int{{1, 2}, {0, 1}, {0, 1, 2}} {
		t.Run(fmt.Sprint("slow ", slow), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				config := DefaultConfig()
				config.Nodes, config.SerialKeys = 3, []string{"*"}
				c := newClients(t, config)
				defer c.Close()
				c.slowLinks(time.Millisecond)
				nodes := c.preferred("k")
				delaySyncs := func(by time.Duration) {
					for _, place := range slow {
						c.DelayVotes(nodes[place], by)
					}
				}
				test(trio{c, t, nodes}, delaySyncs)
				delaySyncs(0)
				time.Sleep(time.Minute) // fake time, until the last slow sync has ended
			})
		})
	}
}

// awaitReply repeats a command until it succeeds.
func (c trio) awaitReply(place int, line, want string) {
	c.t.Helper()
	c.Await(line+" answered", func() bool {
		got, _ := c.repeat(c.nodes[place], 0, line)
		return got == want
	})
}

func TestTakeoverOutlastsSlowSyncs(t *testing.T) {
	for _, delay := range []time.Duration{3 * time.Second, 12 * time.Second} {
		for place := range 3 {
			withSlowSyncs(t, func(c trio, delaySyncs func(time.Duration)) {
				delaySyncs(delay)
				c.awaitReply(place, "get k", "(nil)")
			})
		}
	}
}

// A leader votes last on its first change, when its own request is already older than a timeout.
func TestFirstSerialWriteWaitsForSlowSyncs(t *testing.T) {
	for place := range 2 {
		withSlowSyncs(t, func(c trio, delaySyncs func(time.Duration)) {
			c.want(place, "get k", "(nil)")
			delaySyncs(3 * time.Second)
			c.wantWords(c.t, c.nodes[place], "set k v;get k", "OK", "v")
		})
	}
}

func TestSerialWritesWaitForSlowSyncs(t *testing.T) {
	withSlowSyncs(t, func(c trio, delaySyncs func(time.Duration)) {
		c.want(0, "set k 0", "OK")
		delaySyncs(3 * time.Second)
		var writers sync.WaitGroup
		for _, node := range c.nodes {
			writers.Go(func() {
				for range 5 {
					if got, _ := c.repeat(node, 0, "incr k"); !strings.HasPrefix(got, "(integer)") {
						c.t.Errorf("INCR at node %d: %s", node, got)
					}
				}
			})
		}
		writers.Wait()
		c.wantWords(c.t, c.nodes[1], "get k", "15")
	})
}

func TestSerialTransactionWaitsForSlowSyncs(t *testing.T) {
	withSlowSyncs(t, func(c trio, delaySyncs func(time.Duration)) {
		c.want(0, "mset k 0 a 0", "OK")
		delaySyncs(3 * time.Second)
		c.wantWords(c.t, c.nodes[2], "mset k x a y", "OK")
		c.awaitReply(1, "mget k a", "x y")
	})
}

func TestSerialCommandsFailWhileDisksHang(t *testing.T) {
	withSlowSyncs(t, func(c trio, delaySyncs func(time.Duration)) {
		c.want(0, "set k 0", "OK")
		delaySyncs(time.Minute)
		for _, node := range append(c.nodes, c.nodes...) {
			if got, _ := c.repeat(node, 0, "set k 1"); !strings.HasPrefix(got, "(error)") {
				c.t.Errorf("SET at node %d: %s", node, got)
			}
		}
		delaySyncs(0)
		c.awaitReply(1, "set k 2", "OK")
	})
}

// onSlowDisks runs a test on real time, because locks are held while the member records are saved.
func onSlowDisks(t *testing.T, test func(*clients)) {
	config := DefaultConfig()
	config.Nodes, config.Sync, config.Settings.Timeout = 3, engine.SyncNever, 400*time.Millisecond
	c := newClients(t, config)
	for i := range c.Nodes {
		c.DelaySyncs(i, 5*config.Settings.Timeout/2)
	}
	test(c)
	for i := range c.Nodes {
		c.DelaySyncs(i, 0)
		c.Stop(i)
	}
}

func TestSwapWaitsForSlowSyncs(t *testing.T) {
	onSlowDisks(t, func(c *clients) {
		c.wantWords(t, 0, "set k v", "OK")
		for node := range 2 { // at most one is the claimant
			c.wantWords(t, node, fmt.Sprint("swapdb ", node, " ", node+1), "OK")
			c.wantWords(t, 2, fmt.Sprint("select ", node+1, ";get k"), "OK", "v")
		}
	})
}
