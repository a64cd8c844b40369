package clustertest

import (
	"fmt"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// A seed restarts with an empty store while the other seed is down. Gossip may tell it that a member is alive, here one
// that refutes a suspicion, before any member has sent it records. It must not found a cluster.
func TestBlankSeedFoundsNoClusterBesideLiveMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClients(t, DefaultConfig())
		defer c.Close()
		for i := range 100 {
			c.do(0, []string{"SET", fmt.Sprint("key-", i), "v"})
		}
		c.Stop(1)
		c.Crash(0)
		c.Wipe(0)
		time.Sleep(15 * time.Second) // fake time
		c.BlockGossip(4, true)
		time.Sleep(700 * time.Millisecond) // fake time
		seed := c.Nodes[0]
		seed.founder, seed.seeds = true, []string{net.JoinHostPort(c.Nodes[1].Host, itoa(gossipPort))}
		c.Start(0)
		time.Sleep(300 * time.Millisecond) // fake time
		c.BlockGossip(4, false)
		for range 1000 {
			time.Sleep(5 * time.Millisecond) // fake time
			if seed.Ready() == nil && len(seed.Ring().Nodes()) == 1 {
				t.Fatalf("it is ready alone, and GET says %s", c.do(0, []string{"GET", "key-1"}))
			}
		}
	})
}
