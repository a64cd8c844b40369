package clustertest

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/rebalance"
	"github.com/kindredkv/kindred/engine/object"
)

// largeConfig makes nodes transfer collections of more than 100 KB in pages.
func largeConfig() Config {
	config := DefaultConfig()
	config.MaxWhole = 100 << 10
	return config
}

// contents is all that a node's store holds of a key.
func (c *clients) contents(node int, key string) []byte {
	snapshot, err := c.Nodes[node].Store.Snapshot(object.Key{Name: key})
	if err != nil {
		c.t.Fatal(err)
	}
	defer func() {
		if err := snapshot.Close(); err != nil {
			c.t.Fatal(err)
		}
	}()
	if snapshot.Object == nil {
		return nil
	}
	return object.Append(nil, snapshot.Object)
}

// fillList has a client append elements of 1,000 bytes to a list.
func (c *clients) fillList(node int, key string, elements int) {
	command := []string{"RPUSH", key}
	for range elements {
		command = append(command, strings.Repeat("x", 1000))
	}
	c.do(node, command)
}

// copied returns how many objects the nodes have transferred in pages since they started.
func (c *clients) copied() uint64 { return c.sum(func(s cluster.Stats) uint64 { return s.Copied }) }

// awaitSame waits until the primaries of a key have equal contexts, then checks that they hold the same list of the
// given length.
func (c *clients) awaitSame(key string, elements int64) {
	c.t.Helper()
	c.Await("equal", func() bool { return c.equal(key) })
	list := c.preferred(key)
	want := c.contents(list[0], key)
	if n := c.raw(list[0], key).Count(object.List); n != elements {
		c.t.Errorf("there are %d elements, want %d", n, elements)
	}
	for _, node := range list[1:min(len(list), c.config.Replicas)] {
		if !bytes.Equal(c.contents(node, key), want) {
			c.t.Errorf("nodes %d and %d hold different things", list[0], node)
		}
	}
}

// A joining node, a node that lost its store and a replacement node each receive a collection that is too large for one
// message, while clients write to it.
func TestLargeCollectionsBootstrap(t *testing.T) {
	for _, how := range []string{"join", "lost store", "replace"} {
		t.Run(how, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				config := largeConfig()
				if how == "join" {
					config.Replicas = 4 // so that a node that joins gets it
				}
				c, primaries := collection(t, config)
				defer c.Close()
				c.handoffRate.Store(1 << 20) // it takes a second
				switch how {
				case "join":
					c.Add()
				case "lost store":
					c.Crash(primaries[2])
					c.Wipe(primaries[2])
					c.Start(primaries[2])
				case "replace":
					c.Standby(c.Reserve())
					c.Start(3)
					c.AwaitConnected()
					c.Crash(primaries[2])
					time.Sleep(5 * time.Second) // the others notice that it is down
					change := rebalance.Change{
						Kind: rebalance.Replace, Node: string(c.Nodes[primaries[2]].ID), By: string(c.Nodes[3].ID),
					}
					(&script{c: c}).change(primaries[0], change)
					c.Nodes[primaries[2]].started.Store(false)
				}
				c.push(t, 20, primaries[0])
				time.Sleep(30 * time.Second) // the returned or new node catches up
				c.push(t, 1, primaries[0])
				c.awaitSame("l", 1000+8*21)
				if c.copied() == 0 {
					t.Error("it came in one message")
				}
			})
		})
	}
}

