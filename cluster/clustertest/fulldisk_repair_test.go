package clustertest

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
)

// withSmallDisks runs a test on five nodes without hints, so that only repair delivers what a full disk has refused.
func withSmallDisks(t *testing.T, test func(c trio)) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.FreeBytes, config.RepairRate, config.ReapPause = 1<<30, 1<<20, 100*time.Millisecond
		config.Settings.Quorum = ring.Quorum{R: 1, W: 1, Strict: ring.Strict}
		config.Settings.Timeout = 200 * time.Millisecond // tombstones live for a few of these
		c := newClients(t, config)
		defer c.Close()
		test(trio{c, t, c.preferred("k")})
	})
}

// leaveSpaceAt fills the disks of all primaries but some.
func (c trio) leaveSpaceAt(places ...int) {
	for _, node := range c.nodes[:3] {
		c.SetFree(node, 1<<20)
	}
	for _, place := range places {
		c.SetFree(c.nodes[place], 1<<30)
	}
	time.Sleep(time.Second + time.Millisecond) // fake time
}

func (c trio) pauseRepair(paused bool) {
	for _, node := range c.Nodes {
		node.RepairPause(paused)
	}
}

// A replica answers no read of a key until it has what it refused, so here each exchange meets such a key.
func TestRepairAfterAllReplicasRefusedAWrite(t *testing.T) {
	withSmallDisks(t, func(c trio) {
		c.pauseRepair(true)
		for place := range 3 {
			c.leaveSpaceAt(place)
			c.repeat(c.nodes[place], treeElements, "sadd {k}"+itoa(place)+"< member#>")
			time.Sleep(time.Second) // fake time
		}
		c.leaveSpaceAt(0, 1, 2)
		c.pauseRepair(false)
		time.Sleep(20 * time.Second) // fake time
		c.want(3, "quorum r 3 -- exists {k}0 {k}1 {k}2", "(integer) 3")
	})
}

func TestRefusedKeyCanBeReadAfterItsDeletion(t *testing.T) {
	for _, remove := range []string{"del k", "flushall", "pexpire k 100"} {
		withSmallDisks(t, func(c trio) {
			c.leaveSpaceAt(0)
			c.want(0, "set k v", "OK")
			time.Sleep(time.Second) // fake time
			c.repeat(c.nodes[0], 0, remove)
			c.leaveSpaceAt(0, 1, 2)
			time.Sleep(30 * time.Second) // fake time
			c.want(3, "quorum r 3 -- get k", "(nil)")
		})
	}
}

// Disks fill at about the same time, so the last one with space takes writes that no other node can keep.
func TestKeyThatOthersRefusedCanBeReadAndDeleted(t *testing.T) {
	for _, places := range [][2]int{{0, 3}, {1, 0}, {2, 3}, {2, 2}} {
		last, origin := places[0], places[1]
		for line, want := range map[string]string{
			"get k": "longer", "mget k b": "longer (nil)", "del k;get k": "(integer) 1 (nil)",
			"flushall;get k": "OK (nil)", "del k b;get k": "(integer) 1 (nil)",
		} {
			t.Run(itoa(last)+itoa(origin)+" "+line, func(t *testing.T) {
				withSmallDisks(t, func(c trio) {
					c.want(0, "quorum w 3 -- set k old", "OK")
					c.leaveSpaceAt(last)
					c.want(last, "set k longer", "OK")
					c.leaveSpaceAt()
					time.Sleep(3 * time.Second) // fake time
					c.want(origin, "quorum r 2 w 2;"+line, "OK "+want)
				})
			})
		}
	}
}

func TestRefusedWriteThatIsLostIsForgotten(t *testing.T) {
	withSmallDisks(t, func(c trio) {
		c.want(0, "quorum w 3 -- set k old", "OK")
		c.leaveSpaceAt(0)
		c.want(0, "set k longer", "OK")
		time.Sleep(time.Second) // fake time
		c.Crash(c.nodes[0])
		c.leaveSpaceAt(1, 2)
		time.Sleep(75 * time.Second) // fake time
		c.want(3, "quorum r 2 -- get k", "old")
	})
}

// Deleting keys is the remedy for a full disk, so the new keys that a node refuses must not hold up its deletes.
func TestFullNodeGetsTheDeletesThatItMissed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes, config.RepairRate = 3, 8<<20
		c := newClients(t, config)
		defer c.Close()
		c.repeat(0, 1000, "<quorum w 3 -- set old# v;>")
		c.Stop(2)
		c.repeat(0, 1000, "<del old#;>")
		c.repeat(0, 5000, "<set new# v;>")
		c.SetFree(2, 1<<20)
		c.Start(2)
		store := c.Nodes[2].Store
		c.Await("without its old keys", func() bool { return store.Keys(nil) == store.Tombstones(nil) })
		c.SetFree(2, 1<<30)
		c.Await("repaired", func() bool { return store.Keys(nil)-store.Tombstones(nil) == 5000 })
	})
}
