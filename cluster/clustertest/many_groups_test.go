package clustertest

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// A transaction gives up its later locks at each group that is busy. On a large cluster that happens many times, so it
// must not ask for all of them again each time.
func TestTransactionOverManyBusyGroups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const keys = 3000
		config := DefaultConfig()
		config.Nodes = 20
		c := newClients(t, config)
		defer c.Close()
		c.slowLinks(time.Millisecond)
		traffic := func() uint64 {
			before := c.Net.Sent()
			if got, _ := c.repeat(0, keys, "del< k#>"); got != "(integer) 0" {
				t.Error(got)
			}
			return c.Net.Sent() - before
		}
		traffic() // elects the leaders
		idle := traffic()

		var stop atomic.Bool
		var others sync.WaitGroup
		others.Go(func() {
			for n := 0; !stop.Load(); n++ {
				others.Go(func() { c.do(1+n%11, []string{"SET", "{k" + itoa(n*7%keys) + "}other", "v"}) })
				time.Sleep(200 * time.Microsecond) // fake time
			}
		})
		time.Sleep(10 * time.Millisecond) // fake time
		if busy := traffic(); busy > 9*idle {
			t.Errorf("%d bytes are sent under load, and %d without", busy, idle)
		}
		stop.Store(true)
		others.Wait()
	})
}