// A collection that is too large for one message reaches a replica that was down for longer than the backlog covers,
// and a leaving node hands it over.
func TestLargeCollectionsReachStaleReplicas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := largeConfig()
		config.Backlog, config.RepairRate = 0, 8<<20
		c, primaries := collection(t, config)
		defer c.Close()
		c.part(primaries[2], primaries[:2]...)
		c.push(t, 20, primaries[0])
		c.Net.HealAll()
		c.AwaitConnected()
		for _, i := range primaries[:2] { // without a backlog, a push after the start of a copy would need another
			c.Net.SetDelay(c.Nodes[i].Host, c.Nodes[primaries[2]].Host, time.Microsecond)
		}
		c.push(t, 20, primaries[0])
		c.awaitSame("l", 1000+8*40)
		if n := c.copied(); n != 1 {
			t.Errorf("it was copied %d times", n)
		}

		// A coordinator that was down leaves it to the next one meanwhile.
		c.part(primaries[0], primaries[1:]...)
		c.push(t, 20, primaries[1])
		c.Net.HealAll()
		c.AwaitConnected()
		c.wantWords(t, primaries[0], "LLEN l", "(integer) 1480")
		c.awaitSame("l", 1480)
	})
}

// Before a node drops a collection that is too large for one message, it makes sure that the primaries have it.
func TestLargeCollectionsAreHandedOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := largeConfig()
		config.Nodes = 4
		c := newClients(t, config)
		defer c.Close()
		const keys = 6
		for k := range keys {
			c.fillList(0, fmt.Sprint("l", k), 300)
		}
		time.Sleep(time.Second) // let replication finish
		s := &script{c: c}
		s.change(1, rebalance.Change{Kind: rebalance.Leave, Node: string(c.Nodes[0].ID)})
		s.left(0)
		c.Await("settled", c.settled)
		for k := range keys {
			c.awaitSame(fmt.Sprint("l", k), 300)
		}
		if c.copied() == 0 {
			t.Error("all came in messages")
		}
	})
}

// With N=1, data that only a leaving node has goes to the nodes that will own it once the dead nodes are removed,
// although they are not primaries yet. only_replica_dies.txt tests the same with small objects.
func TestLargeCollectionsReachFutureOwners(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := largeConfig()
		config.Nodes, config.Replicas = 4, 1
		config.Settings.Quorum.R, config.Settings.Quorum.W = 1, 1
		s := &script{t: t, c: newClients(t, config)}
		defer s.close()
		const keys = 40
		for k := range keys {
			s.c.fillList(1, fmt.Sprint("l", k), 150)
		}
		s.run(strings.Split(`
			standby
			connected
			# Without a delay the change may end before the crash, which then takes the only copy.
			delay @0 5ms
			together @1 leave @0 join @4
			settling @0
			handoffrate 0
			crash @4
			wait 5s`, "\n"))
		for k := range keys {
			s.c.do(2, []string{"RPUSH", fmt.Sprint("l", k), "last"})
		}
		s.run(strings.Split(`
			remove @4 @1
			wait 5s
			handoffrate 100
			left @0
			rest
			connected
			settled`, "\n"))
		for k := range keys {
			if got := s.c.do(1, []string{"LLEN", fmt.Sprint("l", k)})[0]; got != "(integer) 151" {
				t.Errorf("LLEN l%d answers %s", k, got)
			}
		}
	})
}

// A bootstrap completes even if its source dies in the middle of a large collection, or the node itself is killed.
func TestLargeCollectionsSurviveInterruptedBootstrap(t *testing.T) {
	for _, who := range []string{"source", "filled"} {
		t.Run(who, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, primaries := collection(t, largeConfig())
				defer c.Close()
				c.handoffRate.Store(200 << 10) // it takes five seconds
				lost := primaries[2]
				c.Crash(lost)
				c.Wipe(lost)
				c.Start(lost)
				c.Await("half way", func() bool { return c.Nodes[lost].RingStatus().Bytes > 500_000 })
				if c.copied() > 0 {
					t.Error("all has come")
				}
				if who == "filled" {
					c.Kill(lost, 100)
					_ = c.Nodes[lost].Store.Close()
					c.Start(lost)
				} else {
					list, _, _ := c.Nodes[lost].Transfers()
					for i, n := range c.Nodes {
						if len(list) > 0 && string(n.ID) == list[0].From {
							c.Crash(i)
							time.Sleep(20 * time.Second) // downtime
							c.Start(i)
							break
						}
					}
				}
				c.AwaitConnected()
				c.awaitSame("l", 1000)
			})
		})
	}
}
