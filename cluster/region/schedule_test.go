package region_test

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster/clustertest"
	"github.com/kindredkv/kindred/cluster/region"
	"github.com/kindredkv/kindred/cluster/transport/memnet"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/testkit"
)

var (
	seeds     = flag.Uint64("seeds", 4, "how many random schedules to run")
	firstSeed = flag.Uint64("first", 1, "the first seed")
	single    = flag.Bool("single", false, "give each region one node, which is several times faster")
)

// TestSchedules runs clients in two or three regions under random faults. In the end all replicas in all regions must
// have equal trees, every acknowledged write, and nothing that was deleted. In one schedule of four
// the journals miss nothing, and no reader may see part of a transaction.
func TestSchedules(t *testing.T) {
	n := *seeds
	if testkit.Soak {
		n = max(n, 200)
	}
	for seed := *firstSeed; seed < *firstSeed+n; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			simulate(t, func(w *world) { runSchedule(w, rand.New(rand.NewPCG(seed, 0))) })
		})
	}
}

// ledger is what the clients were told.
type ledger struct {
	mu             sync.Mutex
	items          []*item
	counted, tried int // increments: acknowledged, and all
}

// item is a key, or a member of a collection, that is written once and perhaps deleted.
type item struct {
	exists, remove string
	want           string // the reply to exists; empty if it is not known
}

func runSchedule(w *world, rng *rand.Rand) {
	shapes := [][]int{{1, 1}, {1, 1, 1}, {3, 1}, {3, 1}, {3, 3}, {1, 3, 1}, {4, 1}}
	if *single {
		shapes = shapes[:2]
	}
	gapless := rng.IntN(4) == 0
	for _, nodes := range shapes[rng.IntN(len(shapes))] {
		s := w.linked(nodes, func(c *clustertest.Config) { c.Sync, c.InlineBytes = engine.SyncAlways, 200 })
		if !gapless && rng.IntN(2) == 0 {
			s.configure(func(s *region.Settings) { s.Backlog = 2 << 10 })
		}
	}
	l, end := &ledger{}, time.Now().Add(15*time.Second)
	var all sync.WaitGroup
	for _, s := range w.sites {
		client, faults := rand.New(rand.NewPCG(rng.Uint64(), 0)), rand.New(rand.NewPCG(rng.Uint64(), 0))
		all.Go(func() {
			pause := func() { time.Sleep(time.Duration(client.IntN(200)) * time.Millisecond) } // fake time
			for ; time.Now().Before(end); pause() {
				l.step(s, client.IntN(len(s.Nodes)), client)
				if gapless {
					s.transferAndAudit(client)
				}
			}
		})
		all.Go(func() {
			for time.Now().Before(end) {
				time.Sleep(time.Duration(faults.IntN(6000)) * time.Millisecond) // fake time
				s.injectFault(faults, gapless)
			}
		})
	}
	all.Wait()
	w.settle()
	for began := time.Now(); w.difference() != ""; time.Sleep(2 * time.Second) { // fake time
		if time.Since(began) > 2*time.Minute {
			w.t.Fatal(w.difference())
		}
	}
	for _, s := range w.sites {
		l.check(s)
	}
}

func (s *site) transferAndAudit(rng *rand.Rand) {
	s.at(rng.IntN(len(s.Nodes)), transfer(rng))
	if sum, ok := audit(s, rng.IntN(len(s.Nodes))); sum != 0 || !ok {
		s.w.t.Errorf("region %s sees a total of %d (read: %t)", s.name, sum, ok)
	}
}

