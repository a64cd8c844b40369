package serial

import (
	"flag"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/testkit"
)

var (
	schedules = flag.Uint64("schedules", 0, "the number of random schedules; 0 runs a few")
	firstSeed = flag.Uint64("first", 1, "the seed of the first schedule")
)

// TestSchedules checks that random schedules of faults give linearizable histories. Go decides the order of goroutines
// that are ready at the same instant, so a seed does not repeat exactly.
func TestSchedules(t *testing.T) {
	n := *schedules
	switch {
	case n > 0:
	case testkit.Soak:
		n = 100_000
	case testing.Short():
		n = 70
	default:
		n = 700
	}
	onFakeTime(t, func(t *testing.T, all [machines]*machine) {
		var answered, unknown int64
		for seed := *firstSeed; seed < *firstSeed+n; seed++ {
			h := runSchedule(t, all, seed)
			answered, unknown = answered+int64(len(h.ops))-h.unknown.Load(), unknown+h.unknown.Load()
			if h.violated {
				return
			}
		}
		t.Logf("%d commands and transactions were answered, and %d left in doubt", answered, unknown)
		if answered < int64(n)*15 {
			t.Error("too few were answered during the faults")
		}
	})
}

// onFakeTime runs a test on one processor, which makes schedules more repeatable.
func onFakeTime(t *testing.T, test func(*testing.T, [machines]*machine)) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, func(t *testing.T) { test(t, openMachines(t)) })
}

// tableOf returns the ring in which the nodes have the given states, in one phase of a change.
func tableOf(replicas int, phase ring.Phase, states ...ring.State) *ring.Table {
	var nodes []ring.Node
	for i, state := range states {
		n := ring.Node{ID: idOf(i), State: state}
		if state != ring.Member {
			n.Change, n.Phase = 1, phase
		}
		nodes = append(nodes, n)
	}
	return ring.Build(nodes, 4, replicas)
}

// The rings. In a change, the nodes 3 and 4 replace 0 and 1.
var (
	three       = tableOf(3, 0, ring.Member, ring.Member, ring.Member)
	threeOfFive = tableOf(3, 0, slices.Repeat([]ring.State{ring.Member}, 5)...)
	five        = tableOf(5, 0, slices.Repeat([]ring.State{ring.Member}, 5)...)
	filling     = tableOf(3, ring.Filling, ring.Leaving, ring.Leaving, ring.Member, ring.Joining, ring.Joining)
	settling    = tableOf(3, ring.Settling, ring.Leaving, ring.Leaving, ring.Member, ring.Joining, ring.Joining)
	changed     = tableOf(3, ring.Done, ring.Removed, ring.Removed, ring.Member, ring.Member, ring.Member)
)

const (
	faultyFor = 300 * time.Millisecond
	// maxUnknown bounds the cost of the check, which doubles with each unknown outcome.
	maxUnknown = 5
)

func pick[T any](w *world, from ...T) T { return from[w.intN(len(from))] }

