package clustertest

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport/memnet"
	"github.com/kindredkv/kindred/engine/object"
)

// A coordinator and a fallback, which have acknowledged a command between them, are heard by nobody. A node that is asked to run it in their place
// cannot know that, and must not.
func TestSilentStoresMayHoldTheEffect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes = 6
		c := newClients(t, config)
		defer c.Close()
		table, slot := c.Nodes[0].Ring(), object.SlotOf("k")
		first, fallback := c.index(table.Primaries(slot)[0]), c.index(table.Fallbacks(slot)[0])
		client := c.index(table.Fallbacks(slot)[2])
		for _, silent := range []int{first, fallback} {
			for i, n := range c.Nodes {
				if i != first && i != fallback {
					c.Net.Cut(c.Nodes[silent].Host, n.Host, memnet.Silent)
				}
			}
		}
		reply := c.do(client, []string{"QUORUM", "R", "1", "--", "INCR", "k"}) // which asks nobody first
		c.Net.HealAll()
		time.Sleep(30 * time.Second)
		for i := range c.Nodes {
			if got := c.do(i, []string{"GET", "k"}); !slices.Equal(got, []string{"1"}) {
				t.Errorf("INCR was answered %q, and GET at node %d %q", reply, i, got)
			}
		}
	})
}

// A coordinator stops in the middle of a command, and the replica that it has asked before lacks the key. When it goes on, that replica has been
// asked to run the command in its place. Read repair must not bring it the first one's effect.
func TestReadRepairTellsNothingUnsettled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes = 3
		c := newClients(t, config)
		defer c.Close()
		primaries := c.Nodes[0].Ring().Primaries(object.SlotOf("k"))
		first, second, client := c.index(primaries[0]), c.index(primaries[1]), c.index(primaries[2])
		c.do(first, []string{"SET", "k", "1"})
		time.Sleep(time.Second)
		c.forget(second, "k")
		c.StallAt(first, Running, 0, 300*time.Millisecond)
		reply := c.do(client, []string{"INCR", "k"})
		time.Sleep(30 * time.Second)
		for i := range c.Nodes {
			if got := c.do(i, []string{"GET", "k"}); !slices.Equal(reply, []string{"(integer) 2"}) || !slices.Equal(got, []string{"2"}) {
				t.Errorf("INCR of 1 was answered %q, and GET at node %d %q", reply, i, got)
			}
		}
	})
}

// A pop that finds nothing leaves no mark at other stores. Its client has been answered when the node that was asked to run it in the first one's place
// goes on, and hears nothing of that one. It must not pop what the client has pushed since.
func TestLaterAttemptsAreAbandoned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes = 3
		c := newClients(t, config)
		defer c.Close()
		primaries := c.Nodes[0].Ring().Primaries(object.SlotOf("k"))
		first, second, client := c.index(primaries[0]), c.index(primaries[1]), c.index(primaries[2])
		c.Net.CutBoth(c.Nodes[first].Host, c.Nodes[second].Host, memnet.Silent)
		c.StallAt(first, Running, 1, 200*time.Millisecond)
		c.Stall(second, time.Second)
		if reply := c.do(client, []string{"LPOP", "k"}); !slices.Equal(reply, []string{"(nil)"}) {
			t.Errorf("LPOP of nothing: %q", reply)
		}
		if !c.Stalled(second) {
			t.Error("the second node goes on too early")
		}
		if reply := c.do(client, []string{"RPUSH", "k", "v"}); !slices.Equal(reply, []string{"(integer) 1"}) {
			t.Errorf("RPUSH: %q", reply)
		}
		time.Sleep(2 * time.Second)
		c.Net.HealAll()
		time.Sleep(30 * time.Second)
		if reply := c.do(client, []string{"LRANGE", "k", "0", "-1"}); !slices.Equal(reply, []string{"v"}) {
			t.Errorf("LRANGE: %q", reply)
		}
	})
}

// index is the place of a node among all.
func (c *Cluster) index(id ring.NodeID) int {
	return slices.IndexFunc(c.Nodes, func(n *Node) bool { return n.ID == id })
}

// A coordinator is lost with a command, and the third replica answers late. The second runs the command in its place, and waits for that answer. Two of
// three nodes are well, so the client gets its reply.
func TestTheNextCoordinatorWaitsForALateReplica(t *testing.T) {
	const link = 10 * time.Millisecond
	for name, lost := range map[string]time.Duration{"before it got the command": link / 2, "after one store got the effect": 2*link + link/2} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				config := DefaultConfig()
				config.Nodes = 3
				c := newClients(t, config)
				defer c.Close()
				primaries := c.Nodes[0].Ring().Primaries(object.SlotOf("k"))
				first, second, third := c.index(primaries[0]), c.index(primaries[1]), c.index(primaries[2])
				c.do(first, []string{"RPUSH", "k", "a", "b"})
				time.Sleep(time.Second)
				c.Net.SetDelay(c.Nodes[second].Host, c.Nodes[first].Host, link)
				c.Net.SetDelay(c.Nodes[first].Host, c.Nodes[third].Host, time.Second)
				c.Net.SetDelay(c.Nodes[third].Host, c.Nodes[second].Host, 3*config.Settings.HedgeDelay)
				time.AfterFunc(lost, func() { c.Crash(first) })
				if reply := c.do(second, []string{"RPOP", "k"}); !slices.Equal(reply, []string{"b"}) {
					t.Errorf("RPOP: %q", reply)
				}
				if reply := c.do(second, []string{"LRANGE", "k", "0", "-1"}); !slices.Equal(reply, []string{"a"}) {
					t.Errorf("LRANGE: %q", reply)
				}
			})
		})
	}
}

// A step runs at a node that holds no replica of its key. While all primaries answer, that node's store is none of the W: a read may ask any R primaries.
func TestAStepIsAcknowledgedByPrimaries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		c := newClients(t, config)
		defer c.Close()
		table, slot := c.Nodes[0].Ring(), object.SlotOf("k")
		client, primaries := c.index(table.Fallbacks(slot)[0]), table.Primaries(slot)
		for _, id := range primaries[1:] {
			c.Net.SetDelay(c.Nodes[client].Host, c.Nodes[c.index(id)].Host, config.Settings.HedgeDelay/20)
		}
		if reply := c.do(client, []string{"MSETNX", "k", "v", "other", "v"}); !slices.Equal(reply, []string{"(integer) 1"}) {
			t.Fatalf("MSETNX: %q", reply)
		}
		holders := 0
		for _, id := range primaries {
			if c.holds(c.index(id), "k") == "v" {
				holders++
			}
		}
		if holders < int(config.Settings.Quorum.W) {
			t.Errorf("%d primaries hold what is acknowledged", holders)
		}
	})
}
