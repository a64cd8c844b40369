package clustertest

import (
	"fmt"
	"hash/crc32"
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

	"github.com/kindredkv/kindred/cluster/transport/memnet"
	"github.com/kindredkv/kindred/internal/testkit"
)

// Counters, queues, locks and transactions keep their invariants while their clients compete and a node fails.
func TestWorkloadsUnderFaults(t *testing.T) {
	layouts := []string{"three", "five", "all serial", "five", "strict", "W=3", "N=5"}
	for round := range (*comparisons + 2) / 3 {
		seed := testkit.Seed + round
		for i, fault := range workloadFaults {
			load{workloads, 4}.test(t, layouts[(seed+uint64(i))%uint64(len(layouts))], fault, seed)
		}
	}
}

// Every command fails over, whichever way it is sent.
func TestEveryCommandUnderFaults(t *testing.T) {
	layouts := []string{"three", "five", "all serial", "unordered", "W=3"}
	for round := range *comparisons {
		seed := testkit.Seed + round
		fault := workloadFaults[(seed+3)%uint64(len(workloadFaults))]
		load{commandWorkloads(), 1}.test(t, layouts[round%uint64(len(layouts))], fault, seed)
	}
}

// workloadFaults leave out the last of suddenFaults, in which competing clients wait for seconds.
var workloadFaults = slices.Concat(suddenFaults[:len(suddenFaults)-1], []suddenFault{
	{"slow links", true, func(c *Cluster, node, other int) {
		(&clients{Cluster: c}).delayFrom(node, 5*time.Millisecond<<(other%3))
	}},
	{"flapping link", true, func(c *Cluster, node, other int) {
		for i := range 8 {
			c.Net.CutBoth(c.Nodes[node].Host, c.Nodes[other].Host, memnet.Reset)
			c.Net.HealAll()
			(&clients{Cluster: c}).slowLinks(roundTrip / 2)
			time.Sleep(time.Duration(i*9) * time.Millisecond) // fake time
		}
	}},
	{"crash loop", false, func(c *Cluster, node, _ int) {
		for i := range 4 {
			c.Kill(node, 100)
			_ = c.Nodes[node].Store.Close()
			c.Start(node)
			time.Sleep(time.Duration(5+i*20) * time.Millisecond) // fake time
		}
	}},
	{"full disk", false, func(c *Cluster, node, _ int) {
		c.Stop(node)
		c.SetFree(node, 1<<20)
		c.Start(node)
	}},
	{"lost disk", false, func(c *Cluster, node, _ int) {
		c.Crash(node)
		c.Wipe(node)
	}},
})

// load is a set of workloads that run together.
type load struct {
	workloads map[string]workload
	workers   int // of each
}

func (l load) test(t *testing.T, layout string, fault suddenFault, seed uint64) {
	name := fmt.Sprint(layout, "/", fault.name, "/", seed)
	withLayout(t, name, tolerantLayouts[layout], func(c *comparison) { l.interrupt(c, fault) })
}

// withLayout runs a subtest, whose name is the seed.
func withLayout(t *testing.T, name string, layout func(*Config), test func(*comparison)) {
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, func(t *testing.T) {
			config := DefaultConfig()
			layout(&config)
			hash := uint64(crc32.ChecksumIEEE([]byte(t.Name())))
			if hash%3 == 0 { // small values take the paths of large ones
				config.InlineBytes, config.LongBytes, config.AssumeDevice = -1, 64, hash%2 == 0
			}
			c := newComparison(t, config, hash)
			defer c.close()
			test(c)
		})
	})
}

func (l load) interrupt(c *comparison, fault suddenFault) {
	node := c.anyMember(-1)
	other, except := c.anyMember(node), node
	if fault.serves {
		except = -1
	}
	l.run(c, except, func() {
		time.Sleep(20*roundTrip + time.Duration(c.random.Int64N(int64(8*roundTrip)))) // fake time
		c.t.Logf("node %d, other %d, at %s", node, other, time.Now().Format(secondsFormat))
		fault.begin(c.Cluster, node, other)
		time.Sleep(30 * roundTrip << c.random.IntN(4)) // fake time
		c.heal()
		if !c.Nodes[node].Running() {
			c.Start(node)
		}
		time.Sleep(40 * roundTrip) // fake time
	})
	c.Await("the end of the pause", func() bool { return !c.Stalled(node) })
	c.wantOrdered()
}

func (c *comparison) wantOrdered() {
	for i, n := range c.Nodes {
		if !n.Running() {
			continue
		}
		if count := n.Status().Stats.Ordered.Unordered; count > 0 {
			c.t.Errorf("%d writes of node %d were not ordered", count, i)
		}
	}
}

// run runs the workloads during an event, on all nodes but one.
func (l load) run(c *comparison, except int, event func()) {
	var over atomic.Bool
	var running sync.WaitGroup
	var checks []func()
	begin := make(chan struct{})
	for _, name := range slices.Sorted(maps.Keys(l.workloads)) {
		prefix := fmt.Sprintf(pickOne(c.random, "%s%d:|{%s%d}"), name, c.random.IntN(1000))
		first := c.newWorker(prefix, except)
		step, check := l.workloads[name](first)
		checks = append(checks, func() { check(first) })
		for range l.workers {
			w := c.newWorker(prefix, except)
			running.Go(func() {
				for <-begin; !over.Load() && !w.failed; {
					step(w)
				}
			})
		}
	}
	time.Sleep(time.Duration(3+9*c.random.IntN(2)) * time.Second) // fake time; after 10 s, SET does not read
	close(begin)
	event()
	over.Store(true)
	running.Wait()
	for _, check := range checks {
		running.Go(check)
	}
	running.Wait()
}

// worker is a connection of a workload.
type worker struct {
	t      *testing.T
	conn   *client
	node   int
	single *clients
	random *rand.Rand
	prefix string
	last   exchange
	failed bool
}

const secondsFormat = "05.0000"

type exchange struct {
	line, reply string
	began       time.Time
	took        time.Duration
}

var drawnKey = regexp.MustCompile(`\b[a-z]\d\b`)

func (c *comparison) newWorker(prefix string, except int) *worker {
	node := c.anyMember(except)
	return &worker{
		t: c.t, conn: c.session(node), node: node, single: c.single, prefix: prefix,
		random: rand.New(rand.NewPCG(c.random.Uint64(), 0)),
	}
}

// send sends one of several pipelines, which must neither fail nor wait for a timeout.
func (w *worker) send(choices string) string {
	line := strings.NewReplacer("$", w.prefix, "@", itoa(w.random.IntN(1e15))).Replace(pickOne(w.random, choices))
	line = repeatParts(line, []int{1, treeElements}[w.random.IntN(4)/3])
	began := time.Now()
	reply := flat(w.conn.serve(w.t, batchOf(commandsOf(line))))
	w.last = exchange{line, reply, began, time.Since(began)}
	time.Sleep(roundTrip - w.last.took) // fake time, of which a single node takes none
	if strings.Contains(reply, "NOQUORUM") || strings.Contains(reply, "CLUSTERDOWN") {
		w.fail("it has failed")
	} else if w.last.took > 700*time.Millisecond {
		w.fail("it is slow")
	}
	return reply
}

func (w *worker) fail(format string, args ...any) {
	if !w.failed {
		w.t.Errorf("%s; node %d, at %s for %s: %.100s: %.100s", fmt.Sprintf(format, args...),
			w.node, w.last.began.Format(secondsFormat), w.last.took, w.last.line, w.last.reply)
	}
	w.failed = true
}
