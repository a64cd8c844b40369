package antientropy

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine/object"
)

// coordinator is the first primary of a key, and the other two nodes.
func (w *harness) coordinator(key string) (first, second, third *harnessNode) {
	primaries := w.table.Primaries(object.SlotOf(key))
	node := func(id ring.NodeID) *harnessNode {
		return w.nodes[slices.IndexFunc(w.nodes, func(n *harnessNode) bool { return n.id == id })]
	}
	return node(primaries[0]), node(primaries[1]), node(primaries[2])
}

// old lets tombstones become older than messages can be. Every test of this package that sleeps runs in a synctest
// bubble: its clock is fake, and no sleep takes real time.
func old() { time.Sleep(maxAgeFactor*testOldest + time.Second) } // of the bubble's fake clock

// reapOnce goes through a node's tombstones once.
func (n *harnessNode) reapOnce() {
	if err := n.reapAll(context.Background()); err != nil {
		n.w.t.Log(err)
	}
}

// anywhere are the values of a key that the stores show, after all have been made equal.
func (w *harness) anywhere(key string) (values []string) {
	for range 2 {
		for _, a := range w.nodes {
			for _, b := range w.nodes {
				if a != b {
					if err := a.exchangeWith(b); err != nil {
						w.t.Fatal(err)
					}
				}
			}
		}
	}
	for _, n := range w.nodes {
		values = append(values, n.value(key))
	}
	return values
}

func (w *harness) tombstones() (n int64) {
	for _, node := range w.nodes {
		n += node.Stats().Tombstones
	}
	return n
}

func TestReaping(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newHarness(t, 3, true)
		for i := range 200 {
			key := fmt.Sprint("k", i)
			w.everywhere(key, w.nodes[i%3].set(key, "v"))
			w.everywhere(key, w.nodes[i%2].del(key))
		}
		w.everywhere("live", w.nodes[0].set("live", "v"))
		for _, n := range w.nodes {
			n.reapOnce()
		}
		if w.tombstones() != 600 || w.nodes[0].Stats().Held[HeldYoung] == 0 {
			t.Fatalf("%d tombstones are left of 600 young ones, %v", w.tombstones(), w.nodes[0].Stats().Held)
		}
		old()
		for _, n := range w.nodes {
			n.reapOnce()
		}
		if w.tombstones() != 0 || !w.alike() || w.nodes[1].value("live") != "v" {
			t.Errorf("%d tombstones are left, alike %v", w.tombstones(), w.alike())
		}
		if n := w.nodes[0].Stats().Reaped + w.nodes[1].Stats().Reaped + w.nodes[2].Stats().Reaped; n != 200 {
			t.Errorf("%d were reaped, 200 removed", n)
		}
	})
}

// The batches of a pass share the wait for old messages, so that reaping keeps up with deletes.
func TestManyTombstonesWaitOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newHarness(t, 3, false)
		first, _, _ := w.coordinator("{k}")
		for i := range 3 * tombstonesAtOnce {
			key := fmt.Sprint("{k}", i)
			first.set(key, "v")
			w.everywhere(key, first.del(key))
		}
		old()
		const wait = maxAgeFactor * testOldest
		began := time.Now()
		first.reapOnce()
		if took := time.Since(began); w.tombstones() != 0 || took < wait || took >= 2*wait {
			t.Errorf("%d tombstones are left after %s of fake time; one wait is %s", w.tombstones(), took, wait)
		}
	})
}

func TestReapingRestsWhileAReplicaIsBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newHarness(t, 3, false)
		first, _, _ := w.coordinator("{k}")
		for i := range tombstonesAtOnce {
			key := fmt.Sprint("{k}", i)
			first.set(key, "v")
			first.del(key)
		}
		old()
		var polling time.Duration
		w.intercept = func(_, _ ring.NodeID, _ uint8) error {
			time.Sleep(10 * time.Millisecond) // fake time
			polling += 10 * time.Millisecond
			return nil
		}
		began := time.Now()
		first.reapOnce()
		if took := time.Since(began); first.Stats().Held[HeldDiffers] != tombstonesAtOnce || took < 10*polling {
			t.Errorf("polled for %s of %s in fake time, and held %v", polling, took, first.Stats().Held)
		}
	})
}

