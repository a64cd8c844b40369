package clustertest

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport/memnet"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/internal/testkit"
)

// tolerantLayouts have their quorums without any one node.
var tolerantLayouts = map[string]func(*Config){
	"three":      func(c *Config) { c.Nodes = 3 },
	"five":       func(c *Config) { c.Nodes = 5 },
	"strict":     func(c *Config) { c.Settings.Quorum.Strict = ring.Strict },
	"W=3":        func(c *Config) { c.Settings.Quorum.W = 3 },
	"N=5":        func(c *Config) { c.Replicas, c.Settings.Quorum = 5, ring.Quorum{R: 3, W: 3} },
	"unordered":  func(c *Config) { c.Nodes, c.Settings.Unordered, c.Sync = 3, true, engine.SyncAlways },
	"all serial": func(c *Config) { c.Nodes, c.SerialKeys = 3, []string{"*"} },
	"serial":     func(c *Config) { c.Nodes, c.SerialKeys = 4, []string{"?1"} },
}

// suddenFault hits a node, or its link to another.
type suddenFault struct {
	name   string
	serves bool // the node's own clients must not notice it either
	begin  func(c *Cluster, node, other int)
}

// oneWayCut lets writes bypass a coordinator that does not notice. Its plain SETs are then concurrent with those, as
// docs/guarantees.md says, so the tenants send none.
const oneWayCut = "one-way cut"

var suddenFaults = []suddenFault{
	{"pause", true, func(c *Cluster, node, _ int) { c.Stall(node, 200*time.Millisecond) }},
	{"reset", true, func(c *Cluster, node, other int) {
		c.Net.CutBoth(c.Nodes[node].Host, c.Nodes[other].Host, memnet.Reset)
		c.Net.HealAll()
	}},
	{oneWayCut, true, func(c *Cluster, node, other int) {
		c.Net.Cut(c.Nodes[node].Host, c.Nodes[other].Host, memnet.Silent)
	}},
	{"long pause", false, func(c *Cluster, node, _ int) { c.Stall(node, 3*time.Second) }},
	{"stop", false, func(c *Cluster, node, _ int) { c.Stop(node) }},
	{"kill", false, func(c *Cluster, node, _ int) {
		c.Kill(node, 100)
		_ = c.Nodes[node].Store.Close()
	}},
	{"isolation", false, func(c *Cluster, node, _ int) {
		for other := range c.Nodes {
			c.Net.CutBoth(c.Nodes[node].Host, c.Nodes[other].Host, memnet.Silent)
		}
	}},
	{"clock jump", true, func(c *Cluster, node, other int) {
		c.SetClock(node, time.Duration(other-2)*200*time.Millisecond)
	}},
	{"slowness", true, func(c *Cluster, node, other int) {
		(&clients{Cluster: c}).delayFrom(node, 20*time.Millisecond<<(other%3))
		time.Sleep(time.Duration(other) * time.Second) // fake time
	}},
}

// As TestOneClientDoesNotNoticeFailures, but each fault begins in the middle of several clients' pipelines. They use
// the same slots, in different databases.
func TestFaultsInTheMiddleOfCommands(t *testing.T) {
	for i := range *comparisons {
		seed := testkit.Seed + i
		name := slices.Sorted(maps.Keys(tolerantLayouts))[seed%uint64(len(tolerantLayouts))]
		t.Run(fmt.Sprint(name, "/", seed), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				config := DefaultConfig()
				tolerantLayouts[name](&config)
				c := newComparison(t, config, seed)
				defer c.close()
				tenants := []*tenant{c.newTenant(0), c.newTenant(1), c.newTenant(2)}
				for i := 0; i < 18 && !t.Failed(); i++ {
					c.interrupt(tenants, suddenFaults[c.random.IntN(len(suddenFaults))])
				}
				c.replaceUnderLoad(tenants)
			})
		})
	}
}

