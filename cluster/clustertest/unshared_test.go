package clustertest

import (
	"strings"
	"testing"

	"github.com/kindredkv/kindred/cluster/transport/memnet"
)

// These tests cover rules 8 and 9 of exactly-once writes in cluster/coordinator/DESIGN.md. An increment runs twice, and
// its first run is rolled back. Whoever has merged that run with the second counts the increment twice.

func TestReadWaitsForAnUnsharedChange(t *testing.T) {
	onLeaderlessCluster(t, func(t *testing.T, c *clients) {
		retry := c.incrementUnshared(t)
		read := c.begin(c.preferred("k")[0], "GET k")
		if got := retry(read); got != "1" {
			t.Errorf("GET at the first coordinator: %s", got)
		}
		c.wantSettledSum(t, 1)
	})
}

func TestResponseWaitsForAnUnsharedChange(t *testing.T) {
	onLeaderlessCluster(t, func(t *testing.T, c *clients) {
		second := c.preferred("k")[1]
		retry := c.incrementUnshared(t)
		read := c.begin(second, "QUORUM R 3 -- GET k")
		c.awaitStep("hedged to the second primary", func() bool { return c.Nodes[second].Stats().Failovers > 0 })
		if got := retry(read); got != "1" && !strings.Contains(got, "NOQUORUM") {
			t.Errorf("GET at the second primary: %s", got)
		}
		c.wantSettledSum(t, 1)
	})
}

func TestWriteOnTopOfAnUnsharedChangeCarriesItsID(t *testing.T) {
	onLeaderlessCluster(t, func(t *testing.T, c *clients) {
		first := c.preferred("k")[0]
		retry := c.incrementUnshared(t)
		before := c.raw(first, "k").Context
		write := c.begin(first, "QUORUM R 1 -- INCRBY k 10")
		c.awaitStep("written on top", func() bool { return !before.CoversAll(c.raw(first, "k").Context) })
		if got := retry(write); !strings.Contains(got, "NOQUORUM") {
			t.Errorf("INCRBY on top of a rejected change: %s", got)
		}
		c.wantSettledSum(t, 1)
	})
}

// incrementUnshared holds back all messages from the coordinator of k, and returns when that has committed a forwarded
// INCR. retry waits until another node has run the INCR again, releases the messages, and returns the reply of a
// command that has been pending all along.
func (c *clients) incrementUnshared(t *testing.T) (retry func(pending <-chan string) string) {
	nodes := c.preferred("k")
	for _, other := range nodes[1:] {
		c.Net.Cut(c.Nodes[nodes[0]].Host, c.Nodes[other].Host, memnet.Silent)
	}
	increment := c.begin(nodes[2], "QUORUM R 1 -- INCR k") // which does not read first
	c.awaitStep("committed", func() bool { return len(c.raw(nodes[0], "k").Context) > 0 })
	firstRun := c.raw(nodes[0], "k").Context
	return func(pending <-chan string) string {
		if c.Nodes[nodes[2]].Stats().Failovers > 0 {
			t.Fatal("the INCR has failed over too early")
		}
		if got := <-increment; got != "(integer) 1" {
			t.Fatalf("INCR: %s", got)
		}
		if c.raw(nodes[1], "k").Context.CoversAll(firstRun) {
			t.Fatal("the first run was shared")
		}
		wantPending(t, pending)
		c.Net.HealAll()
		return <-pending
	}
}

func (c *clients) wantSettledSum(t *testing.T, want int64) {
	t.Helper()
	if got := c.settledSum(t, "k"); got != want {
		t.Errorf("the counter ends at %d, want %d", got, want)
	}
}
