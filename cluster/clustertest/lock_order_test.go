package clustertest

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

// Transactions lock replica groups in order, and each ring has its own.
func TestRingChangesCauseNoDeadlock(t *testing.T) {
	for seed := range uint64(4) {
		synctest.Test(t, func(t *testing.T) {
			config := DefaultConfig()
			config.Nodes, config.Seed, config.SerialKeys = 3, seed, [][]string{nil, {"*"}}[seed%2]
			c := newClients(t, config)
			defer c.Close()
			visitor := c.Reserve()
			c.slowLinks(roundTrip / 2)
			var over atomic.Bool
			var running sync.WaitGroup
			defer running.Wait()
			defer over.Store(true)
			for i := range 60 {
				rng := rand.New(rand.NewPCG(seed, uint64(i)))
				running.Go(func() {
					for !over.Load() {
						key := func() int { return i/3*10 + rng.IntN(4) }
						line := fmt.Sprintf("bitop or k%d k%d k%d", key(), key(), key())
						if got, rounds := c.repeat(i%3, 0, line); got != "(integer) 0" || rounds > 500 {
							t.Errorf("seed %d, %s: %s after %d round trips", seed, line, got, rounds)
						}
					}
				})
			}
			c.Start(visitor)
			c.Await("the join", func() bool { return !c.Nodes[visitor].Joining() })
			c.wantWords(t, visitor, "RING LEAVE "+string(c.Nodes[visitor].ID), "OK")
			c.Await("the departure", func() bool { return len(c.Nodes[0].Status().Nodes) == config.Nodes })
		})
	}
}
