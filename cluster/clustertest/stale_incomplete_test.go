package clustertest

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// restartAfterUnheardRebuild restarts node 2 and then node 0 with empty stores, each when all are ready. Gossip has not
// told node 1 that node 2 is complete again, and node 0 gets its first records from node 1.
func restartAfterUnheardRebuild(c *clients) {
	ready := func(i int) { c.Await("ready", func() bool { return c.Nodes[i].Ready() == nil }) }
	c.Stop(2)
	c.Wipe(2)
	c.handoffRate.Store(0)
	c.Start(2)
	time.Sleep(time.Second) // fake time
	c.BlockGossip(1, true)
	c.handoffRate.Store(math.MaxInt64)
	ready(2)
	time.Sleep(300 * time.Millisecond) // fake time

	c.Stop(0)
	c.Wipe(0)
	c.Net.SetDelay(c.Nodes[2].Host, c.Nodes[0].Host, time.Millisecond)
	c.BlockGossip(1, false)
	c.Start(0)
	ready(0)
}

func TestRebuildAsksASourceThatWasIncomplete(t *testing.T) {
	t.Run("serial", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			config := DefaultConfig()
			config.Nodes, config.SerialKeys = 3, []string{"lock:*"}
			c := newClients(t, config)
			defer c.Close()
			do := func(line string) string { return c.do(0, strings.Fields(line))[0] }
			if got := do("SET lock:a v"); got != "OK" {
				t.Fatal(got)
			}
			restartAfterUnheardRebuild(c)
			time.Sleep(30 * time.Second) // fake time
			for i := range 3 {
				if got := do(fmt.Sprint("SET lock:", i, " w")); got != "OK" {
					t.Fatal(got)
				}
			}
		})
	})
	t.Run("two replicas", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			config := DefaultConfig()
			config.Nodes, config.Replicas, config.Settings.Quorum.R = 3, 2, 1
			c := newClients(t, config)
			defer c.Close()
			for i := range 100 {
				c.do(0, []string{"SET", fmt.Sprint("key-", i), "v"})
			}
			restartAfterUnheardRebuild(c)
			missing := 0
			for i := range 100 {
				if c.do(0, []string{"GET", fmt.Sprint("key-", i)})[0] == "(nil)" {
					missing++
				}
			}
			if missing > 0 {
				t.Errorf("%d keys are missing", missing)
			}
		})
	})
}
