package clustertest

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// With two of five nodes down, only some slots have a strict quorum. A command on many slots may be refused, or end in
// doubt, but CLUSTERDOWN says that it has changed none.
func TestClusterDownMeansThatNothingWasDone(t *testing.T) {
	const keys = 40
	for _, w := range []struct{ line, code string }{
		{"flushdb", "NOQUORUM"},
		{"flushall async", "NOQUORUM"},
		{"multi;flushdb;exec", "NOQUORUM"},
		{"eval redis.call('flushall') 0", "NOQUORUM"},
		{"multi;set k1 w;flushdb;exec", "CLUSTERDOWN"},
		{"del< k#>", "CLUSTERDOWN"},
		{"unlink< k#>", "CLUSTERDOWN"},
		{"mset< k# w>", "CLUSTERDOWN"},
		{"multi;<append k# w;>exec", "CLUSTERDOWN"},
	} {
		for node := range 3 {
			withLayout(t, fmt.Sprint(w.line, " at ", node), tolerantLayouts["strict"], func(c *comparison) {
				c.repeat(node, keys, "<set k# v;>")
				time.Sleep(2 * time.Second) // fake time, until all replicas have synced them
				c.Crash(3)
				c.Crash(4)
				time.Sleep(5 * time.Second) // fake time, until nobody waits for those nodes
				got, _ := c.repeat(node, keys, w.line)
				values, _ := c.repeat(node, keys, "<quorum r 1 -- get k#;>")
				changed := values != strings.TrimSpace(strings.Repeat("v ", keys))
				if !strings.Contains(got, "(error) "+w.code) || changed != (w.code == "NOQUORUM") {
					c.t.Errorf("the replies are %s, and the values %s", got, values)
				}
			})
		}
	}
}
