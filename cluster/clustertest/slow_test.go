package clustertest

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// All times in this file are fake.

const slowNode, untilSlow, untilRecovered = 2, 4 * time.Second, 8 * time.Second

// delayFrom delays all that a node sends.
func (c *clients) delayFrom(node int, by time.Duration) {
	for _, to := range c.Nodes {
		c.Net.SetDelay(c.Nodes[node].Host, to.Host, by)
	}
}

// wantSlow checks that every node finds these nodes slow, and gives slots to exactly the others.
func (c *clients) wantSlow(t *testing.T, want ...int) {
	t.Helper()
	for i, n := range c.Nodes {
		for _, m := range n.Status().Nodes {
			of := slices.Index(c.Nodes, c.byID(m.ID))
			if slow := slices.Contains(want, of); m.Slow != slow || (len(m.Slots) == 0) != slow {
				t.Errorf("to node %d, node %d has %d ranges of slots, and is slow: %t", i, of, len(m.Slots), m.Slow)
			}
		}
	}
}

func TestCommandsBypassASlowNode(t *testing.T) {
	for _, nodes := range []int{3, 4, 7} {
		for _, delay := range []time.Duration{50 * time.Millisecond, 600 * time.Millisecond} {
			t.Run(fmt.Sprint(nodes, "/", delay), func(t *testing.T) {
				onOrderedCluster(t, nodes, func(t *testing.T, c *clients) {
					c.wantQuickCommands(t)
					c.delayFrom(slowNode, delay)
					time.Sleep(untilSlow) // fake time
					c.wantSlow(t, slowNode)
					c.wantQuickCommands(t)

					c.delayFrom(slowNode, time.Millisecond)
					time.Sleep(untilRecovered) // fake time
					c.wantSlow(t)
					c.wantQuickCommands(t)
				})
			})
		}
	}
}

func (c *clients) wantQuickCommands(t *testing.T) {
	t.Helper()
	for _, line := range []string{
		"SET a# v", "GET a#", "INCR n#", "MSET a# v b# v", "MGET a# b#", "MULTI;INCR n#;INCR m#;EXEC",
		"RPUSH l# v;BLPOP l# 1", "QUORUM SERIAL;INCR s#", "DBSIZE", "SCAN 0", "PUBLISH c# v",
	} {
		for i := range 12 {
			began := time.Now()
			got := fmt.Sprint(c.pipeline(i%2, commandsOf(strings.ReplaceAll(line, "#", itoa(i)))))
			if took := time.Since(began); took >= 50*time.Millisecond || strings.Contains(got, "(error)") {
				t.Errorf("%s, key %d: %s after %s", line, i, got, took)
			}
		}
	}
}

func TestOnlyAnOutlierIsSlow(t *testing.T) {
	const delay = 100 * time.Millisecond
	for name, fault := range map[string]func(*clients){
		"all links":           func(c *clients) { c.slowLinks(delay) },
		"one link":            func(c *clients) { c.Net.SetDelay(c.Nodes[0].Host, c.Nodes[1].Host, delay) },
		"two of three nodes":  func(c *clients) { c.delayFrom(0, delay); c.delayFrom(1, delay) },
		"below the threshold": func(c *clients) { c.delayFrom(slowNode, 15*time.Millisecond) },
		"one pause":           func(c *clients) { c.Stall(slowNode, time.Second) },
	} {
		t.Run(name, func(t *testing.T) {
			onOrderedCluster(t, 3, func(t *testing.T, c *clients) {
				fault(c)
				for range 3 {
					time.Sleep(untilSlow) // fake time
					c.wantSlow(t)
				}
			})
		})
	}
}

func TestSlowNodeStillCountsTowardsQuorums(t *testing.T) {
	onOrderedCluster(t, 3, func(t *testing.T, c *clients) {
		c.delayFrom(slowNode, 50*time.Millisecond)
		time.Sleep(untilSlow) // fake time
		c.wantSlow(t, slowNode)
		c.Crash(1)
		for i := range 12 {
			c.wantWords(t, 0, strings.ReplaceAll("SET k# 1;INCR k#;GET k#", "#", itoa(i)), "OK", "(integer) 2", "2")
		}
	})
}

// Clients of all nodes, the slow one included, use one of its slots while that moves away and back.
func TestSlotKeepsOneOrderWhileItsNodeIsSlow(t *testing.T) {
	bothWays(t, func(t *testing.T, config Config) {
		synctest.Test(t, func(t *testing.T) {
			config.Nodes = 3
			c := newClients(t, config)
			defer c.Close()
			c.slowLinks(time.Millisecond)
			slow, end := c.preferred("n")[0], time.Now().Add(2*untilSlow+untilRecovered)
			var given sync.Map
			var running sync.WaitGroup
			for node := range 3 {
				running.Go(func() {
					for ; time.Now().Before(end); time.Sleep(5 * time.Millisecond) { // fake time
						reply := c.do(node, []string{"INCR", "n"})[0]
						if _, twice := given.Swap(reply, true); twice || !strings.HasPrefix(reply, "(integer)") {
							t.Errorf("node %d replies %s; another has too: %t", node, reply, twice)
						}
					}
				})
			}
			running.Go(func() {
				for i := 0; time.Now().Before(end); i++ {
					c.wantWords(t, i%3, "SET {n}:own 1", "OK")
					c.wantWords(t, (i+1)%3, "INCR {n}:own", "(integer) 2")
				}
			})
			c.delayFrom(slow, 25*time.Millisecond)
			time.Sleep(2 * untilSlow) // fake time
			c.wantSlow(t, slow)
			c.delayFrom(slow, time.Millisecond)
			running.Wait()
			c.wantSlow(t)
		})
	})
}

// A publisher polls the other nodes for their subscriptions. Those calls must not pass for their latency.
func TestPublishingDoesNotDelayAFailover(t *testing.T) {
	onOrderedCluster(t, 3, func(t *testing.T, c *clients) {
		nodes := c.preferred("k")
		for range 20 {
			c.wantWords(t, nodes[1], "PUBLISH c v", "(integer) 0")
			time.Sleep(100 * time.Millisecond) // fake time, for the polls
		}
		c.Stall(nodes[0], lossLasts)
		began := time.Now()
		c.wantWords(t, nodes[1], "SET k v", "OK")
		if took := time.Since(began); took > 150*time.Millisecond {
			t.Errorf("the SET takes %s", took)
		}
		time.Sleep(lossLasts) // fake time, until the pause ends
	})
}
