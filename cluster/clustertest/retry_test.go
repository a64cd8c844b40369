package clustertest

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport/memnet"
	"github.com/kindredkv/kindred/engine/object"
)

// A coordinator and a fallback acknowledge a command and then become unreachable. A node that is asked to retry the
// command cannot know whether it took effect, so it must not run it.
func TestUnresponsiveStoresMayHoldTheEffect(t *testing.T) {
	bothWays(t, unresponsiveStoresMayHoldTheEffect)
}

func unresponsiveStoresMayHoldTheEffect(t *testing.T, defaults Config) {
	synctest.Test(t, func(t *testing.T) {
		config := defaults
		config.Nodes = 6
		c := newClients(t, config)
		defer c.Close()
		table, slot := c.Nodes[0].Ring(), object.SlotOf("k")
		first, fallback := c.index(table.Primaries(slot)[0]), c.index(table.Fallbacks(slot)[0])
		client := c.index(table.Fallbacks(slot)[2])
		for _, silent := range []int{first, fallback} {
			for i, n := range c.Nodes {
				if i != first && i != fallback {
					c.Net.Cut(c.Nodes[silent].Host, n.Host, memnet.Silent)
				}
			}
		}
		reply := c.do(client, []string{"QUORUM", "R", "1", "--", "INCR", "k"}) // which does not read first
		c.Net.HealAll()
		time.Sleep(30 * time.Second) // late messages and repair settle
		for i := range c.Nodes {
			if got := c.do(i, []string{"GET", "k"}); !slices.Equal(got, []string{"1"}) {
				t.Errorf("INCR was answered %q, and GET at node %d %q", reply, i, got)
			}
		}
	})
}

// A coordinator pauses in the middle of a command, after reading from a replica that lacks the key. By the time it
// resumes, that replica has been asked to retry the command. Read repair must not give it the effect of the first
// attempt.
func TestReadRepairSkipsInDoubtWrites(t *testing.T) {
	bothWays(t, readRepairSkipsInDoubtWrites)
}

func readRepairSkipsInDoubtWrites(t *testing.T, defaults Config) {
	synctest.Test(t, func(t *testing.T) {
		config := defaults
		config.Nodes = 3
		c := newClients(t, config)
		defer c.Close()
		primaries := c.Nodes[0].Ring().Primaries(object.SlotOf("k"))
		first, second, client := c.index(primaries[0]), c.index(primaries[1]), c.index(primaries[2])
		c.do(first, []string{"SET", "k", "1"})
		time.Sleep(time.Second) // let replication finish
		c.forget(second, "k")
		c.StallAt(first, Running, 0, 300*time.Millisecond)
		reply := c.do(client, []string{"INCR", "k"})
		time.Sleep(30 * time.Second) // the stall ends and the replicas converge
		for i := range c.Nodes {
			got := c.do(i, []string{"GET", "k"})
			if !slices.Equal(reply, []string{"(integer) 2"}) || !slices.Equal(got, []string{"2"}) {
				t.Errorf("INCR of 1 was answered %q, and GET at node %d %q", reply, i, got)
			}
		}
	})
}

// A pop that finds nothing leaves no request id at other stores. The node that was asked to retry it resumes after the
// client has its reply, and cannot reach the first coordinator. It must not pop what the client has pushed since.
func TestLaterAttemptsAreAbandoned(t *testing.T) {
	bothWays(t, laterAttemptsAreAbandoned)
}

