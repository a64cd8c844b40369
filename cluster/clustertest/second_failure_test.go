package clustertest

import (
	"strings"
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster/transport/memnet"
)

const failoverRounds = int(250 * time.Millisecond / roundTrip)

func TestRepeatedPausesCostNoMoreThanTheFirst(t *testing.T) {
	withSerialKeys(t, 3, func(t *testing.T, c *clients) {
		nodes := c.preferred("k")
		for i := range 3 {
			time.Sleep(time.Second) // fake time
			c.repeat(nodes[1], 0, "incr k")
			c.Stall(nodes[0], 600*time.Millisecond)
			got, rounds := c.repeat(nodes[1], 0, "incr k")
			if got != "(integer) "+itoa(2*i+2) || rounds > failoverRounds {
				t.Errorf("pause %d: %s after %d round trips", i, got, rounds)
			}
		}
	})
}

// Both others find a node slow, but it gets the report of only one, and the other then fails.
func TestSurvivorsAgreeOnALeaderAfterASplitVerdict(t *testing.T) {
	withSerialKeys(t, 3, func(t *testing.T, c *clients) {
		nodes := c.preferred("k")
		slow, other, failing := nodes[0], nodes[1], nodes[2]
		c.delayFrom(slow, 50*time.Millisecond)
		time.Sleep(1700 * time.Millisecond) // fake time, until shortly before the verdict
		c.Net.Cut(c.Nodes[failing].Host, c.Nodes[slow].Host, memnet.Silent)
		c.Await("the verdict", func() bool { return c.findsSlow(other, slow) })
		if c.findsSlow(slow, slow) {
			t.Fatal("the nodes agree")
		}
		c.Crash(failing)
		c.delayFrom(slow, roundTrip/2)
		for i := range 20 {
			if got, _ := c.repeat(nodes[i%2], 0, "multi;incr k;incr a;exec"); strings.Contains(got, "error") {
				t.Fatal(got)
			}
		}
	})
}

func (c *clients) findsSlow(observer, node int) bool {
	for _, m := range c.Nodes[observer].Status().Nodes {
		if c.byID(m.ID) == c.Nodes[node] {
			return m.Slow
		}
	}
	return false
}