func runSchedule(t *testing.T, all [machines]*machine, seed uint64) *history {
	table := []*ring.Table{three, three, three, threeOfFive, five}[seed%5]
	w := newWorld(t, all, seed, table, []level{onlyOrdered, onlySerial, mixed, mixed}[seed%4])
	chosen := odds{pick(w, 0, 3, 10, 25), pick(w, 0, 0, 5, 20), pick(w, 0, 5, 20), pick(w, 0, 10, 60), 0}
	if seed%3 == 0 {
		chosen.slowSync = 10
		w.syncsEach.Store(seed%2 == 0)
	}
	w.locked(func() { w.odds = chosen })
	h, end := &history{w: w}, time.Now().Add(faultyFor)
	var running sync.WaitGroup
	repeat := func(pause time.Duration, f func()) {
		running.Go(func() {
			for ; pause > 0 && time.Now().Before(end); time.Sleep(w.upTo(pause * time.Millisecond)) { // fake time
				f()
			}
		})
	}
	used, longest := w.pickKeys(), pick(w, 1, 2, 3)
	for range 4 {
		repeat(pick[time.Duration](w, 5, 30), func() { h.doRandom(used, longest) })
	}
	repeat(pick[time.Duration](w, 0, 5, 30), func() { w.processOf(w.intN(machines)).holdGate(pick(w, used...)) })
	repeat(pick[time.Duration](w, 0, 0, 5), func() { w.revokeLocks(pick(w, used...).Slot()) })
	repeat(pick[time.Duration](w, 0, 0, 0, 10), func() { w.depose(pick(w, used...).Slot()) })
	if w.level == mixed {
		repeat(pick[time.Duration](w, 0, 15, 60), func() { w.togglePattern(pick(w, used...)) })
	}
	repeat(pick[time.Duration](w, 0, 40, 150), w.partition)
	repeat(pick[time.Duration](w, 0, 0, 20, 100), func() { w.restart(pick(w, w.nodes[:]...), func() {}) })
	repeat(pick[time.Duration](w, 0, 20), func() { pick(w, all[:]...).skew.Store(int64(w.upTo(4 * leaseTime))) })
	repeat(pick[time.Duration](w, 0, 3), func() { pick(w, all[:]...).mergeFrom(pick(w, all[:]...), pick(w, used...)) })
	running.Go(func() {
		for range w.intN(3) {
			time.Sleep(w.upTo(faultyFor / 2)) // fake time
			if table == three && w.intN(2) == 0 {
				w.changeRing()
				table = changed
			} else {
				w.loseStore(w.nodes[indexOf(pick(w, table.Nodes()...).ID)], table)
			}
		}
	})
	time.Sleep(faultyFor) // fake time
	w.isolate()
	running.Wait()
	h.finish(fmt.Sprint("seed ", seed))
	return h
}

// pickKeys chooses the keys of a schedule. They are mostly few, so that clients contend for them.
func (w *world) pickKeys() []object.Key {
	all := slices.DeleteFunc(slices.Clone(keys[:]), func(key object.Key) bool {
		return key == lease && w.level == onlyOrdered // a slower clock may revive an expired key
	})
	w.locked(func() { w.rng.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] }) })
	return all[:pick(w, 1, 2, 2, 2, 3, len(all))]
}

func (h *history) randomSteps(used []object.Key, longest int) []step {
	w := h.w
	steps := make([]step, 1+w.intN(longest))
	for i := range steps {
		key, value := pick(w, used...), fmt.Sprint("v", h.clock.Add(1))
		steps[i] = pick(w, []step{
			{get, key, ""}, {get, key, ""}, {swap, key, value}, {swap, key, ""}, {claim, key, value},
		}...)
		if h.unknown.Load() >= maxUnknown || (key == lease && steps[i].verb == claim) {
			steps[i] = step{get, key, ""}
		}
	}
	return steps
}

func (h *history) doRandom(used []object.Key, longest int) {
	w, steps := h.w, h.randomSteps(used, longest)
	var clients sync.WaitGroup
	defer clients.Wait()
	switch node := w.intN(machines); w.intN(6) {
	case 0:
		h.pipeline(node, steps)
	case 1: // as clients that share a request
		for _, s := range steps {
			clients.Go(func() { _ = h.do(node, s) })
		}
	case 2: // with a client that may join its attempt
		clients.Go(func() {
			time.Sleep(w.upTo(time.Millisecond)) // fake time
			_ = h.do(node, h.randomSteps(used, longest)...)
		})
		fallthrough
	default:
		_ = h.do(node, steps...)
	}
}

