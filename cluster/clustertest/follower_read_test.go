package clustertest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/keyspace"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/pipeline"
)

// primariesOf returns the node indexes of a key's primaries. The first is its coordinator.
func (c *clients) primariesOf(key string) (nodes []int) {
	for _, id := range c.Nodes[0].Ring().Primaries(object.Key{Name: key}.Slot()) {
		nodes = append(nodes, c.index(id))
	}
	return nodes
}

// followerHedgeDelay is long enough that no node counts as slow in these tests. A read that bypasses a slow coordinator
// does not wait for locks.
const followerHedgeDelay = 500 * time.Millisecond

// withCoordinators runs a test once all nodes coordinate their slots. It allows more clock drift than the default.
func withCoordinators(t *testing.T, nodes int, test func(t *testing.T, c *clients)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes, config.Settings.HedgeDelay, config.MaxDrift = nodes, followerHedgeDelay, 45*time.Second
		c := newClients(t, config)
		defer c.Close()
		time.Sleep(5 * time.Second) // the nodes are past their startup
		test(t, c)
	})
}

// A replica answers a GET itself if its coordinator has the same version. Otherwise the coordinator answers.
func TestFollowerReads(t *testing.T) {
	get := []string{"GET", "k"}
	for _, row := range []struct {
		name      string
		before    func(c *clients, lead, replica int)
		read      []string
		want      string
		forwarded uint64
	}{
		{"both hold the same", func(*clients, int, int) {}, get, "v", 0},
		{"the replica lacks the key", func(c *clients, _, replica int) { c.forget(replica, "k") }, get, "v", 1},
		{"the coordinator lacks it", func(c *clients, lead, _ int) { c.forget(lead, "k") }, get, "v", 1},
		{"one replica is the quorum",
			func(*clients, int, int) {}, []string{"QUORUM", "R", "1", "--", "GET", "k"}, "v", 1},
		{"the deadline is far", func(c *clients, lead, _ int) { c.do(lead, []string{"EXPIRE", "k", "60"}) }, get,
			"v", 0},
		{"the replica's clock is past the deadline", func(c *clients, lead, replica int) {
			c.do(lead, []string{"EXPIRE", "k", "3"})
			c.SetClock(replica, 5*time.Second)
		}, get, "v", 1},
		{"it is past the deadline by nearly all the drift", func(c *clients, lead, replica int) {
			c.do(lead, []string{"EXPIRE", "k", "3"})
			c.SetClock(replica, 40*time.Second)
		}, get, "v", 1},
	} {
		t.Run(row.name, func(t *testing.T) {
			withCoordinators(t, 3, func(t *testing.T, c *clients) {
				primaries := c.primariesOf("k")
				lead, replica := primaries[0], primaries[2]
				c.do(lead, []string{"SET", "k", "v"})
				synctest.Wait()
				row.before(c, lead, replica)
				synctest.Wait()
				got := c.do(replica, row.read)
				forwarded := c.Nodes[replica].Stats().Forwarded
				if !slices.Equal(got, []string{row.want}) || forwarded != row.forwarded {
					t.Errorf("the reply is %q after %d commands were forwarded, want %q after %d",
						got, forwarded, row.want, row.forwarded)
				}
			})
		})
	}
}

// A GET completes even if its coordinator pauses before confirming the digest.
func TestFollowerReadWithUnresponsiveCoordinator(t *testing.T) {
	withCoordinators(t, 3, func(t *testing.T, c *clients) {
		primaries := c.primariesOf("k")
		c.do(primaries[0], []string{"SET", "k", "v"})
		synctest.Wait()
		c.Stall(primaries[0], time.Minute)
		defer c.Unstall(primaries[0])
		begun := time.Now()
		got := c.do(primaries[2], []string{"GET", "k"})
		if took := time.Since(begun); got[0] != "v" || took > 2*followerHedgeDelay {
			t.Errorf("the reply is %q after %s of the fake clock", got, took)
		}
	})
}

