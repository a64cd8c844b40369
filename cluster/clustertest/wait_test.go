package clustertest

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// withFive has five nodes that do not sync by themselves. Those in places 3 and 4 are no primaries of k.
func withFive(t *testing.T, test func(c trio)) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes, config.Sync, config.RepairRate = 5, engine.SyncNever, 1<<20
		c := newClients(t, config)
		defer c.Close()
		c.slowLinks(roundTrip / 2)
		time.Sleep(12 * time.Second) // fake time, until a SET need not read first
		test(trio{c, t, c.preferred("k")})
	})
}

func (c trio) copies(places ...int) (n int) {
	for _, place := range places {
		if o, err := c.Nodes[c.nodes[place]].Store.Peek(object.Key{Name: "k"}); err == nil && o != nil {
			n++
		}
	}
	return n
}

// wantEnd runs commands for any time, and checks their last replies.
func (c trio) wantEnd(place int, line, want string) {
	c.t.Helper()
	got, _ := c.repeat(c.nodes[place], 0, line)
	if !strings.HasSuffix(strings.ReplaceAll(got, "(integer) ", ""), want) {
		c.t.Errorf("%s: %q, want it to end in %q", line, got, want)
	}
}

var writesOfK = []string{"set k 1", "quorum w 1 -- set k 1", "incr k", "mset k 1 b 1", "multi;incr k;incr b;exec"}

func TestWaitAOFOutlastsAPowerFailure(t *testing.T) {
	for _, write := range writesOfK {
		for replicas := range 3 {
			withFive(t, func(c trio) {
				got, _ := c.repeat(c.nodes[4], 0, write+";waitaof 1 "+itoa(replicas)+" 0")
				if strings.Contains(got, "error") {
					c.t.Fatal(got)
				}
				for i := range c.Nodes {
					c.Crash(i)
				}
				for _, node := range c.nodes[:replicas] { // so many disks may be lost too
					c.Wipe(node)
				}
				for _, node := range slices.Backward(c.nodes) {
					c.Start(node)
				}
				time.Sleep(15 * time.Second) // fake time
				c.wantEnd(2, "get k", "1")
			})
		}
	}
}

func TestWaitCoversTheWritesOfOtherCoordinators(t *testing.T) {
	for _, write := range writesOfK[:4] {
		withFive(t, func(c trio) {
			for _, from := range c.nodes[:2] {
				c.Net.SetDelay(c.Nodes[from].Host, c.Nodes[c.nodes[2]].Host, 300*time.Millisecond)
			}
			c.wantEnd(4, write+";wait 2 5000", "2")
			if n := c.copies(0, 1, 2); n != 3 {
				c.t.Errorf("%s has %d copies", write, n)
			}
			c.wantEnd(4, "wait 4 5000", "4")
		})
	}
}

func TestWaitKnowsTheLowestQuorum(t *testing.T) {
	withFive(t, func(c trio) {
		for _, to := range c.nodes[1:3] {
			c.Net.SetDelay(c.Nodes[c.nodes[0]].Host, c.Nodes[to].Host, 300*time.Millisecond)
		}
		c.wantEnd(4, "quorum w 1 -- set k 1;wait 1 5000", "1")
		if c.copies(1, 2) == 0 {
			c.t.Error("the write has no replica")
		}
	})
}

func TestWaitDoesNotCountAReplicaThatMissedTheWrite(t *testing.T) {
	withFive(t, func(c trio) {
		c.Stop(c.nodes[2])
		c.want(4, "set k 1;wait 1 0;waitaof 1 1 0", "OK (integer) 1 (integer) 1 (integer) 1")
		c.wantEnd(4, "wait 2 500;waitaof 1 2 500", "1 1 1")
		c.Start(c.nodes[2])
		c.wantEnd(4, "wait 2 60000", "2")
		if c.copies(2) == 0 {
			c.t.Error("the replica was counted before its repair")
		}
	})
}

// Two nodes write while their clocks are ahead. The third refuses that key until its time has come.
func TestWaitDoesNotCountAReplicaThatRefusesAKeyFromTheFuture(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ahead = 3 * time.Minute
		config := DefaultConfig()
		config.Nodes, config.RepairRate = 3, 1<<20
		c := trio{newClients(t, config), t, []int{0, 1, 2}}
		defer c.Close()
		c.Stop(2)
		for node := range 2 {
			c.Stop(node)
			c.SetClock(node, ahead)
		}
		c.Start(0)
		c.Start(1)
		c.awaitReply(0, "set k 1", "OK")
		c.SetClock(0, 0)
		c.SetClock(1, 0)
		c.Start(2)
		c.AwaitConnected()
		for place := range c.nodes {
			c.wantEnd(place, "wait 2 40000", "1")
		}
		if c.copies(2) > 0 {
			t.Error("the key was not refused")
		}
		c.wantEnd(0, "wait 2 300000", "2")
		if c.copies(2) == 0 {
			t.Error("the replica was counted before its repair")
		}
	})
}
