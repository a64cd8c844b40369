package clustertest

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/transport/memnet"
)

// The coordinator runs a pipeline, but fails before its response arrives. The first command has changed nothing, and
// must not run again on top of the second.
func TestRetryDoesNotFollowLaterWritesOfItsPipeline(t *testing.T) {
	const long = "setrange k 20000 x" // a reply that is not recorded
	for _, row := range []struct{ before, line, want string }{
		{"ping", "get k;set k v", "(nil) OK"},
		{"ping", "set k u;get k;set k v;get k", "OK u OK v"},
		{"ping", "mget {k}a k;mset {k}a v k v", "(nil) (nil) OK"},
		{"ping", "del k;set k v", "(integer) 0 OK"},
		{"ping", "set k x xx;append k v", "(nil) (integer) 1"},
		{"ping", "expire k 0;setnx k v", "(integer) 0 (integer) 1"},
		{long, "get k;set k v", "(error) NOQUORUM too few replicas confirmed in time OK"},
	} {
		t.Run(row.line, func(t *testing.T) {
			bothWays(t, func(t *testing.T, config Config) {
				withLostResponses(t, config, row.before, func(t *testing.T, c *clients, nodes []int) {
					time.AfterFunc(10*roundTrip, func() { c.Stall(nodes[0], 3*time.Second) })
					if got, _ := c.repeat(nodes[2], 0, row.line); got != row.want {
						t.Errorf("%.100q, want %s", got, row.want)
					}
					c.wantWords(t, nodes[1], "get k", "v")
					c.Await("the end of the pause", func() bool { return !c.Stalled(nodes[0]) })
				})
			})
		})
	}
}

// The retry finds the record of the DEL at the first coordinator, and cannot tell that it has changed nothing.
func TestRetryFindsAReadBeforeAWriteWithoutChanges(t *testing.T) {
	bothWays(t, func(t *testing.T, config Config) {
		withLostResponses(t, config, "ping", func(t *testing.T, c *clients, nodes []int) {
			c.wantWords(t, nodes[2], "get k;del k", "(nil)", "(integer) 0")
		})
	})
}

// withLostResponses runs a test while nothing from the first primary of k reaches the third.
func withLostResponses(t *testing.T, config Config, before string, test func(*testing.T, *clients, []int)) {
	synctest.Test(t, func(t *testing.T) {
		config.Nodes = 3
		c := newClients(t, config)
		defer c.Close()
		c.slowLinks(roundTrip / 2)
		c.repeat(0, 0, before)
		time.Sleep(12 * time.Second) // fake time, until a plain SET need not read first
		nodes := c.preferred("k")
		c.Net.Cut(c.Nodes[nodes[0]].Host, c.Nodes[nodes[2]].Host, memnet.Silent)
		test(t, c, nodes)
	})
}
