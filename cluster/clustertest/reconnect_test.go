package clustertest

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster/transport/memnet"
	"github.com/kindredkv/kindred/internal/testkit"
)

// resets leave one node, or each, without connections until it has dialed again.
var resets = []suddenFault{
	{"reset of a node", true, func(c *Cluster, node, _ int) { c.resetLinks(c.Nodes[node]) }},
	{"reset of all", true, func(c *Cluster, _, _ int) { c.resetLinks(c.Nodes...) }},
}

func (c *Cluster) resetLinks(of ...*Node) {
	for _, node := range of {
		for _, other := range c.Nodes {
			c.Net.CutBoth(node.Host, other.Host, memnet.Reset)
		}
	}
	c.Net.HealAll()
	(&clients{Cluster: c}).slowLinks(roundTrip / 2)
}

// resetLayouts order their writes. Otherwise an INCR that a reset interrupts gets NOQUORUM.
var resetLayouts = []string{"three", "five", "strict", "W=3", "N=5", "serial"}

func TestWorkloadsDoNotNoticeResets(t *testing.T) {
	for i := range *comparisons {
		seed := testkit.Seed + i
		for _, fault := range resets {
			load{workloads, 4}.test(t, resetLayouts[i%uint64(len(resetLayouts))], fault, seed)
		}
	}
}

// Retried commands keep their order, and take effect once.
func TestPipelinesDoNotNoticeResets(t *testing.T) {
	for i := range *comparisons {
		layout := resetLayouts[i%uint64(len(resetLayouts))]
		withLayout(t, fmt.Sprint(layout, "/", testkit.Seed+i), tolerantLayouts[layout], func(c *comparison) {
			tenants := []*tenant{c.newTenant(0), c.newTenant(1), c.newTenant(2)}
			for j := 0; j < 8 && !c.t.Failed(); j++ {
				c.interrupt(tenants, resets[j%len(resets)])
			}
		})
	}
}

// A command names its database by the mapping that its node had. That node may have missed a swap.
func TestRetriesUseNoSwappedDatabase(t *testing.T) {
	for _, line := range []string{"get k", "set k 3", "incr k", "mset k 3 j 3", "del k j", "keys j*", "flushdb"} {
		withLayout(t, line, tolerantLayouts["three"], func(c *comparison) {
			c.repeat(0, 0, "set k 1;set j 1;select 1;set k 2")
			c.Net.Partition(memnet.Reset, []string{c.Nodes[2].Host}, []string{c.Nodes[0].Host, c.Nodes[1].Host})
			time.Sleep(5 * roundTrip) // fake time
			c.wantWords(c.t, 0, "SWAPDB 0 1", "OK")
			var healing sync.WaitGroup
			defer healing.Wait()
			healing.Go(c.heal)

			if got, _ := c.repeat(2, 0, line); !strings.HasPrefix(got, "(error) CLUSTERDOWN") {
				c.t.Errorf("%s: %s", line, got)
			}
			if got, _ := c.repeat(0, 0, "select 1;mget k j"); got != "OK 1 1" {
				c.t.Errorf("after %s, the other database has %s", line, got)
			}
		})
	}
}

// Without a quorum, only the first commands wait for one.
func TestOutagesEndTheWaitForReconnection(t *testing.T) {
	withLayout(t, "three", tolerantLayouts["three"], func(c *comparison) {
		c.Crash(0)
		c.Crash(1)
		time.Sleep(roundTrip) // fake time
		for i, line := range []string{"get k", "get k", "set k v", "mset k v j v", "mget k j"} {
			got, rounds := c.repeat(2, 0, line)
			if !strings.HasPrefix(got, "(error) CLUSTERDOWN") || (rounds > 0) != (i == 0) || rounds > 200 {
				c.t.Errorf("%s: %s after %d round trips", line, got, rounds)
			}
		}
	})
}

// At R=1 a fallback may answer from its hints, but not while the primaries are about to return.
func TestAResetHidesNoKeyFromReadsOfOneReplica(t *testing.T) {
	withLayout(t, "five", func(c *Config) { c.Settings.Quorum.R = 1 }, func(c *comparison) {
		fallback := c.preferred("k")[4]
		c.repeat(fallback, 0, "set k v")
		time.Sleep(2 * time.Second) // fake time
		c.resetLinks(c.Nodes[fallback])
		if got, _ := c.repeat(fallback, 0, "get k"); got != "v" {
			c.t.Errorf("GET: %s", got)
		}
	})
}

// The others take over the slot of a node that has lost its connections, and could grant the same lock.
func TestAResetAcknowledgesNoUnorderedLock(t *testing.T) {
	withLayout(t, "unordered", tolerantLayouts["unordered"], func(c *comparison) {
		first := c.preferred("k")[0]
		time.Sleep(2 * time.Second) // fake time
		var resetting sync.WaitGroup
		defer resetting.Wait()
		resetting.Go(func() {
			time.Sleep(roundTrip * 5 / 4) // fake time, until the changes are on their way
			c.resetLinks(c.Nodes[first])
		})
		if got, _ := c.repeat(first, 0, "set {k}a 1;set k me nx"); strings.HasSuffix(got, "OK") {
			c.t.Errorf("the replies are %s", got)
		}
	})
}

// The only reply that says that nothing was done is CLUSTERDOWN.
func TestAFlushThatIsCutOffMidwayIsInDoubt(t *testing.T) {
	withLayout(t, "three", tolerantLayouts["three"], func(c *comparison) {
		c.repeat(0, 100, "<set k# v;>")
		var cutting sync.WaitGroup
		defer cutting.Wait()
		cutting.Go(func() {
			time.Sleep(roundTrip * 3 / 4) // fake time, until the others have begun
			c.Net.Partition(memnet.Reset, []string{c.Nodes[0].Host}, []string{c.Nodes[1].Host, c.Nodes[2].Host})
		})
		if got, _ := c.repeat(0, 0, "flushdb"); !strings.HasPrefix(got, "(error) NOQUORUM") {
			c.t.Errorf("FLUSHDB: %s", got)
		}
	})
}

func TestAFlushThatLosesEveryAttemptIsInDoubt(t *testing.T) {
	withLayout(t, "three", tolerantLayouts["three"], func(c *comparison) {
		c.repeat(0, 100, "<set k# v;>")
		replies := c.begin(0, "flushdb")
		time.Sleep(roundTrip * 3 / 4) // fake time, until the others have begun
		// An attempt follows when the lease of the lost request and a request timeout have passed.
		for attempts := time.Tick(c.config.Settings.Timeout * 3 / 2); len(replies) == 0; <-attempts {
			c.Net.CutBoth(c.Nodes[0].Host, c.Nodes[1].Host, memnet.Reset)
			c.heal()
		}
		if got := <-replies; !strings.HasPrefix(got, "(error) NOQUORUM") {
			c.t.Errorf("FLUSHDB: %s", got)
		}
	})
}
