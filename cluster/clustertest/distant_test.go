package clustertest

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

// withLongRoundTrips runs a test on three nodes whose round trips take much of the request timeout.
func withLongRoundTrips(t *testing.T, patterns []string, test func(*testing.T, *clients)) {
	for _, roundTrip := range []time.Duration{150 * time.Millisecond, 300 * time.Millisecond} {
		t.Run(fmt.Sprint(roundTrip, patterns), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				config := DefaultConfig()
				config.Nodes, config.SerialKeys, config.Settings.Timeout = 3, patterns, 500*time.Millisecond
				c := newClients(t, config)
				defer c.Close()
				for i := range 20 {
					c.wantWords(t, 0, fmt.Sprint("set k", i, " v"), "OK")
				}
				c.slowLinks(roundTrip / 2)
				time.Sleep(30 * time.Second) // fake time, until the nodes have measured it
				test(t, c)
			})
		})
	}
}

func TestFlushWithLongRoundTrips(t *testing.T) {
	for _, patterns := range [][]string{nil, {"*"}} {
		withLongRoundTrips(t, patterns, func(t *testing.T, c *clients) {
			c.wantWords(t, 0, "flushall", "OK")
			c.slowLinks(time.Millisecond)
			c.wantWords(t, 1, "dbsize", "(integer) 0")
		})
	}
}

func TestSwapWithLongRoundTrips(t *testing.T) {
	withLongRoundTrips(t, nil, func(t *testing.T, c *clients) {
		for node := range 3 {
			c.wantWords(t, node, fmt.Sprint("swapdb ", node, " ", node+1), "OK")
		}
		c.wantWords(t, 0, "select 3;get k0", "OK", "v")
	})
}

func TestSettingsConvergeWithLongRoundTrips(t *testing.T) {
	withLongRoundTrips(t, nil, func(t *testing.T, c *clients) {
		c.Stop(2)
		if err := c.Nodes[0].Register().Set("missed", []byte("v")); err != nil {
			t.Fatal(err)
		}
		c.Start(2)
		c.AwaitConnected()
		c.Await("pulled", func() bool {
			_, ok := c.Nodes[2].Register().Get("missed")
			return ok
		})
	})
}

func TestNodesReconnectOverCongestedLinks(t *testing.T) {
	for _, roundTrip := range []time.Duration{1200 * time.Millisecond, 3 * time.Second} {
		for _, tunnels := range []bool{false, true} {
			t.Run(fmt.Sprint(roundTrip, " tunnels ", tunnels), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					config := DefaultConfig()
					config.Nodes, config.Tunnels, config.Settings.Timeout = 3, tunnels, 30*time.Second
					config.Settings.HedgeDelay = roundTrip / 10
					c := newClients(t, config)
					defer c.Close()
					c.resetLinks(c.Nodes...)
					c.slowLinks(roundTrip / 2)
					time.Sleep(time.Minute) // fake time
					for node := range c.Nodes {
						c.wantWords(t, node, "set k v;get k;incr n", "OK", "v", fmt.Sprint("(integer) ", node+1))
					}
				})
			})
		}
	}
}
