package clustertest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster/keyspace"
)

// A key's coordinator decides on its eviction, so it must count the same uses as Redis, wherever a command runs.
func TestUsesCountAtTheCoordinator(t *testing.T) {
	const script = "eval return(redis.call('get',KEYS[1])) "
	for _, nodes := range []int{1, 3, 5} {
		withCoordinators(t, nodes, func(t *testing.T, c *clients) {
			for _, n := range c.Nodes {
				n.Usage.Use(keyspace.NewUsageTable(keyspace.Recency, 100, time.Now().UnixMilli()))
			}
			c.wantWords(t, 0, "mset a 1 b 2", "OK")
			check := func(line string, uses bool) {
				time.Sleep(1100 * time.Millisecond) // of fake time, so that the key is idle
				node := c.preferred("a")[nodes-1]
				c.do(node, []string{"mget", "b", "c"}) // the next report is delayed
				got := c.pipeline(node, commandsOf(line))
				time.Sleep(20 * time.Millisecond) // of fake time, for the report
				idle := c.do(node, []string{"object", "idletime", "a"})[0]
				if (idle == "(integer) 0") != uses || strings.Contains(fmt.Sprint(got), "error") {
					t.Errorf("%d nodes, %s: %q, and then the idle time is %s", nodes, line, got, idle)
				}
			}
			for _, line := range []string{
				"get a", "mget a b", "lcs a b", "multi;get a;exec", "multi;get a;get b;exec", "multi;get a;incr b;exec",
				script + "1 a", script + "2 a b", "touch a b", "multi;touch a;exec", "multi;touch a b;exec",
			} {
				check(line, true)
				check("client no-touch on;"+line, strings.Contains(line, "touch"))
			}
			for _, line := range []string{
				"exists a b", "multi;ttl a;exec", "multi;ttl a;get b;exec", "eval return 1 a",
			} {
				check(line, false)
			}
		})
	}
}
