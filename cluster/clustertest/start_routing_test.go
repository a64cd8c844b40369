package clustertest

import (
	"testing"
	"testing/synctest"
	"time"
)

// After AwaitCoordinators, a restarted node sends a write to its coordinator, even if that connects last.
func TestRestartedNodeAwaitsCoordinators(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes = 3
		c := newClients(t, config)
		defer c.Close()
		nodes := c.preferred("k")
		coordinator, restarted := nodes[0], nodes[2]
		c.Crash(restarted)
		const delay = 10 * time.Millisecond
		c.Net.SetDelay(c.Nodes[restarted].Host, c.Nodes[coordinator].Host, delay)
		c.Start(restarted)
		c.Nodes[restarted].AwaitCoordinators(t.Context())
		began := time.Now() // on the fake clock, only the link to the coordinator takes time
		if got := c.do(restarted, []string{"incr", "k"})[0]; got != "(integer) 1" || time.Since(began) < delay {
			t.Errorf("INCR replies %s after %s", got, time.Since(began))
		}
	})
}