// TestReapingRules constructs, for each rule, a case in which a deleted value survives somewhere. With the rule it
// stays deleted; without, it is resurrected.
func TestReapingRules(t *testing.T) {
	const key = "k"
	cases := map[string]struct {
		rule Rule
		// play deletes the value v, which all stores have, and reaps while a copy survives somewhere.
		play func(w *harness, v *object.Object)
	}{
		"a primary missed the removal": {RuleSame, func(w *harness, _ *object.Object) {
			first, second, third := w.coordinator(key)
			second.merge(key, first.del(key))
			old()
			first.reapOnce()
			if third.value(key) != "v" {
				w.t.Error("the third node has not kept what it had")
			}
		}},
		"the removal is not on disk": {RuleSynced, func(w *harness, _ *object.Object) {
			first, second, third := w.coordinator(key)
			for _, n := range w.nodes {
				if err := n.store.Sync(); err != nil {
					w.t.Fatal(err)
				}
			}
			// A store whose clock advances syncs its timestamp reservation, and with it all earlier writes.
			began := time.Now()
			third.setClock(func() time.Time { return began })
			tombstone := first.del(key)
			second.merge(key, tombstone)
			third.merge(key, tombstone)
			old()
			first.reapOnce()
			third.setClock(time.Now)
			third.crash()
		}},
		"an older message arrives": {RuleLate, func(w *harness, v *object.Object) {
			first, _, third := w.coordinator(key)
			w.everywhere(key, first.del(key))
			go func() { // sent before the removal, it takes as long as it may
				time.Sleep(testTimeout) // of the bubble's fake clock
				third.merge(key, v)
			}()
			first.reapOnce()
			time.Sleep(testTimeout + time.Second) // of the bubble's fake clock
			old()
			first.reapOnce()
		}},
	}
	for name, c := range cases {
		for _, without := range []Rule{0, c.rule} {
			t.Run(fmt.Sprintf("%s/without=%d", name, without), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					w := newHarness(t, 3, true, without)
					first, _, _ := w.coordinator(key)
					v := first.set(key, "v")
					w.everywhere(key, v)
					c.play(w, v)
					got := w.anywhere(key)
					want := []string{"-", "-", "-"}
					if without != 0 {
						want = []string{"v", "v", "v"}
					}
					if !slices.Equal(got, want) {
						t.Errorf("the stores have %v, want %v", got, want)
					}
					if without == 0 {
						old()
						first.reapOnce()
						if n := w.tombstones(); n != 0 {
							t.Errorf("%d tombstones are left when nothing holds them any more: %v",
								n, first.Stats().Held)
						}
					}
				})
			})
		}
	}
}

// TestHeldBack lists why a tombstone stays, and that it goes when the reason does.
func TestHeldBack(t *testing.T) {
	const key = "k"
	joining := func(w *harness, state ring.State) {
		var members []ring.Node
		for _, n := range w.nodes {
			members = append(members, ring.Node{ID: n.id, Weight: 1, State: ring.Member})
		}
		if state != ring.Removed {
			members = append(members, ring.Node{ID: "new", Weight: 1, State: state, Change: 1})
		}
		w.table = ring.Build(members, 16, 3)
	}
	for want, c := range map[Reason]struct{ begin, end func(w *harness) }{
		HeldDown:     {func(w *harness) { w.setDown(2, true) }, func(w *harness) { w.setDown(2, false) }},
		HeldChanging: {func(w *harness) { joining(w, ring.Joining) }, func(w *harness) { joining(w, ring.Removed) }},
		HeldHints: {func(w *harness) { _, n, _ := w.coordinator(key); n.hints = true },
			func(w *harness) { _, n, _ := w.coordinator(key); n.hints = false }},
		HeldDiffers: {func(w *harness) { _, n, _ := w.coordinator(key); n.forget(key) },
			func(w *harness) { w.anywhere(key) }},
	} {
		t.Run(want.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newHarness(t, 3, false)
				first, _, _ := w.coordinator(key)
				w.everywhere(key, first.set(key, "v"))
				w.everywhere(key, first.del(key))
				old()
				c.begin(w)
				first.reapOnce()
				held := [reasons]int64{}
				held[want] = 1
				if got := first.Stats(); got.Held != held || got.Reaped != 0 || got.Tombstones != 1 {
					t.Errorf("held %v, reaped %d, tombstones %d", got.Held, got.Reaped, got.Tombstones)
				}
				c.end(w)
				first.reapOnce()
				if got := first.Stats(); got.Held != [reasons]int64{} || got.Reaped != 1 || w.tombstones() != 0 {
					t.Errorf("then: held %v, reaped %d, tombstones %d", got.Held, got.Reaped, w.tombstones())
				}
			})
		})
	}
}

func TestReapingWaitsForASlowDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newHarness(t, 3, true)
		first, _, _ := w.coordinator("k")
		w.everywhere("k", first.set("k", "v"))
		w.everywhere("k", first.del("k"))
		old()
		w.intercept = func(_, _ ring.NodeID, kind uint8) error {
			if kind == kindAgree {
				time.Sleep(3 * first.o.Settings().Timeout) // of fake time, for the sync before a vote
			}
			return nil
		}
		if first.reapOnce(); w.tombstones() != 0 {
			t.Errorf("%d tombstones are left", w.tombstones())
		}
	})
}

