package clustertest

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/rebalance"
	"github.com/kindredkv/kindred/cluster/transport/memnet"
)

// TestANodeThatIsCutOffRemovesNobody asks a node that has lost all others to remove each of them, again and again while it finds
// out: gossip declares them dead one after the other, and the first of them must not go while the rest pass for alive.
func TestANodeThatIsCutOffRemovesNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Runner = func(*Node) cluster.Runner { return registers{} }
		c := New(t, config)
		defer c.Close()
		var others []string
		for _, n := range c.Nodes[1:] {
			others = append(others, n.Host)
		}
		c.Net.Partition(memnet.Silent, []string{c.Nodes[0].Host}, others)
		// Gossip of five nodes has given up all others well within a minute.
		for start := time.Now(); time.Since(start) < time.Minute; time.Sleep(50 * time.Millisecond) {
			for _, n := range c.Nodes[1:] {
				err := c.Nodes[0].RingCommit(rebalance.Change{Kind: rebalance.Remove, Node: string(n.ID)})
				if !errors.Is(err, rebalance.ErrChange) {
					t.Fatalf("after %s: %v", time.Since(start), err)
				}
			}
		}
	})
}
