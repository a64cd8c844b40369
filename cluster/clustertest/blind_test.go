package clustertest

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/transport/memnet"
)

// A plain SET replaces its client's earlier write, even at a coordinator that missed that write during a short
// partition. Otherwise the two writes would be concurrent: the key would lose its TTL, or an increment would be added
// to the value.
func TestBlindWriteReplacesWhatItsCoordinatorMissed(t *testing.T) {
	tests := []struct {
		name    string
		nodes   int
		strict  bool
		lagging int // index in the preference list
	}{
		{"first primary, strict", 5, true, 0},
		{"second primary, strict", 5, true, 1},
		{"third primary, strict", 5, true, 2},
		{"second primary, no fallbacks", 3, false, 1},
		{"third primary, no fallbacks", 3, false, 2},
	}
	sequences := []struct {
		earlier, blind, read []string
		want                 string
	}{
		{[]string{"SET", "k", "1"}, []string{"SET", "k", "2", "EXAT", "4000000000"}, []string{"EXPIRETIME", "k"},
			"(integer) 4000000000"},
		{[]string{"INCR", "k"}, []string{"SET", "k", "7"}, []string{"GET", "k"}, "7"},
	}
	for _, tt := range tests {
		for _, s := range sequences {
			t.Run(tt.name+", after "+s.earlier[0], func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					config := DefaultConfig()
					config.Nodes = tt.nodes
					c := newClients(t, config)
					defer c.Close()
					do := func(node int, args []string) string {
						commands := [][]string{args}
						if tt.strict {
							commands = slices.Insert(commands, 0, []string{"QUORUM", "STRICT"})
						}
						replies := c.pipeline(node, commands)
						return replies[len(replies)-1]
					}
					time.Sleep(time.Minute) // nodes that have just met read before every write
					list := c.preferred("k")
					lagging, other := list[tt.lagging], list[(tt.lagging+1)%3]
					var majority []string
					for i, n := range c.Nodes {
						if i != lagging {
							majority = append(majority, n.Host)
						}
					}
					c.Net.Partition(memnet.Silent, []string{c.Nodes[lagging].Host}, majority)
					do(other, s.earlier)
					time.AfterFunc(20*config.Settings.HedgeDelay, c.Net.HealAll)
					if got := do(lagging, s.blind); got != "OK" {
						t.Fatalf("%s: %s", s.blind, got)
					}
					time.Sleep(10 * time.Second) // repair makes all replicas equal
					if got := do(other, s.read); got != s.want {
						t.Errorf("%s: %s, want %s", s.read, got, s.want)
					}
				})
			})
		}
	}
}

// After a long outage, repair takes longer than the seconds for which any change of peers makes a SET read first.
func TestASetReadsFirstUntilItsNodeIsRepaired(t *testing.T) {
	crash := func(c *clients, nodes []int) { c.Crash(nodes[0]) }
	start := func(c *clients, nodes []int) { c.Start(nodes[0]); c.AwaitConnected() }
	t.Run("a crash", func(t *testing.T) { setReadsFirstUntilRepaired(t, crash, start) })
	t.Run("another node is down too", func(t *testing.T) {
		setReadsFirstUntilRepaired(t, crash, func(c *clients, nodes []int) { c.Crash(nodes[2]); start(c, nodes) })
	})
	t.Run("a full disk", func(t *testing.T) {
		setReadsFirstUntilRepaired(t, func(c *clients, nodes []int) {
			time.Sleep(10 * time.Minute) // of fake time, for the first exchanges
			c.SetFree(nodes[0], 1<<20)
			time.Sleep(2 * time.Second) // until it has noticed
		}, func(c *clients, nodes []int) { c.SetFree(nodes[0], 1<<30) })
	})
}

func setReadsFirstUntilRepaired(t *testing.T, fail, mend func(c *clients, nodes []int)) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes, config.RepairRate, config.FreeBytes = 3, 100, 1<<30
		config.Settings.Unordered = true // a slot's last ordered write would arrive sooner
		c := newClients(t, config)
		defer c.Close()
		nodes := c.preferred("k")
		fail(c, nodes)
		for i := range 2000 {
			c.do(nodes[1], []string{"SET", fmt.Sprint(i), "v"})
		}
		c.wantWords(t, nodes[1], "INCRBY k 500; SET {k}s old", "(integer) 500", "OK")
		mend(c, nodes)
		time.Sleep(15 * time.Second) // of fake time
		if len(c.raw(nodes[0], "k").Context) > 0 {
			t.Fatal("the key has been repaired already")
		}
		c.wantWords(t, nodes[1], "SET k 0; SET {k}s new EX 60", "OK", "OK")
		c.wantWords(t, nodes[1], "GET k; TTL {k}s", "0", "(integer) 60")
	})
}
