package clustertest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/transport/memnet"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// A transaction is applied completely even if its node dies after sending only some of the changes. No store has all
// the keys here, so another node must replay the rest from the batch log.
func TestTransactionIsAtomicWhenItsNodeDies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Settings.Unordered = true
		config.Nodes = 7
		c := newClients(t, config)
		defer c.Close()
		const lost = 0
		one, two, stores, others := keysOfOthers(c.Cluster, lost)
		for _, i := range others {
			c.Net.SetDelay(c.Nodes[lost].Host, c.Nodes[i].Host, 100*time.Millisecond)
		}
		go c.pipeline(lost, [][]string{{"multi"}, {"set", one, "new"}, {"set", two, "new"}, {"exec"}})
		c.Await("the first changes have arrived", func() bool { return c.holds(stores[0], one) == "new" })
		for _, i := range others {
			c.Net.Cut(c.Nodes[lost].Host, c.Nodes[i].Host, memnet.Silent)
			if c.holds(i, two) != "-" {
				t.Errorf("node %d has its change already", i)
			}
		}
		c.Crash(lost)
		c.Await("the others have arrived, too", func() bool {
			return !slices.ContainsFunc(others, func(i int) bool { return c.holds(i, two) != "new" })
		})
		for i := 1; i < config.Nodes; i++ {
			got := c.pipeline(i, [][]string{{"get", one}, {"get", two}})
			if !slices.Equal(got, []string{"new", "new"}) {
				t.Errorf("node %d: %q", i, got)
			}
		}
	})
}

// The replicas of one key refuse it until the transaction's node is back, without its store.
func TestReplayOutlastsTheReturnOfItsSender(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes, config.FreeBytes = 7, 1<<30
		c := newClients(t, config)
		defer c.Close()
		const lost = 0
		one, two, _, others := keysOfOthers(c.Cluster, lost)
		setFree := func(bytes uint64) {
			for _, i := range others {
				c.SetFree(i, bytes)
			}
			time.Sleep(2 * time.Second) // fake time
		}
		setFree(1 << 20)
		got, _ := c.repeat(lost, 0, "quorum strict;mset "+one+" new "+two+" new")
		if !strings.Contains(got, "NOQUORUM") {
			t.Fatalf("without a quorum: %q", got)
		}
		c.Crash(lost)
		c.Wipe(lost)
		c.Start(lost)
		time.Sleep(10 * time.Second) // fake time
		setFree(1 << 30)
		if got, _ := c.repeat(1, 0, "get "+one+";get "+two); got != "new new" {
			t.Error(got)
		}
	})
}

// A transaction without a quorum stays in another node's batch log for a while. Keys that are deleted meanwhile stay
// deleted, even though the node that ran it dies.
func TestBatchLogDoesNotResurrectKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Settings.Unordered = true
		config.Nodes, config.RepairRate, config.ReapPause = 7, 8<<20, 500*time.Millisecond
		c := newClients(t, config)
		defer c.Close()
		const lost = 0
		one, two, stores, _ := keysOfOthers(c.Cluster, lost)
		last := c.Nodes[stores[2]].Host
		c.Net.CutBoth(c.Nodes[lost].Host, last, memnet.Silent)
		got := c.pipeline(lost,
			[][]string{{"quorum", "w", "3", "strict"}, {"multi"}, {"set", one, "old"}, {"set", two, "old"}, {"exec"}})
		if !strings.Contains(got[4], "NOQUORUM") {
			t.Fatalf("without a quorum: %q", got)
		}
		c.Net.HealBoth(c.Nodes[lost].Host, last)
		c.AwaitConnected()
		c.Await("the changes are there", func() bool {
			return !slices.ContainsFunc(stores, func(i int) bool { return c.holds(i, one) != "old" })
		})
		c.do(1, []string{"del", one, two})
		c.Await("all have forgotten that there were keys", func() bool { return c.tombstones() == 0 })
		c.Crash(lost)
		time.Sleep(10 * time.Second) // the survivors recover the transaction from the batch log
		for i := 1; i < config.Nodes; i++ {
			got := c.pipeline(i, [][]string{{"get", one}, {"get", two}})
			if !slices.Equal(got, []string{"(nil)", "(nil)"}) {
				t.Errorf("node %d: %q", i, got)
			}
		}
	})
}