// revokeLocks revokes the locks of transactions on a slot. A leader may do that at any time, but a wrong suspicion
// seldom falls into a vote.
func (w *world) revokeLocks(slot object.Slot) {
	for node := range machines {
		for _, s := range w.processOf(node).service.both() {
			l := s.view.Load().groupOf(slot).leader
			l.post(func() {
				if t := l.term; t != nil && t.locks[slot] != nil && t.locks[slot].txn != (requestID{}) {
					t.release(t.locks[slot])
					t.step()
				}
			})
		}
	}
}

// depose ends the term that a random node and Service may have for a slot.
func (w *world) depose(slot object.Slot) {
	c := w.processOf(w.intN(machines)).service
	l := pick(w, c.Serial, c.Ordered).view.Load().groupOf(slot).leader
	l.post(func() {
		if l.term != nil {
			l.term.depose()
		}
	})
}

// togglePattern adds or removes the pattern of a key, and tells one node.
func (w *world) togglePattern(key object.Key) {
	n := pick(w, w.nodes[:]...)
	w.locked(func() {
		if i := slices.Index(w.patterns, key.Name); i < 0 {
			w.patterns = append(w.patterns, key.Name)
		} else if key != lease {
			w.patterns = slices.Delete(w.patterns, i, i+1)
		}
		w.addView(w.views[len(w.views)-1].table)
		w.learn(n, len(w.views)-1)
	})
}

// isolate separates some nodes from the others, and heals all other links.
func (w *world) isolate(nodes ...int) {
	w.locked(func() {
		for from := range w.cut {
			for to := range w.cut {
				w.cut[from][to] = slices.Contains(nodes, from) != slices.Contains(nodes, to)
			}
		}
	})
}

func (w *world) partition() {
	w.isolate([]int{w.intN(machines), w.intN(machines)}[:w.intN(3)]...)
	w.locked(func() { w.cut[w.rng.IntN(machines)][w.rng.IntN(machines)] = true })
}

// bootstrap does for a node what package rebalance does: it copies registers and objects from a majority of primaries.
func (w *world) bootstrap(n *node, table *ring.Table) {
	for _, slot := range []object.Slot{keyA.Slot(), keyB.Slot(), neighbour.Slot()} {
		primaries, copied := table.Primaries(slot), map[ring.NodeID]bool{}
		for slices.Contains(table.Next(slot), idOf(n.index)) && len(copied) <= len(primaries)/2 {
			if from := pick(w, primaries...); from != idOf(n.index) && !copied[from] && w.copySlot(n, from, slot) {
				copied[from] = true
			}
		}
	}
	w.locked(func() { n.incomplete = false })
}

func (w *world) copySlot(n *node, from ring.NodeID, slot object.Slot) bool {
	p, set := w.processOf(n.index), &engine.SlotSet{}
	set.Add(slot)
	if err := p.service.CopyFrom(from, set); err != nil {
		return false
	}
	for _, key := range keys {
		if key.Slot() == slot {
			n.mergeFrom(w.nodes[indexOf(from)].machine, key)
		}
	}
	return p.Sync() == nil
}

func (w *world) loseStore(n *node, table *ring.Table) {
	w.restart(n, func() {
		defer n.erase()
		w.locked(func() {
			n.storeID, n.synced, n.incomplete = causal.Node(w.rng.Uint64()), map[string][]byte{}, true
			w.addView(table)
			n.view = len(w.views) - 1
		})
	})
	time.Sleep(pick[time.Duration](w, 0, 50) * time.Millisecond) // fake time
	w.bootstrap(n, table)
}

// changeRing moves from three to changed. Only the joining nodes are told; the others learn of it from requests.
func (w *world) changeRing() {
	for _, table := range []*ring.Table{filling, settling, changed} {
		w.locked(func() {
			w.addView(table)
			for _, n := range w.nodes[3:] {
				n.incomplete = table == filling
				w.learn(n, len(w.views)-1)
			}
		})
		if table == filling {
			w.bootstrap(w.nodes[3], table)
			w.bootstrap(w.nodes[4], table)
		}
		time.Sleep(w.upTo(30 * time.Millisecond)) // fake time
	}
}
