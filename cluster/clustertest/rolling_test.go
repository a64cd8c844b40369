package clustertest

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/transport/memnet"
)

// Three nodes are killed and restarted in sequence, a second apart, so both survivors have only just started. Their
// clients see no error and no long wait, and each increment counts once.
func TestRollingRestartsInQuickSuccession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes = 3
		c := newClients(t, config)
		defer c.Close()
		c.slowLinks(2 * time.Millisecond)
		var counts [6]atomic.Int64
		for round := range 6 {
			victim := round % 3
			var over atomic.Bool
			var clients sync.WaitGroup
			for i := range 12 {
				node, key := (victim+1+i%2)%3, fmt.Sprint("counter", i/2)
				clients.Go(func() {
					for !over.Load() {
						began := time.Now() // fake time
						reply := c.do(node, []string{"incr", key})[0]
						took := time.Since(began)
						if !strings.HasPrefix(reply, "(integer)") || took > 250*time.Millisecond {
							t.Errorf("round %d, %s: %q after %v", round, key, reply, took)
							return
						}
						counts[i/2].Add(1)
					}
				})
			}
			time.Sleep(200 * time.Millisecond) // clients run before the crash
			c.Crash(victim)
			time.Sleep(300 * time.Millisecond) // downtime
			c.Start(victim)
			c.AwaitConnected()
			c.Await("the node is healthy", func() bool { return c.Nodes[victim].Ready() == nil })
			time.Sleep(200 * time.Millisecond) // clients run after the restart
			over.Store(true)
			clients.Wait()
		}
		for i := range counts {
			got := c.do(0, []string{"incrby", fmt.Sprint("counter", i), "0"})[0]
			if want := fmt.Sprint("(integer) ", counts[i].Load()); got != want {
				t.Errorf("counter%d is %s, want %s", i, got, want)
			}
		}
	})
}

// A restarted node that reaches only one of two peers has its quorums but is not healthy, because it cannot afford to
// lose that peer.
func TestNotHealthyUntilTheRestartIsOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes = 3
		c := newClients(t, config)
		defer c.Close()
		c.Crash(2)
		c.Net.Cut(c.Nodes[1].Host, c.Nodes[2].Host, memnet.Reset)
		c.Start(2)
		restarted := c.Nodes[2]
		c.Await("the node serves", func() bool { return restarted.Serving() == nil })
		if restarted.Ready() == nil || !restarted.Status().Settling {
			t.Error("the node is healthy before it coordinates its slots")
		}
		c.Net.HealAll()
		c.Await("the node is healthy", func() bool { return restarted.Ready() == nil })
	})
}
