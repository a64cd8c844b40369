package clustertest

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/transport/memnet"
)

// contend has teams of clients compete for a few keys each, during an event. No command may fail or wait for a timeout.
// Each K in a line stands for one of the team's keys.
func (c *clients) contend(t *testing.T, seed uint64, lines string, event func()) {
	const teams, teamSize, teamKeys, longest = 15, 6, 3, 500
	var over atomic.Bool
	var running sync.WaitGroup
	defer running.Wait()
	defer over.Store(true)
	choices := strings.Split(lines, "|")
	for i := range teams * teamSize {
		rng := rand.New(rand.NewPCG(seed, uint64(i)))
		key := func(string) string { return fmt.Sprint("k", i/teamSize, ":", rng.IntN(teamKeys)) }
		running.Go(func() {
			for !over.Load() {
				line := keyLetter.ReplaceAllStringFunc(choices[rng.IntN(len(choices))], key)
				if got, rounds := c.repeat(i%3, 0, line); strings.Contains(got, "(error)") || rounds > longest {
					t.Errorf("seed %d, %s: %s after %d round trips", seed, line, got, rounds)
				}
			}
		})
	}
	event()
}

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
			c.contend(t, seed, "bitop or K K K", func() {
				c.Start(visitor)
				c.Await("the join", func() bool { return !c.Nodes[visitor].Joining() })
				c.wantWords(t, visitor, "RING LEAVE "+string(c.Nodes[visitor].ID), "OK")
				c.Await("the departure", func() bool { return len(c.Nodes[0].Status().Nodes) == config.Nodes })
			})
		})
	}
}

// A reset loses the grants of locks, and has plain SETs rolled back while other writes wait for their keys.
func TestResetsUnderContention(t *testing.T) {
	for name, lines := range map[string]string{
		"ordered":    "set K 1|set K 2|incr K|multi;incr K;incr K;exec",
		"leaderless": "set K 1|set K 2|set K 3|mset K 1 K 2",
		"locks":      "mset K 1 K 2|del K K|quorum serial -- del K K",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				config := DefaultConfig()
				config.Nodes = 3
				c := newClients(t, config)
				defer c.Close()
				c.slowLinks(roundTrip / 2)
				for seed := range 10 * *comparisons {
					time.Sleep(time.Duration(2+seed%2*9) * time.Second) // fake time; after 10 s, SET does not read
					c.contend(t, seed, lines, func() {
						time.Sleep(20*roundTrip + time.Duration(seed%8)*roundTrip/4) // fake time
						c.Net.CutBoth(c.Nodes[seed%3].Host, c.Nodes[(seed+1)%3].Host, memnet.Reset)
						c.Net.HealAll()
						time.Sleep(5 * roundTrip) // fake time
					})
				}
			})
		})
	}
}
