package clustertest

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/transport/memnet"
	"github.com/kindredkv/kindred/internal/testkit"
)

// Clients of all nodes increment one key while links break. Each increment takes effect once, even with other changes
// on top of it, and no client sees one that is later rolled back.
func TestOnceOverFlakyLinks(t *testing.T) {
	bothWays(t, onceOverFlakyLinks)
}

func onceOverFlakyLinks(t *testing.T, defaults Config) {
	rounds := 150
	if !testkit.Soak {
		rounds = 10
	}
	for _, nodes := range []int{3, 4} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				config := defaults
				config.Nodes = nodes
				c := newClients(t, config)
				defer c.Close()
				for round := 0; round < rounds && !t.Failed(); round++ {
					c.countOverFlakyLinks(t, round)
				}
			})
		})
	}
}

// countOverFlakyLinks runs one round. Each increment is a different bit, so the sum shows which took effect.
func (c *clients) countOverFlakyLinks(t *testing.T, round int) {
	const each = 6
	rng := rand.New(rand.NewPCG(uint64(round), 0))
	key := fmt.Sprint("k", round)
	var all sync.WaitGroup
	sessions := make([]counting, len(c.Nodes))
	for i := range sessions {
		own := rand.New(rand.NewPCG(uint64(round), uint64(1+i)))
		all.Go(func() { sessions[i].count(t, c.session(i), key, 2*each*i, each, own) })
	}
	c.shake(rng)
	all.Wait()
	sum := c.settledSum(t, key)
	var sent, acknowledged, seen int64
	for _, s := range sessions {
		sent, acknowledged, seen = sent|s.sent, acknowledged|s.acknowledged, seen|s.seen
	}
	if twice, lost, undone := sum&^sent, acknowledged&^sum, seen&^sum; twice|lost|undone != 0 {
		t.Errorf("round %d: twice %x, acknowledged and lost %x, seen and rolled back %x", round, twice>>1, lost, undone)
	}
}

// settledSum returns a counter's value once no replica has anything left to roll back. Until then such a replica does
// not respond.
func (c *clients) settledSum(t *testing.T, key string) int64 {
	var reply string
	for range 10 {
		time.Sleep(2 * c.config.Settings.Timeout) // commands in flight end
		reply = c.do(0, []string{"QUORUM", "R", "3", "--", "GET", key})[0]
		if sum, err := strconv.ParseInt(reply, 10, 64); err == nil || reply == "(nil)" {
			return sum
		}
	}
	t.Fatalf("GET %s: %s", key, reply)
	return 0
}

// shake gives each link a new delay and briefly breaks some.
func (c *clients) shake(rng *rand.Rand) {
	host := func() string { return c.Nodes[rng.IntN(len(c.Nodes))].Host }
	for range 12 {
		c.Net.SetDelay(host(), host(), time.Duration(rng.IntN(30))*time.Millisecond)
		time.Sleep(time.Duration(rng.IntN(20)) * time.Millisecond) // traffic flows with that delay
		if from, to := host(), host(); from != to {
			c.Net.Cut(from, to, memnet.Reset)
			c.Net.Heal(from, to)
		}
	}
}

// counting records what one client added to a counter and the replies it got, as bits of the sum.
type counting struct {
	sent, acknowledged, seen int64
}

// count adds every second bit, starting at first, and reads in between. The skipped bits reveal double increments.
func (s *counting) count(t *testing.T, session *client, key string, first, n int, rng *rand.Rand) {
	for i := range n {
		time.Sleep(time.Duration(rng.IntN(20)) * time.Millisecond) // think time
		bit := int64(1) << (first + 2*i)
		s.sent |= bit
		r := strconv.Itoa(1 + rng.IntN(2))
		reply := session.do(t, "QUORUM", "R", r, "--", "INCRBY", key, fmt.Sprint(bit))
		if strings.HasPrefix(reply[0], "(integer)") {
			s.acknowledged |= bit
		}
		begun := time.Now()
		seen, err := strconv.ParseInt(session.do(t, "GET", key)[0], 10, 64)
		if err != nil || time.Since(begun) >= DefaultConfig().Settings.Timeout/2 {
			continue // a partitioned node continues with its local state
		}
		s.seen |= seen
	}
}

// A read waits while only one store holds a change to its key. The acknowledgement ends that wait, whichever keys the
// write names.
func TestReadsDoNotWaitForAcknowledgedWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes = 3
		c := newClients(t, config)
		defer c.Close()
		for _, write := range []string{
			"SADD {k}a m", "SUNIONSTORE {k}a {k}b {k}a",
			"SMOVE {k}a {k}a m", "DEL {k}b {k}a {k}a", "MSET {k}a 1 {k}b 2 {k}a 3", "SETNX {k}a 4",
			"RENAME {k}a {k}b", "RPUSH {k}a x y", "LMOVE {k}a {k}a LEFT RIGHT", "LREM {k}a 0 none", "INCR {k}a",
		} {
			for node := range c.Nodes {
				c.do(node, strings.Fields(write))
				begun := time.Now()
				c.do(node, []string{"TYPE", "{k}a"})
				c.do(node, []string{"TYPE", "{k}b"})
				if waited := time.Since(begun); waited > 0 { // fake time
					t.Errorf("after %s through node %d reads wait for %s", write, node, waited)
				}
			}
		}
	})
}
