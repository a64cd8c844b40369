package clustertest

import (
	"fmt"
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster/transport/memnet"
	"github.com/kindredkv/kindred/internal/testkit"
)

// After a long absence a node's connections return one by one. Reads must see all writes meanwhile.
func TestWorkloadsWhileANodeReconnects(t *testing.T) {
	absences := map[string]func(c *comparison, node int){
		"rejected":    func(c *comparison, node int) { c.isolate(node, memnet.Reset) },
		"dropped":     func(c *comparison, node int) { c.isolate(node, memnet.Silent) },
		"wrong clock": func(c *comparison, node int) { c.SetClock(node, time.Minute) },
	}
	for round := range *comparisons {
		for name, begin := range absences {
			withLayout(t, fmt.Sprint(name, "/", testkit.Seed+round), tolerantLayouts["five"], func(c *comparison) {
				node := c.anyMember(-1)
				begin(c, node)
				time.Sleep(time.Duration(3000+c.random.IntN(9000)) * time.Millisecond) // fake time
				c.returnUnderLoad(node)
			})
		}
	}
}

func (c *comparison) isolate(node int, mode memnet.Mode) {
	for _, other := range c.Nodes {
		c.Net.CutBoth(c.Nodes[node].Host, other.Host, mode)
	}
}

func (c *comparison) returnUnderLoad(node int) {
	some := map[string]workload{"plain": ownKeys, "incr": workloads["incr"], "rpush": workloads["rpush"]}
	load{some, 4}.run(c, node, func() {
		time.Sleep(20 * roundTrip) // fake time
		c.heal()
		c.SetClock(node, 0)
		c.AwaitConnected()
		time.Sleep(50 * roundTrip) // fake time
	})
	c.wantOrdered()
}