func laterAttemptsAreAbandoned(t *testing.T, defaults Config) {
	synctest.Test(t, func(t *testing.T) {
		config := defaults
		config.Nodes = 3
		c := newClients(t, config)
		defer c.Close()
		primaries := c.Nodes[0].Ring().Primaries(object.SlotOf("k"))
		first, second, client := c.index(primaries[0]), c.index(primaries[1]), c.index(primaries[2])
		time.Sleep(200 * time.Millisecond) // until the first probes have measured the latencies
		c.Net.CutBoth(c.Nodes[first].Host, c.Nodes[second].Host, memnet.Silent)
		c.StallAt(first, Running, 1, 150*time.Millisecond) // it resumes between the first failover and the second
		c.Stall(second, time.Second)
		if reply := c.do(client, []string{"LPOP", "k"}); !slices.Equal(reply, []string{"(nil)"}) {
			t.Errorf("LPOP of nothing: %q", reply)
		}
		if !c.Stalled(second) {
			t.Error("the second node goes on too early")
		}
		if reply := c.do(client, []string{"RPUSH", "k", "v"}); !slices.Equal(reply, []string{"(integer) 1"}) {
			t.Errorf("RPUSH: %q", reply)
		}
		time.Sleep(2 * time.Second) // the links stay cut for a while
		c.Net.HealAll()
		time.Sleep(30 * time.Second) // late messages and repair settle
		if reply := c.do(client, []string{"LRANGE", "k", "0", "-1"}); !slices.Equal(reply, []string{"v"}) {
			t.Errorf("LRANGE: %q", reply)
		}
	})
}

// index returns the index of the node with the id.
func (c *Cluster) index(id ring.NodeID) int {
	return slices.IndexFunc(c.Nodes, func(n *Node) bool { return n.ID == id })
}

// A coordinator dies during a command, and the third replica is slow. The second retries the command and waits for the
// third. Two of three nodes are healthy, so the client gets its reply.
func TestNextCoordinatorWaitsForSlowReplica(t *testing.T) {
	bothWays(t, nextCoordinatorWaitsForSlowReplica)
}

func nextCoordinatorWaitsForSlowReplica(t *testing.T, defaults Config) {
	const link = 10 * time.Millisecond
	for name, lost := range map[string]time.Duration{
		"before it got the command": link / 2, "after one store got the effect": 2*link + link/2,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				config := defaults
				config.Nodes = 3
				c := newClients(t, config)
				defer c.Close()
				primaries := c.Nodes[0].Ring().Primaries(object.SlotOf("k"))
				first, second, third := c.index(primaries[0]), c.index(primaries[1]), c.index(primaries[2])
				c.do(first, []string{"RPUSH", "k", "a", "b"})
				time.Sleep(time.Second) // let replication finish
				c.Net.SetDelay(c.Nodes[second].Host, c.Nodes[first].Host, link)
				c.Net.SetDelay(c.Nodes[first].Host, c.Nodes[third].Host, time.Second)
				c.Net.SetDelay(c.Nodes[third].Host, c.Nodes[second].Host, 3*config.Settings.HedgeDelay)
				time.AfterFunc(lost, func() { c.Crash(first) })
				if reply := c.do(second, []string{"RPOP", "k"}); !slices.Equal(reply, []string{"b"}) {
					t.Errorf("RPOP: %q", reply)
				}
				if reply := c.do(second, []string{"LRANGE", "k", "0", "-1"}); !slices.Equal(reply, []string{"a"}) {
					t.Errorf("LRANGE: %q", reply)
				}
			})
		})
	}
}

// A transaction runs at a node that is not a replica of its key. While all primaries respond, that node's store must
// not count toward W, because a read may use any R primaries.
func TestTransactionIsAcknowledgedByPrimaries(t *testing.T) {
	bothWays(t, transactionIsAcknowledgedByPrimaries)
}