func (c *comparison) interrupt(tenants []*tenant, fault suddenFault) {
	node, after := c.anyMember(-1), time.Duration(c.random.Int64N(int64(12*roundTrip)))
	other, except := c.anyMember(node), node
	if fault.serves {
		except = -1
	}
	for _, t := range tenants {
		t.skipsSet = fault.name == oneWayCut
	}
	c.Await("the end of tunnels, which would make it two faults", func() bool { return !c.hasTunnels() })
	time.Sleep([]time.Duration{time.Second, time.Second, 12 * time.Second}[c.random.IntN(3)]) // fake time
	underLoad(tenants, except, fmt.Sprintf("%s of node %d (to %d) after %s", fault.name, node, other, after), func() {
		time.Sleep(after) // fake time
		fault.begin(c.Cluster, node, other)
	})
	c.heal()
	c.Await("the end of the pause", func() bool { return !c.Stalled(node) })
	underLoad(tenants, except, "healed", func() {
		if !c.Nodes[node].Running() {
			c.Start(node)
		}
		time.Sleep(20 * roundTrip) // fake time
	})
	c.AwaitConnected()
}

// replaceUnderLoad has a node join, and another leave.
func (c *comparison) replaceUnderLoad(tenants []*tenant) {
	joins, leaves := c.Reserve(), c.anyMember(-1)
	c.slowLinks(roundTrip / 2)
	underLoad(tenants, -1, "a node joins", func() {
		c.Start(joins)
		c.Await("the join", func() bool { return !c.Nodes[joins].Joining() })
	})
	c.members[slices.Index(c.members, leaves)] = joins
	underLoad(tenants, -1, fmt.Sprintf("node %d leaves", leaves), func() {
		c.wantWords(c.t, leaves, "RING LEAVE "+string(c.Nodes[leaves].ID), "OK")
		c.Await("the departure", func() bool { return len(c.Nodes[joins].Status().Nodes) == len(c.members) })
		c.Stop(leaves)
	})
}

// underLoad has the tenants send commands to all nodes but one, until shortly after an event.
func underLoad(tenants []*tenant, except int, name string, event func()) {
	var over atomic.Bool
	var running sync.WaitGroup
	defer running.Wait()
	defer over.Store(true)
	for _, c := range tenants {
		c.note("%s", name)
		running.Go(func() {
			for left := 3; left > 0 && !c.t.Failed(); c.compareLine(c.nextLine(), c.anyMember(except)) {
				if over.Load() {
					left--
				}
			}
		})
	}
	event()
}

// tenant is a client with a database of its own.
type tenant struct {
	comparison
	db, drawn int
	skipsSet  bool
}

var (
	leavesDatabase = regexp.MustCompile(`^(swapdb|select|move)`)
	// A retry does not recover replies beyond 64 KB.
	shortStrings = strings.NewReplacer("70000", "5000")
)

func (c *comparison) newTenant(db int) *tenant {
	t := &tenant{comparison: *c, db: db}
	t.random = rand.New(rand.NewPCG(c.random.Uint64(), 0))
	t.commands = slices.DeleteFunc(slices.Clone(c.commands), leavesDatabase.MatchString)
	return t
}

// nextLine returns a command, or a pipeline of those whose replies have a fixed order.
func (c *tenant) nextLine() string {
	lines, length := []string{"select " + itoa(c.db)}, max(1, c.random.IntN(16)-8)
	for len(lines) <= length {
		c.drawn++
		line := randomCommand(c.random, c.commands, c.types, c.drawn)
		if (length == 1 || !inAnyOrder.MatchString(line)) && (!c.skipsSet || !strings.Contains(line, "set s")) {
			lines = append(lines, shortStrings.Replace(line))
		}
	}
	return strings.Join(lines, ";")
}

func (c *tenant) compareLine(line string, node int) {
	got, rounds := c.repeat(node, treeElements, line)
	want, _ := c.single.repeat(0, treeElements, line)
	c.note("node %d, %d ms: %s: %.100q", node, rounds, line, got)
	if isSameReply(line, got, want) {
		return
	}
	for min(len(got), len(want)) > 30 && got[:30] == want[:30] {
		got, want = got[1:], want[1:]
	}
	c.note("difference: %.100q, want %.100q", got, want)
	c.t.Error(c.recentHistory())
}

func (c *Cluster) hasTunnels() bool {
	for _, node := range c.Nodes {
		for _, peer := range node.Status().Nodes {
			if peer.Proxy != "" {
				return true
			}
		}
	}
	return false
}
