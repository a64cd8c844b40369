package clustertest

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/transport/memnet"
	"github.com/kindredkv/kindred/internal/testkit"
)

// Two clients repeatedly compete for each of many locks through two nodes, while the third node crashes and restarts.
// Only one holds a lock at a time: its value is still there when it releases the lock.
func TestLocksWhileANodeDiesAndComesBack(t *testing.T) {
	bothWays(t, locksWhileANodeDies)
}

func locksWhileANodeDies(t *testing.T, defaults Config) {
	const (
		acquire = "if redis.call('exists', KEYS[1]) == 1 then return false end " +
			"return redis.call('set', KEYS[1], ARGV[1])"
		release = "if redis.call('get', KEYS[1]) ~= ARGV[1] then return 0 end return redis.call('del', KEYS[1])"
	)
	by := func(script string) func(key, value string) []string {
		return func(key, value string) []string { return []string{"eval", script, "1", key, value} }
	}
	t.Run("by scripts at the coordinator",
		func(t *testing.T) { locks(t, defaults, time.Millisecond, by(acquire), release) })

	long := strings.Repeat(" ", 4<<10) // such a script is a transaction of the client's node
	take := map[string]func(key, value string) []string{
		"by SET NX":   func(key, value string) []string { return []string{"set", key, value, "nx"} },
		"by a script": by(acquire + long),
	}
	for name, take := range take {
		// at 8 ms a command takes longer than reconnecting to the third node
		for _, apart := range []time.Duration{time.Millisecond, 8 * time.Millisecond} {
			t.Run(fmt.Sprint(name, ", at nodes ", apart, " apart"),
				func(t *testing.T) { locks(t, defaults, apart, take, release+long) })
		}
	}
}

// deaths returns how often the third node crashes. Only some crashes interrupt a command at a critical step, so a soak
// run has more when latency is high and commands are few. handover_test.go forces such steps.
func deaths(apart time.Duration) int {
	if !testkit.Soak || apart == time.Millisecond {
		return 4
	}
	return 32
}

func locks(t *testing.T, defaults Config, apart time.Duration, take func(key, value string) []string, release string) {
	synctest.Test(t, func(t *testing.T) {
		config := defaults
		config.Nodes = 3
		c := newClients(t, config)
		defer c.Close()
		c.slowLinks(time.Millisecond)
		c.Net.SetDelay(c.Nodes[0].Host, c.Nodes[1].Host, apart)
		c.Net.SetDelay(c.Nodes[1].Host, c.Nodes[0].Host, apart)
		var over atomic.Bool
		var taken atomic.Int32
		start := time.Now()
		var all sync.WaitGroup
		for lock := range 16 {
			for node := range 2 {
				all.Go(func() {
					for round := 0; !over.Load(); round++ {
						key, value := fmt.Sprint("lock", lock), fmt.Sprint(node, "-", round)
						got := c.do(node, take(key, value))
						for got[0] == "(nil)" && !over.Load() {
							time.Sleep(time.Millisecond) // back off
							got = c.do(node, take(key, value))
						}
						if got[0] != "OK" {
							continue
						}
						taken.Add(1)
						time.Sleep(time.Millisecond) // hold the lock
						got = c.do(node, []string{"eval", release, "1", key, value})
						if !slices.Equal(got, []string{"(integer) 1"}) {
							t.Errorf("after %v, %s released %s and got %q", time.Since(start), value, key, got)
						}
					}
				})
			}
		}
		for range deaths(apart) {
			time.Sleep(200 * time.Millisecond) // clients run between crashes
			c.Crash(2)
			time.Sleep(700 * time.Millisecond) // downtime
			// One node reconnects to it later than the other.
			c.Net.Cut(c.Nodes[1].Host, c.Nodes[2].Host, memnet.Reset)
			c.Start(2)
			time.Sleep(20 * time.Millisecond) // how much later
			c.Net.HealAll()
		}
		over.Store(true)
		all.Wait()
		if taken.Load() < 300 {
			t.Errorf("only %d locks were taken", taken.Load())
		}
	})
}