func transactionIsAcknowledgedByPrimaries(t *testing.T, defaults Config) {
	synctest.Test(t, func(t *testing.T) {
		config := defaults
		c := newClients(t, config)
		defer c.Close()
		table, slot := c.Nodes[0].Ring(), object.SlotOf("k")
		client, primaries := c.index(table.Fallbacks(slot)[0]), table.Primaries(slot)
		for _, id := range primaries[1:] {
			c.Net.SetDelay(c.Nodes[client].Host, c.Nodes[c.index(id)].Host, config.Settings.HedgeDelay/20)
		}
		reply := c.do(client, []string{"MSETNX", "k", "v", "other", "v"})
		if !slices.Equal(reply, []string{"(integer) 1"}) {
			t.Fatalf("MSETNX: %q", reply)
		}
		holders := 0
		for _, id := range primaries {
			if c.holds(c.index(id), "k") == "v" {
				holders++
			}
		}
		if holders < int(config.Settings.Quorum.W) {
			t.Errorf("%d primaries hold what is acknowledged", holders)
		}
	})
}

// A coordinator's messages are delayed, so that a forwarded write is retried elsewhere and rolled back. Meanwhile its
// own client has overwritten the key. Those writes are rolled back too, and must be retried in order.
func TestWritesOnTopOfARolledBackWriteAreRetried(t *testing.T) {
	pipelines := map[string][][]string{
		"one key":     {{"SET", "{k}j", "3"}, {"SET", "k", "1"}, {"SET", "k", "2"}},
		"many writes": slices.Repeat([][]string{{"SET", "{k}j", "3"}, {"SET", "k", "2"}}, 10),
		"two keys":    {{"MSET", "{k}j", "1", "k", "2"}, {"SET", "{k}j", "3"}},
		"other slots": {{"MSET", "{k}j", "3", "k", "2"}, {"SET", "a", "1"}, {"SET", "b", "1"}, {"SET", "c", "1"}},
	}
	for name, pipeline := range pipelines {
		for _, nodes := range []int{3, 5} {
			t.Run(fmt.Sprint(name, ", ", nodes, " nodes"), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { writeOnTopOfRolledBackWrite(t, nodes, pipeline) })
			})
		}
	}
}

func writeOnTopOfRolledBackWrite(t *testing.T, nodes int, pipeline [][]string) {
	config := DefaultConfig()
	config.Nodes = nodes
	c := newClients(t, config)
	defer c.Close()
	time.Sleep(time.Minute) // fake time: nodes that have just met read before every write
	list := c.preferred("k")
	for _, other := range list[1:] {
		c.Net.Cut(c.Nodes[list[0]].Host, c.Nodes[other].Host, memnet.Silent)
	}
	replies := make(chan []string)
	time.AfterFunc(time.Millisecond, func() { replies <- c.pipeline(list[0], pipeline) })
	if reply := c.do(list[2], []string{"SET", "k", "forwarded"}); !slices.Equal(reply, []string{"OK"}) {
		t.Errorf("the forwarded SET: %q", reply)
	}
	c.Net.HealAll()
	if got := <-replies; !slices.Equal(got, slices.Repeat([]string{"OK"}, len(pipeline))) {
		t.Errorf("the coordinator's client got %q", got)
	}
	for i := range c.Nodes {
		if got := c.do(i, []string{"MGET", "k", "{k}j"}); !slices.Equal(got, []string{"2", "3"}) {
			t.Errorf("node %d has %q", i, got)
		}
	}
}

// On slow links, the rollback of a write ends while its retry waits for promises. The retry has found the effect in the
// local store before, and must not acknowledge that.
func TestRetryDoesNotAdoptWhatWasRolledBackMeanwhile(t *testing.T) {
	acknowledged := 0
	for delay := 200 * time.Millisecond; delay < 480*time.Millisecond; delay += 40 * time.Millisecond {
		synctest.Test(t, func(t *testing.T) {
			config := DefaultConfig()
			config.Nodes, config.Settings.Timeout = 3, 500*time.Millisecond
			c := newClients(t, config)
			defer c.Close()
			time.Sleep(time.Minute) // fake time: nodes that have just met read before every write
			list := c.preferred("k")
			for _, other := range list[1:] {
				c.Net.SetDelay(c.Nodes[list[0]].Host, c.Nodes[other].Host, delay)
			}
			replies := make(chan []string)
			time.AfterFunc(time.Millisecond, func() { replies <- c.do(list[0], []string{"SET", "k", "local"}) })
			c.do(list[2], []string{"SET", "k", "forwarded"})
			if !slices.Equal(<-replies, []string{"OK"}) {
				return // it may time out
			}
			acknowledged++
			if got := c.do(list[2], []string{"GET", "k"}); !slices.Equal(got, []string{"local"}) {
				t.Errorf("with a delay of %v, the key is %q", delay, got)
			}
		})
	}
	if acknowledged == 0 {
		t.Error("no retry has succeeded")
	}
}

