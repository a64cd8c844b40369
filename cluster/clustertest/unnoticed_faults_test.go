package clustertest

import (
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport/memnet"
)

// disturbance begins something that affects one node, and returns what ends it.
type disturbance func(c *comparison, node int) (end func())

var disturbances = map[string]disturbance{
	"pause": func(c *comparison, node int) func() {
		lasts := time.Duration(1+c.random.IntN(200)) * time.Millisecond << c.random.IntN(5)
		c.Stall(node, lasts)
		over := time.After(lasts)
		return func() { <-over }
	},
	"kill": func(c *comparison, node int) func() {
		c.Kill(node, 100)
		_ = c.Nodes[node].Store.Close()
		return func() { c.Start(node) }
	},
	"stop": func(c *comparison, node int) func() {
		c.Stop(node)
		return func() { c.Start(node) }
	},
	"lost disk": func(c *comparison, node int) func() {
		c.Crash(node)
		c.Wipe(node)
		c.compare(node)
		c.Start(node)
		return func() {
			c.Await("the bootstrap", func() bool {
				c.compare(node)
				s := c.Nodes[node].Status()
				return s.Serves && s.Nodes[s.Self].State == ring.Member.String()
			})
			time.Sleep(5 * time.Second) // fake time, until all know it
		}
	},
	"slowness": func(c *comparison, node int) func() {
		c.delayFrom(node, 20*time.Millisecond<<c.random.IntN(3))
		for range 5 {
			c.compare(node)
			time.Sleep(500 * time.Millisecond) // fake time
		}
		return c.heal
	},
	"full disk": func(c *comparison, node int) func() {
		c.fillDisk(node)
		time.Sleep(time.Second) // fake time, until the others know it
		return func() {
			c.SetFree(node, 1<<30)
			c.Await("space", func() bool { return !c.Nodes[node].Store.DiskNearlyFull() })
		}
	},
	"isolation": func(c *comparison, node int) func() { return c.cutLinks(node, 1) },
	"some cuts": func(c *comparison, node int) func() { return c.cutLinks(node, 2) },
	"one link": func(c *comparison, node int) func() {
		other, mode := c.anyMember(node), memnet.Mode(c.random.IntN(2))
		c.Net.CutBoth(c.Nodes[node].Host, c.Nodes[other].Host, mode)
		c.note("cut from node %d in mode %d", other, mode)
		for range 5 {
			c.compare(-1) // both ends have a majority
		}
		return c.heal
	},
}

// replaceNode has a node join, and another leave.
func replaceNode(c *comparison, node int) func() {
	c.Add()
	c.slowLinks(roundTrip / 2)
	joined := len(c.Nodes) - 1
	for c.Nodes[joined].Joining() {
		c.compare(-1)
		time.Sleep(200 * time.Millisecond) // fake time
	}
	c.wantWords(c.t, node, "RING LEAVE "+string(c.Nodes[node].ID), "OK")
	c.members[slices.Index(c.members, node)] = joined
	return func() {
		c.Await("the departure", func() bool {
			c.compare(-1)
			return len(c.Nodes[joined].Status().Nodes) == len(c.members)
		})
		c.Stop(node)
	}
}

// cutLinks cuts each direction of a node's links with a chance of one in n.
func (c *comparison) cutLinks(node, n int) (heal func()) {
	mode := []memnet.Mode{memnet.Reset, memnet.Silent}[c.random.IntN(2)]
	for _, other := range c.members {
		for _, link := range [][2]int{{node, other}, {other, node}} {
			if other != node && c.random.IntN(n) == 0 {
				c.Net.Cut(c.Nodes[link[0]].Host, c.Nodes[link[1]].Host, mode)
				c.note("cut %v in mode %d", link, mode)
			}
		}
	}
	return c.heal
}

func (c *comparison) heal() {
	time.Sleep(2 * roundTrip) // fake time, so that both ends notice a reset
	c.Net.HealAll()
	c.slowLinks(roundTrip / 2)
}