// TestReapingBrokenOffReturnsTombstonesOnly drops the last phase's request to one node. The tombstone may come back,
// the value may not, and in the end both are gone.
func TestReapingBrokenOffReturnsTombstonesOnly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newHarness(t, 3, true)
		const key = "k"
		first, second, third := w.coordinator(key)
		w.everywhere(key, first.set(key, "v"))
		w.everywhere(key, first.del(key))
		old()
		lose := true
		w.intercept = func(_, to ring.NodeID, kind uint8) error {
			if lose && kind == kindForget && to == third.id {
				return transport.ErrTimeout
			}
			return nil
		}
		first.reapOnce()
		if second.get(key) != nil && third.get(key) != nil || first.get(key) == nil ||
			first.Stats().Held[HeldDown] != 1 {
			t.Errorf("%v %v %v", first.get(key), second.get(key), third.get(key))
		}
		if got := w.anywhere(key); !slices.Equal(got, []string{"-", "-", "-"}) || w.tombstones() != 3 {
			t.Fatalf("the stores have %v, and %d tombstones", got, w.tombstones())
		}
		lose = false
		first.reapOnce()
		if w.tombstones() != 0 {
			t.Errorf("%d tombstones are left", w.tombstones())
		}
	})
}

// TestRestartStopsReaping reconnects a node between the two polls, so its first vote may be lost.
func TestRestartStopsReaping(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newHarness(t, 3, false)
		const key = "k"
		first, _, third := w.coordinator(key)
		w.everywhere(key, first.set(key, "v"))
		w.everywhere(key, first.del(key))
		old()
		time.AfterFunc(time.Second, func() { first.Returned(third.id) })
		first.reapOnce()
		if s := first.Stats(); s.Reaped != 0 || s.Held[HeldDown] != 1 {
			t.Errorf("reaped %d, held %v", s.Reaped, s.Held)
		}
	})
}

// TestWriteWhileReaping writes the key between the two polls, and between the second poll and the last phase.
func TestWriteWhileReaping(t *testing.T) {
	for _, at := range []struct {
		name string
		kind uint8
	}{{"between the questions", kindAgree}, {"before the last step", kindForget}} {
		t.Run(at.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newHarness(t, 3, false)
				const key = "k"
				first, second, third := w.coordinator(key)
				w.everywhere(key, first.set(key, "v"))
				w.everywhere(key, first.del(key))
				old()
				wrote := false
				w.intercept = func(_, _ ring.NodeID, kind uint8) error {
					if kind == at.kind && !wrote {
						wrote = true
						third.merge(key, second.set(key, "new"))
					}
					return nil
				}
				first.reapOnce()
				if got := w.anywhere(key); !slices.Equal(got, []string{"new", "new", "new"}) {
					t.Errorf("the stores have %v", got)
				}
			})
		})
	}
}

// TestCopiesOfNodesThatAreNoPrimaries adds a node that held a key before and is no primary of it now.
func TestCopiesOfNodesThatAreNoPrimaries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newHarness(t, 4, false)
		var members []ring.Node
		for _, n := range w.nodes {
			members = append(members, ring.Node{ID: n.id, Weight: 1, State: ring.Member})
		}
		w.table = ring.Build(members, 16, 3)
		const key = "k"
		first, second, third := w.coordinator(key)
		stray := w.nodes[slices.IndexFunc(w.nodes, func(n *harnessNode) bool {
			return !slices.Contains(w.table.Primaries(object.SlotOf(key)), n.id)
		})]
		v := first.set(key, "v")
		for _, n := range []*harnessNode{second, third, stray} {
			n.merge(key, v)
		}
		tombstone := first.del(key)
		second.merge(key, tombstone)
		third.merge(key, tombstone)
		old()
		first.reapOnce()
		if s := first.Stats(); s.Reaped != 0 || s.Held[HeldDiffers] != 1 {
			t.Fatalf("a node has the value yet: %+v", s)
		}
		stray.forget(key)
		w.intercept = func(_, to ring.NodeID, kind uint8) error {
			if kind == kindAgree && to == stray.id { // it receives an old copy of another key of the slot meanwhile
				go func() {
					time.Sleep(testTimeout) // of the bubble's fake clock
					stray.merge("{"+key+"}other", versionOf(9, 9, "old"))
				}()
			}
			return nil
		}
		first.reapOnce()
		if s := first.Stats(); s.Reaped != 0 || s.Held[HeldDiffers] != 1 {
			t.Fatalf("a node has had a change of the slot: %+v", s)
		}
		w.intercept = nil
		first.reapOnce()
		if s := first.Stats(); s.Reaped != 1 || s.Held != [reasons]int64{} {
			t.Errorf("%+v", s)
		}
	})
}