// The coordinator decides on eviction, so it must learn of accesses to its keys.
func TestFollowerReadsCountAtTheCoordinator(t *testing.T) {
	withCoordinators(t, 3, func(t *testing.T, c *clients) {
		primaries := c.primariesOf("k")
		handler, _ := c.handlers.Load(c.Nodes[primaries[0]])
		table := keyspace.NewUsageTable(keyspace.Recency, 100, time.Now().UnixMilli())
		handler.(*pipeline.Handler).Usage.Use(table)
		c.do(primaries[0], []string{"SET", "k", "v"})
		time.Sleep(time.Minute) // the key becomes idle
		c.do(primaries[1], []string{"GET", "k"})
		idle, _ := table.Idle(object.Key{Name: "k"}, time.Now().UnixMilli())
		if forwarded := c.Nodes[primaries[1]].Stats().Forwarded; idle > time.Second || forwarded > 0 {
			t.Errorf("the key is idle for %s, and %d commands were forwarded", idle, forwarded)
		}
	})
}

// An MSET has reached two primaries of one key. A follower and the coordinator of the other key agree on its old value,
// and only the lock shows that it is being written.
func TestFollowerReadWaitsForALock(t *testing.T) {
	withCoordinators(t, 5, func(t *testing.T, c *clients) {
		near, far := c.keyOn(0, 1, 2, 3, 4), c.keyOn(2, 3, 4, 0, 1)
		for _, node := range c.Nodes[2:] {
			c.Net.SetDelay(c.Nodes[0].Host, node.Host, 50*hop)
		}
		write := c.begin(0, "MSET "+near+" 1 "+far+" 1")
		c.awaitStep("replicated in part", func() bool { return c.holds(1, near) == "1" })
		if c.holds(2, far) != "-" || c.holds(4, far) != "-" {
			t.Fatal("the other key has arrived too")
		}
		c.wantWords(t, 1, "GET "+near, "1")
		c.wantWords(t, 4, "GET "+far, "1")
		if got := <-write; got != "OK" {
			t.Errorf("MSET: %s", got)
		}
	})
}

// A client that has seen one key of an MSET also sees the other, whichever replicas it reads from. This needs keys with
// different primaries.
func TestFollowerReadsSeeWholeTransactions(t *testing.T) {
	withCoordinators(t, 5, func(t *testing.T, c *clients) {
		rng := rand.New(rand.NewPCG(1, 2))
		for round := 0; round < 150 && !t.Failed(); round++ {
			for _, from := range c.Nodes {
				for _, to := range c.Nodes {
					c.Net.SetDelay(from.Host, to.Host, []time.Duration{10, 10, 2000}[rng.IntN(3)]*time.Microsecond)
				}
			}
			keys := []string{fmt.Sprint("a", round), fmt.Sprint("b", round), fmt.Sprint("c", round)}
			var all sync.WaitGroup
			for range 12 {
				order, pause := rng.Perm(len(keys)), time.Duration(rng.IntN(8000))*time.Microsecond
				first, second := c.primariesOf(keys[order[0]])[rng.IntN(3)],
					c.primariesOf(keys[order[1]])[1+rng.IntN(2)]
				all.Go(func() {
					time.Sleep(pause) // spread the reads over the write
					one, _ := strconv.Atoi(c.do(first, []string{"GET", keys[order[0]]})[0])
					if other, _ := strconv.Atoi(c.do(second, []string{"GET", keys[order[1]]})[0]); other < one {
						t.Errorf("round %d: node %d shows the MSET, and then node %d does not", round, first, second)
					}
				})
			}
			c.do(rng.IntN(len(c.Nodes)), []string{"MSET", keys[0], "1", keys[1], "1", keys[2], "1"})
			all.Wait()
			c.trustAgain(keys[0])
		}
	})
}

// trustAgain reads until all nodes attempt follower reads again.
func (c *clients) trustAgain(key string) {
	time.Sleep(50 * time.Millisecond) // earlier writes reach all replicas
	for node := range c.Nodes {
		for i := range 60 {
			c.do(node, []string{"GET", fmt.Sprint(key, "/", i)})
		}
	}
}
