package clustertest

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/ring"
)

// A node that joins a small idle cluster becomes a member within a second of fake time, which excludes computation.
func TestJoiningAnIdleClusterTakesNoTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes = 1
		config.Runner = func(*Node) cluster.Runner { return registers{} }
		c := New(t, config)
		defer c.Close()
		if err := set(c.Nodes[0], "k", "v"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second) // the node is past its startup
		for i := 1; i < 6; i++ {
			start := time.Now()
			c.Add()
			c.Await("a member", func() bool { return !c.Nodes[i].Joining() })
			t.Logf("node %d is a member after %s", i, time.Since(start))
			if time.Since(start) > time.Second {
				t.Errorf("node %d is a member after %s", i, time.Since(start))
			}
		}
	})
}

// A node joins as quickly if its gossip reaches only one member, whichever that is.
func TestJoiningThoughGossipGetsToOneMember(t *testing.T) {
	for hears := range 3 {
		synctest.Test(t, func(t *testing.T) {
			config := DefaultConfig()
			config.Nodes = 3
			config.Runner = func(*Node) cluster.Runner { return registers{} }
			c := New(t, config)
			defer c.Close()
			time.Sleep(5 * time.Second) // the nodes are past their startup
			for i := range 3 {
				c.BlockGossip(i, i != hears)
			}
			start := time.Now()
			c.Add()
			c.Await("a member", func() bool { return !c.Nodes[3].Joining() })
			if took := time.Since(start); took > time.Second {
				t.Errorf("the node is a member after %s", took)
			}
			for i := range 3 {
				c.BlockGossip(i, false)
			}
		})
	}
}

// Empty nodes that start together immediately become members of one cluster, whichever is up first.
func TestNodesThatBeginTogetherTakeNoTime(t *testing.T) {
	for _, nodes := range []int{2, 3, 6} {
		synctest.Test(t, func(t *testing.T) {
			config := DefaultConfig()
			config.Nodes = 0
			config.Runner = func(*Node) cluster.Runner { return registers{} }
			c := New(t, config)
			defer c.Close()
			for range nodes {
				c.add(ring.Joining).founder = true
			}
			start := time.Now()
			for i := range nodes {
				c.Start(i)
				time.Sleep(20 * time.Millisecond) // stagger the starts
			}
			c.Await("ready", func() bool {
				return !slices.ContainsFunc(c.Nodes, func(n *Node) bool {
					return n.Ready() != nil ||
						n.Ring().Changing()
				})
			})
			took := time.Since(start)
			t.Logf("%d nodes are ready after %s", nodes, took)
			if took > time.Second {
				t.Errorf("%d nodes are ready after %s", nodes, took)
			}
			c.AwaitConnected()
		})
	}
}
