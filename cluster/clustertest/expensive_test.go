package clustertest

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/engine"
)

// The store stops the copy of 2 MB after its first run, and the start deadline passes before the second.
func TestAStoppedRunIsNotAcknowledged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Settings.Unordered = true
		c, primaries := collection(t, config)
		defer c.Close()
		c.fillList(primaries[0], "l", 1000)
		c.afterRun.Store(new(func(*engine.Access) {
			c.afterRun.Store(nil)
			time.Sleep(4 * config.Settings.HedgeDelay) // past the deadline, but short of a failover
		}))
		c.wantWords(t, primaries[1], "COPY l {l}copy", "(integer) 1")
		c.wantWords(t, primaries[1], "LLEN {l}copy", "(integer) 2000")
	})
}

func TestAnExpensiveCommandOutlastsTheTimeout(t *testing.T) {
	for _, unordered := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			config := DefaultConfig()
			config.Nodes, config.Settings.Unordered = 3, unordered
			c := newClients(t, config)
			defer c.Close()
			origin, add := c.preferred("z")[1], []string{"ZADD", "z"}
			for i := range 40_000 {
				add = append(add, "1", fmt.Sprint(i))
			}
			c.do(origin, add)

			var runs atomic.Int32
			c.afterRun.Store(new(func(access *engine.Access) {
				if !access.Stopped() && runs.Add(1) == 1 {
					time.Sleep(3 * config.Settings.Timeout) // of fake time: the run outlasts the timeout
				}
			}))
			// A removal is expensive if both what goes and what stays exceed the engine's MaxShardScan.
			c.wantWords(t, origin, "ZREMRANGEBYRANK z 20000 -1", "(integer) 20000")
			c.wantWords(t, origin, "ZCARD z", "(integer) 20000")
			if runs.Load() != 1 {
				t.Errorf("it has run %d times", runs.Load())
			}
		})
	}
}