func (s *site) injectFault(rng *rand.Rand, gapless bool) {
	w, node := s.w, rng.IntN(len(s.Nodes))
	lasts, other := time.Duration(rng.IntN(1<<(7+rng.IntN(8))))*time.Millisecond, w.sites[rng.IntN(len(w.sites))]
	partition := func(one, two []string) {
		w.net.Partition(memnet.Mode(rng.IntN(2)), one, two)
		time.Sleep(lasts) // fake time
		for _, a := range one {
			for _, b := range two {
				w.net.HealBoth(a, b)
			}
		}
	}
	fault := rng.IntN(6)
	if gapless {
		// One cut at a time, with time to reconnect: a link that is silent for five seconds is no longer waited for.
		if other == s || !w.cutting.TryLock() {
			return
		}
		defer w.cutting.Unlock()
		defer time.Sleep(3 * time.Second) // fake time
		fault, lasts = fault%2, min(lasts, time.Second)
	}
	w.t.Logf("%s: region %s, node %d: fault %d for %s", time.Now().Format("04:05.000"), s.name, node, fault, lasts)
	switch fault {
	case 0:
		partition(s.hosts(), other.hosts())
	case 1:
		partition(s.hosts()[node:node+1], other.hosts())
	case 2, 3:
		nodes := []int{node}
		if fault == 3 {
			nodes = rng.Perm(len(s.Nodes))
		}
		s.kill(0, nodes...)
		time.Sleep(lasts) // fake time
		s.restart(nodes...)
	case 4:
		s.Stall(node, lasts)
		time.Sleep(lasts) // fake time
	case 5:
		s.SetClock(node, time.Duration(rng.IntN(800)-400)*time.Millisecond)
	}
}

func (l *ledger) locked(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f()
}

// step runs one command. Strict quorums keep a region's own anomalies out of the history.
func (l *ledger) step(s *site, node int, rng *rand.Rand) {
	do := func(commands string) string { return s.at(node, "QUORUM STRICT; "+commands) }
	switch choice := rng.IntN(10); {
	case choice < 5:
		forms := [][3]string{
			{"SET %s v", "EXISTS %s", "DEL %s"}, {"SADD set %s", "SISMEMBER set %s", "SREM set %s"},
			{"HSET hash %s v", "HEXISTS hash %s", "HDEL hash %s"},
		}
		form, name := forms[rng.IntN(len(forms))], fmt.Sprint(rng.Uint64())
		if reply := do(fmt.Sprintf(form[0], name)); reply[0] != '-' {
			added := &item{fmt.Sprintf(form[1], name), fmt.Sprintf(form[2], name), "1"}
			l.locked(func() { l.items = append(l.items, added) })
		}
	case choice < 8:
		var chosen *item
		l.locked(func() {
			if i := rng.IntN(1 + len(l.items)); i < len(l.items) && l.items[i].want == "1" {
				chosen, l.items[i].want = l.items[i], ""
			}
		})
		if chosen != nil {
			reply := do(chosen.remove)
			l.locked(func() { chosen.want = map[string]string{"1": "0", "0": "1"}[reply] })
		}
	case choice < 9:
		do(transfer(rng))
	default:
		reply := do("INCR counter")
		l.locked(func() {
			if l.tried++; reply[0] != '-' {
				l.counted++
			}
		})
	}
}

func (l *ledger) check(s *site) {
	for _, i := range l.items {
		if i.want != "" {
			s.expect(i.exists, i.want)
		}
	}
	if n, _ := strconv.Atoi(s.do("GET counter")); n < l.counted || n > l.tried {
		s.w.t.Errorf("region %s has counted %d, want %d to %d", s.name, n, l.counted, l.tried)
	}
	if sum, ok := audit(s, 0); sum != 0 || !ok {
		s.w.t.Errorf("region %s has a total of %d (read: %t)", s.name, sum, ok)
	}
}

// difference names a slot in which two primaries of any regions have different trees, or a tombstone that is left.
func (w *world) difference() string {
	slots := map[object.Slot]bool{}
	for _, s := range w.sites {
		if n := s.tombstones(); n > 0 {
			return fmt.Sprintf("region %s has %d tombstones: %+v", s.name, n, s.status())
		}
		for _, n := range s.Nodes {
			for slot := range n.Store.NonEmptySlots().All() {
				slots[slot] = true
			}
		}
	}
	for slot := range slots {
		trees := map[object.MerkleTree]string{}
		for _, s := range w.sites {
			for _, n := range s.Nodes {
				if slices.Contains(n.Ring().Primaries(slot), n.ID) {
					trees[n.Store.Tree(slot)] += " " + n.Host
				}
			}
		}
		if len(trees) > 1 {
			return fmt.Sprintf("slot %d differs between %q", slot, slices.Collect(maps.Values(trees)))
		}
	}
	return ""
}