// Reads suspect a node after a few milliseconds. That is no reason to leave the coordinator of a retry: the retry may
// be rolled back, and the third attempt then needs the node that has failed.
func TestRetryIsGivenTimeToFinish(t *testing.T) {
	for after := 90 * time.Millisecond; after < 110*time.Millisecond; after += 2 * time.Millisecond {
		onOrderedCluster(t, 3, func(t *testing.T, c *clients) {
			nodes := c.preferred("k")
			c.slowLinks(roundTrip / 2)
			time.Sleep(12 * time.Second) // fake time, until a plain SET need not read first
			for range 30 {
				c.wantWords(t, nodes[2], "set k 1", "OK")
			}
			c.Stall(nodes[0], 3*time.Second)
			time.AfterFunc(after, func() {
				c.Net.SetDelay(c.Nodes[nodes[1]].Host, c.Nodes[nodes[2]].Host, 15*time.Millisecond)
				c.wantWords(t, nodes[2], "type {k}other", "none")
			})
			c.wantWords(t, nodes[2], "set k 2", "OK")
			for _, writer := range c.raw(nodes[2], "k").Context {
				if writer.Node == c.Nodes[nodes[2]].Store.Node() {
					t.Errorf("with a read after %s, the third primary has run the write", after)
				}
			}
			c.Await("the end of the pause", func() bool { return !c.Stalled(nodes[0]) })
		})
	}
}

// The only reachable replica has missed an acknowledged write, so its copy cannot replace the coordinator's.
func TestARollbackKeepsAcknowledgedWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes, config.RepairRate = 3, 0
		c := newClients(t, config)
		defer c.Close()
		nodes := c.preferred("k")
		c.wantWords(t, nodes[0], "QUORUM W 3 -- SET k old", "OK")
		c.Crash(nodes[2])
		c.wantWords(t, nodes[0], "SET k acknowledged", "OK")
		c.Start(nodes[2])
		c.AwaitConnected()
		c.Crash(nodes[1])
		time.Sleep(10 * time.Second) // fake time, after which a plain SET need not read first
		c.StallAt(nodes[0], Running, 0, 3*time.Second)
		reply := c.do(nodes[2], []string{"SET", "k", "new"})
		time.Sleep(30 * time.Second) // the stall and the rollback end
		if got := c.do(nodes[0], []string{"GET", "k"})[0]; got != "new" && got != "acknowledged" {
			t.Errorf("the last SET was answered %q, and GET %q", reply, got)
		}
	})
}

func TestARollbackOfALargeCollection(t *testing.T) {
	bothWays(t, func(t *testing.T, config Config) {
		synctest.Test(t, func(t *testing.T) {
			config.MaxWhole = largeConfig().MaxWhole
			c, primaries := collection(t, config)
			defer c.Close()
			c.StallAt(primaries[0], Running, 0, 300*time.Millisecond)
			c.wantWords(t, primaries[2], "RPUSH l x", "(integer) 1001")
			c.slowLinks(5 * time.Millisecond)
			for range 200 {
				time.Sleep(5 * time.Millisecond) // of fake time; meanwhile the stall, the rollback and the copy end
				c.wantWords(t, primaries[0], "QUORUM R 1 -- EXISTS l", "(integer) 1")
			}
			c.awaitSame("l", 1001)
		})
	})
}
