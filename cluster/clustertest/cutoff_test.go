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

// TestANodeThatIsCutOffRemovesNobody repeatedly asks an isolated node to remove each of its peers while it is still
// detecting the partition. Gossip declares them dead one by one, and the first must not be removed while the rest still
// appear alive.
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
		// With five nodes, gossip declares all others dead well within a minute.
		for start := time.Now(); time.Since(start) < time.Minute; time.Sleep(50 * time.Millisecond) { // of fake time
			for _, n := range c.Nodes[1:] {
				err := c.Nodes[0].RingCommit(rebalance.Change{Kind: rebalance.Remove, Node: string(n.ID)})
				if !errors.Is(err, rebalance.ErrChange) {
					t.Fatalf("after %s: %v", time.Since(start), err)
				}
			}
		}
	})
}
