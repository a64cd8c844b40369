package clustertest

import (
	"strings"
	"testing"
	"time"
)

// Replay is throttled to fewer hints than transactions can write.
func TestTransactionsLeaveNoHintsToReplay(t *testing.T) {
	withLayout(t, "five", tolerantLayouts["five"], func(c *comparison) {
		c.repeat(0, 3000, "mset< k# v>")
		time.Sleep(time.Second / 4) // fake time
		if left := c.Nodes[0].Store.HintStats().Keys; left > 0 {
			c.t.Errorf("%d hints are left", left)
		}
	})
}

// The transaction's node is no primary of the slot, and keeps writing hints of another key in it.
func TestTransactionsHoldBackNoTombstonesOfOtherKeys(t *testing.T) {
	withLayout(t, "five", tolerantLayouts["five"], func(c *comparison) {
		nodes := c.preferred("q")
		c.repeat(nodes[0], 10, "<set {q}# v;del {q}#;>")
		c.Await("without tombstones", func() bool {
			c.repeat(nodes[4], 0, "mset {q}beat 1 other 1")
			return c.Nodes[nodes[0]].Store.Tombstones(nil) == 0
		})
	})
}

// In a healthy cluster, writes that leave a key's content as it was do not make its metadata grow.
func TestRepeatedWritesDoNotGrowAKey(t *testing.T) {
	const counter = "hset k keep 1;hincrby k field@ 1;hpexpire k 100 fields 1 field@"
	unordered := func(c *Config) { c.Nodes, c.Settings.Unordered = 5, true }
	for _, w := range []struct {
		layout func(*Config)
		line   string
	}{
		{tolerantLayouts["five"], "mset k 1 j 1"},
		{unordered, "multi;hset k f 1;hset j f 1;exec"},
		{tolerantLayouts["five"], counter},
		{tolerantLayouts["five"], "quorum w 1;" + counter},
	} {
		withLayout(t, w.line, w.layout, func(c *comparison) {
			node, sizes := c.preferred("k")[4], []string{}
			for i := range 6 {
				c.repeat(node, 0, strings.ReplaceAll(w.line, "@", itoa(i)))
				time.Sleep(5 * time.Second) // fake time, until hints are delivered and expired fields removed
				size, _ := c.repeat(node, 0, "memory usage k")
				sizes = append(sizes, size)
			}
			if sizes[1] != sizes[5] || !strings.HasPrefix(sizes[1], "(integer)") {
				c.t.Errorf("the sizes are %q", sizes)
			}
		})
	}
}