// keysOfOthers returns two keys and their replica sets, which are disjoint and do not include node.
func keysOfOthers(c *Cluster, node int) (one, two string, first, second []int) {
	replicas := func(key string) (out []int) {
		for _, id := range c.Nodes[node].Ring().Primaries(object.Key{Name: key}.Slot()) {
			out = append(out, slices.IndexFunc(c.Nodes, func(n *Node) bool { return n.ID == id }))
		}
		return out
	}
	meet := func(a, b []int) bool {
		return slices.ContainsFunc(a, func(i int) bool { return slices.Contains(b, i) })
	}
	for i := 0; ; i++ {
		key := fmt.Sprint("key", i)
		at := replicas(key)
		switch {
		case slices.Contains(at, node):
		case one == "":
			one, first = key, at
		case !meet(first, at):
			return one, key, first, at
		}
	}
}

// Transactions transfer amounts between accounts while nodes crash in the middle of them and restart. The sum is
// preserved whatever the replies were.
func TestTransactionsKeepTheSumAmongFaults(t *testing.T) {
	if underRace {
		t.Skip("a node's two runs share memory here, which the race detector takes for a fault")
	}
	for seed := range uint64(4) {
		synctest.Test(t, func(t *testing.T) {
			config := DefaultConfig()
			config.Nodes, config.Seed, config.Sync = 6, seed+1, engine.SyncAlways
			c := newClients(t, config)
			defer c.Close()
			const accounts, clients, rounds, deaths = 10, 6, 40, 8
			rng := rand.New(rand.NewPCG(seed, 1))
			names := make([]string, accounts)
			for i := range names {
				names[i] = fmt.Sprint("account", i)
			}
			for _, host := range c.Nodes { // so that nodes die with changes in flight
				for _, other := range c.Nodes {
					c.Net.SetDelay(host.Host, other.Host, time.Duration(rng.IntN(3000))*time.Microsecond)
				}
			}
			var up [6]sync.RWMutex // write-locked while a node is down
			var group sync.WaitGroup
			var done atomic.Int32
			for client := range clients {
				r := rand.New(rand.NewPCG(seed, uint64(client)+2))
				group.Go(func() {
					for range rounds {
						node, from, to := r.IntN(config.Nodes), r.IntN(accounts), r.IntN(accounts)
						if !up[node].TryRLock() {
							continue
						}
						up[node].RUnlock()
						amount := fmt.Sprint(1 + r.IntN(9))
						got := c.pipeline(node, [][]string{
							{"multi"}, {"decrby", names[from], amount}, {"incrby", names[to], amount}, {"exec"},
						})
						if len(got) > 3 && !strings.HasPrefix(got[3], "(error)") {
							done.Add(1)
						}
						time.Sleep(time.Duration(r.IntN(20)) * time.Millisecond) // think time
					}
				})
			}
			for range deaths {
				time.Sleep(time.Duration(20+rng.IntN(60)) * time.Millisecond) // clients run between crashes
				node := rng.IntN(config.Nodes)
				up[node].Lock()
				c.Crash(node)
				time.Sleep(time.Duration(50+rng.IntN(400)) * time.Millisecond) // downtime
				c.Start(node)
				up[node].Unlock()
			}
			group.Wait()
			c.AwaitConnected()
			sum := func(node int) (sum int) {
				for _, reply := range c.pipeline(node,
					[][]string{{"quorum", "r", "3"}, slices.Concat([]string{"mget"}, names)})[1:] {
					n, err := strconv.Atoi(strings.TrimSpace(reply))
					if err != nil && strings.TrimSpace(reply) != "(nil)" {
						return -1
					}
					sum += n
				}
				return sum
			}
			c.Await("a sum of nothing", func() bool { return sum(0) == 0 })
			for node := range config.Nodes {
				if got := sum(node); got != 0 {
					t.Errorf("seed %d: through node %d the sum is %d", seed, node, got)
				}
			}
			if done.Load() < clients*rounds/4 {
				t.Errorf("seed %d: only %d transactions were done", seed, done.Load())
			}
		})
	}
}
