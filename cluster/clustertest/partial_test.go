package clustertest

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport/memnet"
)

// The tests of partial partitions name three nodes by their places in the preference list of the key k.

type trio struct {
	*clients
	t     *testing.T
	nodes []int
}

func withTrio(t *testing.T, test func(c trio)) {
	for _, patterns := range [][]string{nil, {"*"}} {
		t.Run(fmt.Sprint("serial keys ", patterns), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				config := DefaultConfig()
				config.Nodes, config.SerialKeys, config.Tunnels = 3, patterns, true
				c := newClients(t, config)
				defer c.Close()
				c.slowLinks(roundTrip / 2)
				time.Sleep(2 * time.Second) // fake time
				test(trio{c, t, c.preferred("k")})
			})
		})
	}
}

// cut resets connections, and refuses new ones. "01" is the one that the first primary dials to the second.
func (c trio) cut(links string) {
	for link := range strings.FieldsSeq(links) {
		c.Net.Cut(c.Nodes[c.nodes[link[0]-'0']].Host, c.Nodes[c.nodes[link[1]-'0']].Host, memnet.Reset)
	}
	time.Sleep(2 * roundTrip) // fake time
}

func (c trio) want(place int, line, want string) {
	c.t.Helper()
	if got, rounds := c.repeat(c.nodes[place], 0, line); got != want || rounds > failoverRounds {
		c.t.Errorf("%s at %d: %q after %d round trips, want %q", line, place, got, rounds, want)
	}
}

func TestPartialPartitionWakesBlockedClients(t *testing.T) {
	for _, row := range []struct {
		links          string
		waiter, pusher int
	}{{"02", 2, 1}, {"01 10", 2, 1}, {"01 10", 0, 1}, {"10", 2, 1}, {"01 02", 2, 1}} {
		for wait, push := range map[string]string{
			"brpop k 9": "lpush k x x x", "xread block 9000 streams k 0": "xadd k 1-1 f x",
		} {
			withTrio(t, func(c trio) {
				replies := make(chan string, 3)
				for range cap(replies) {
					c.block(c.nodes[row.waiter], wait, replies)
				}
				c.cut(row.links)
				time.Sleep(3 * time.Second) // fake time
				c.repeat(c.nodes[row.pusher], 0, push)
				began := time.Now()
				for range cap(replies) {
					if got := <-replies; !strings.HasSuffix(got, " x") || time.Since(began) > 100*time.Millisecond {
						c.t.Errorf("%+v, %s: %s after %s", row, wait, got, time.Since(began))
					}
				}
			})
		}
	}
}

func TestBlockedClientLeavesASilentCoordinator(t *testing.T) {
	withTrio(t, func(c trio) {
		replies := make(chan string, 1)
		c.block(c.nodes[2], "brpop k 9", replies)
		c.Stall(c.nodes[0], 3*time.Second)
		began := time.Now()
		c.want(2, "lpush k x", "(integer) 1")
		if got := <-replies; got != "k x" || int(time.Since(began)/roundTrip) > failoverRounds {
			c.t.Errorf("%s after %s", got, time.Since(began))
		}
	})
}

func TestLeaderThatCannotDialIsReplaced(t *testing.T) {
	withTrio(t, func(c trio) {
		c.want(1, "incr k", "(integer) 1")
		c.cut("01 02")
		c.want(1, "incr k", "(integer) 2")
		c.want(2, "flushall;exists k", "OK (integer) 0")
	})
}

// The second primary has voted for a write, and never gets the entry that would make it apply that.
func TestAcceptorWithoutItsLeaderServesReads(t *testing.T) {
	for _, write := range []string{"set k 1", "multi;set b 1;incr k;exec", "quorum serial -- incr k"} {
		for halves := range 10 {
			withTrio(t, func(c trio) {
				c.repeat(c.nodes[0], 0, write+";del k b")
				cut := time.AfterFunc(time.Duration(halves)*roundTrip/2, func() { c.cut("01 10") })
				defer cut.Stop()
				c.repeat(c.nodes[0], 0, write)
				time.Sleep(20 * roundTrip) // fake time
				c.want(1, "get k;keys k", "1 k")
				if !c.Nodes[c.nodes[1]].CatchUp() {
					c.t.Errorf("%s, cut after %d: the node cannot take part in a backup", write, halves)
				}
			})
		}
	}
}

func TestScanResolvesSerialKeysAtTheirLeader(t *testing.T) {
	withTrio(t, func(c trio) {
		c.cut("01 10")
		c.want(1, "incr k", "(integer) 1")
		c.want(2, "keys *", "k")
	})
}

func TestSwapReachesWhomItsNodeReaches(t *testing.T) {
	withDistantNodes(t, func(t *testing.T, all *clients) {
		claimant := all.index(ring.NodeID(all.Nodes[0].Claimant()))
		c := trio{all, t, []int{claimant, (claimant + 1) % 3, (claimant + 2) % 3}}
		c.want(1, "set k v", "OK")
		c.cut("02 20")
		c.want(1, "swapdb 0 1", "OK")
		c.want(2, "select 1;get k", "OK v")
	})
}

// Anti-entropy is off, so the coordinator has to learn of the element in another way.
func TestBlockedClientGetsWhatWasPushedBeforeTheTunnel(t *testing.T) {
	for _, waiter := range []int{0, 2} {
		withTrio(t, func(c trio) {
			replies := make(chan string, 1)
			c.block(c.nodes[waiter], "brpop k 4", replies)
			c.cut("01 10")
			c.want(1, "lpush k x", "(integer) 1")
			if got := <-replies; got != "k x" {
				c.t.Errorf("the client of %d gets %s", waiter, got)
			}
		})
	}
}

// The coordinator never gets the release of the transaction's lock.
func TestLockOutlastsAOneWayCutOnlyBriefly(t *testing.T) {
	for halves := range 8 {
		withTrio(t, func(c trio) {
			time.Sleep(time.Second) // fake time, until the links may carry tunnels
			time.AfterFunc(time.Duration(halves)*roundTrip/2, func() {
				c.Net.Cut(c.Nodes[c.nodes[1]].Host, c.Nodes[c.nodes[0]].Host, memnet.Silent)
			})
			began := time.Now()
			c.repeat(c.nodes[1], 0, "mset k 1 b 1")
			if got, _ := c.repeat(c.nodes[0], 0, "get k"); got != "1" || time.Since(began) > 500*time.Millisecond {
				c.t.Errorf("cut after %d: %s after %s", halves, got, time.Since(began))
			}
		})
	}
}
