package clustertest

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/keyspace"
	"github.com/kindredkv/kindred/cluster/ring"
)

// DBSIZE is right while slow anti-entropy repairs a node that was down, and includes the latest write.
func TestCountsBypassAStaleNode(t *testing.T) {
	for _, nodes := range []int{3, 5} {
		synctest.Test(t, func(t *testing.T) {
			config := DefaultConfig()
			config.Nodes, config.RepairRate = nodes, 256<<10
			c := newClients(t, config)
			defer c.Close()
			time.Sleep(time.Minute) // fake time
			c.Stop(2)
			keys, value := int64(0), strings.Repeat("v", 4000)
			for ; keys < 1500; keys++ {
				c.do(0, []string{"SET", fmt.Sprint(keys), value})
			}
			c.Start(2)
			c.AwaitConnected()
			for round := range 100 {
				c.do(round%nodes, []string{[]string{"SET", "SADD"}[round%2], fmt.Sprint(keys), "v"})
				keys++
				sum := int64(0)
				for i, n := range c.Nodes {
					whole, err := n.Count(t.Context(), 0, keyspace.Whole, 0, ring.Quorum{})
					own, ownErr := n.Count(t.Context(), 0, keyspace.Own, 0, ring.Quorum{})
					if sum += own.Keys; whole.Keys != keys || err != nil || ownErr != nil {
						t.Fatalf("node %d of %d counts %d of %d keys: %v, %v", i, nodes, whole.Keys, keys, err, ownErr)
					}
				}
				if sum != keys {
					t.Fatalf("the own keys of %d nodes add up to %d of %d", nodes, sum, keys)
				}
				time.Sleep(300 * time.Millisecond) // fake time
			}
		})
	}
}
