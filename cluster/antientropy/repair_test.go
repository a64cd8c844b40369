package antientropy

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// TestRepairBothWays makes two stores differ in every way there is, and exchanges once.
func TestRepairBothWays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newHarness(t, 2, false)
		a, b := w.nodes[0], w.nodes[1]
		for i := range 2000 {
			w.everywhere(fmt.Sprint("same-", i), versionOf(9, uint64(i+1), "v"))
		}
		a.set("here", "a")
		b.set("there", "b")
		b.merge("newer", a.set("newer", "old"))
		b.set("newer", "new")
		a.set("siblings", "a")
		b.set("siblings", "b")
		b.merge("deleted", a.set("deleted", "v"))
		a.del("deleted")
		for i := range 60 { // more than a page of objects
			a.set(fmt.Sprint("big-a-", i), strings.Repeat("a", 20_000))
			b.set(fmt.Sprint("big-b-", i), strings.Repeat("b", 20_000))
		}
		if err := a.exchangeWith(b); err != nil {
			t.Fatal(err)
		}
		if !w.alike() {
			t.Error("the trees differ after the exchange")
		}
		for name, want := range map[string]string{
			"here": "a", "there": "b", "newer": "new", "siblings": "b", "deleted": "-",
		} {
			for i, n := range w.nodes {
				if got := n.value(name); got != want {
					t.Errorf("node %d has %q of %s, want %q", i, got, name, want)
				}
			}
		}
		if n := len(a.get("siblings").Cell(cell).Versions); n != 2 {
			t.Errorf("%d of two concurrent values are left", n)
		}
		s := a.Stats()
		// Missing, newer and sibling versions are transferred in both directions.
		if s.Pulled != 60+3 || s.Pushed != 60+3 || s.Exchanges != 1 || s.Corrected != 0 {
			t.Errorf("%+v", s)
		}
		before := s.Bytes
		if err := a.exchangeWith(b); err != nil {
			t.Fatal(err)
		}
		if cost := a.Stats().Bytes - before; cost > 4096 {
			t.Errorf("comparing equal replicas took %d bytes", cost)
		}
	})
}

// TestWritesOnTheirWayAreNoDifference delays the request for objects until the differing keys have been replicated or
// have changed again.
func TestWritesOnTheirWayAreNoDifference(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newHarness(t, 2, false)
		a, b := w.nodes[0], w.nodes[1]
		arriving, moving, theirs := a.set("arriving", "1"), a.set("moving", "1"), b.set("theirs", "1")
		asked := 0
		w.intercept = func(_, _ ring.NodeID, kind uint8) error {
			switch kind {
			case kindLeaves:
				go func() {
					time.Sleep(recheckPause / 2) // of the bubble's fake clock
					b.merge("arriving", arriving)
					a.set("moving", "2")
					b.set("theirs", "2")
				}()
			case kindObjects:
				asked++
			}
			return nil
		}
		if err := a.exchangeWith(b); err != nil {
			t.Fatal(err)
		}
		if s := a.Stats(); s.Pulled+s.Pushed != 0 {
			t.Errorf("%d keys were repaired", s.Pulled+s.Pushed)
		}
		if b.value("moving") != "-" || a.value("theirs") != "-" || moving == nil || theirs == nil {
			t.Error("a key that was being written was repaired")
		}
		if asked != 1 {
			t.Errorf("objects were asked for %d times", asked)
		}
	})
}

// TestBusyBucketsAreSkipped has one key change at every comparison and another stay different. The first costs no
// comparison of leaves until it has been skipped for long; the second is repaired at once.
func TestBusyBucketsAreSkipped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newHarness(t, 2, false)
		a, b := w.nodes[0], w.nodes[1]
		began := time.Now()
		var first, writes atomic.Int64 // first: when leaves were first asked for
		w.intercept = func(_, _ ring.NodeID, kind uint8) error {
			a.set("{t}busy", fmt.Sprint(writes.Add(1)))
			if kind == kindLeaves {
				first.CompareAndSwap(0, int64(time.Since(began)))
			}
			return nil
		}
		w.run(t, func() {
			w.await(t, func() bool { return first.Load() > 0 })
			if after := time.Duration(first.Load()); after < maxSkipTime || after > maxSkipTime+5*time.Second {
				t.Errorf("leaves were compared after %v", after)
			}
			b.set("still", "v")
			w.await(t, func() bool { return a.value("still") == "v" })
		})
	})
}

// TestBrokenExchangesAreMadeAgain loses messages of every kind: the loop goes on until all is equal.
func TestBrokenExchangesAreMadeAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newHarness(t, 3, false)
		for i := range 300 {
			w.nodes[i%3].set(fmt.Sprint("k", i), "v")
		}
		var mu sync.Mutex // guards lost and asked: every node asks
		lost, asked := map[uint8]bool{}, 0
		w.intercept = func(_, _ ring.NodeID, kind uint8) error {
			mu.Lock()
			defer mu.Unlock()
			asked++
			if !lost[kind] || asked%23 == 0 {
				lost[kind] = true
				return transport.ErrTimeout
			}
			return nil
		}
		w.run(t, func() { w.await(t, w.alike) })
		for kind := kindGroups; kind <= kindMerge; kind++ {
			if !lost[kind] {
				t.Errorf("no message of kind %d was lost", kind)
			}
		}
	})
}

// run runs the loops of all nodes while f runs.
func (w *harness) run(t *testing.T, f func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	for _, n := range w.nodes {
		go n.Run(ctx)
	}
	f()
	cancel()
	synctest.Wait()
}

func (w *harness) await(t *testing.T, holds func() bool) {
	t.Helper()
	for start := time.Now(); !holds(); time.Sleep(100 * time.Millisecond) { // of the bubble's fake clock
		if time.Since(start) > 5*time.Minute {
			t.Fatal("after five minutes: still not")
		}
	}
}

// TestTouchedSlotsComeFirst compares two slots of many that differ, because a fault touched them.
func TestTouchedSlotsComeFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newHarness(t, 2, false)
		a, b := w.nodes[0], w.nodes[1]
		for i := range 100 {
			a.set(fmt.Sprint("k", i), "v")
		}
		touched := &engine.SlotSet{}
		touched.Add(object.SlotOf("k7"))
		touched.Add(object.SlotOf("k8"))
		a.Touch(touched, b.id)
		if j, at := a.nextTouched(); j != nil || !at.Equal(time.Now().Add(touchPause)) {
			t.Fatalf("touched slots are compared at once: %v, next at %v", j, at)
		}
		time.Sleep(touchPause) // of the bubble's fake clock
		j, _ := a.nextTouched()
		if j == nil || *j.slots != *touched || j.whole || j.peer != b.id {
			t.Fatalf("%+v", j)
		}
		if err := a.do(t.Context(), j); err != nil {
			t.Fatal(err)
		}
		if b.value("k7") != "v" || b.value("k8") != "v" || b.value("k9") != "-" {
			t.Error("not just the touched slots were repaired")
		}
		if j, _ := a.nextTouched(); j != nil {
			t.Errorf("they are still touched: %+v", j)
		}
	})
}

// TestRepairWaitsForHints reconnects a peer that has pending hints. Repair waits for them, but not forever.
func TestRepairWaitsForHints(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newHarness(t, 2, false)
		a, b := w.nodes[0], w.nodes[1]
		o := a.set("k", "v")
		owner := engine.Owner(b.id)
		hint := func() {
			a.change("k", func(access *engine.Access, key object.Key) {
				access.KeepHint(key, []engine.Owner{owner}, o)
			})
		}
		hint()
		a.Returned(b.id)
		time.Sleep(touchPause) // of the bubble's fake clock
		if j, at := a.nextTouched(); j != nil || time.Until(at) != hintPollInterval {
			t.Fatalf("compared before its hints are there: %+v, next at %v", j, at)
		}
		if j := a.nextPeriodic(); j != nil {
			t.Fatalf("its turn comes before its hints are there: %+v", j)
		}
		if !b.hintsPending(t.Context(), a.id) || a.hintsPending(t.Context(), b.id) {
			t.Fatal("just the node that was away is to wait for hints")
		}
		a.change("k", func(access *engine.Access, key object.Key) { access.AckHint(key, owner, o.Context.Digest()) })
		if j, _ := a.nextTouched(); j == nil || !j.whole {
			t.Fatalf("not compared when its hints are there: %+v", j)
		}
		hint()
		a.Returned(b.id)
		time.Sleep(maxHintWait) // of the bubble's fake clock
		if j, _ := a.nextTouched(); j == nil {
			t.Fatal("not compared, for its hints never arrive")
		}
		if b.hintsPending(t.Context(), a.id) {
			t.Fatal("it waits for hints that never arrive")
		}
	})
}

// TestHintsThatNeverArrive has two nodes return to each other that both have hints which cannot be delivered. Neither
// waits for the other for ever.
func TestHintsThatNeverArrive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newHarness(t, 2, false)
		for i, n := range w.nodes {
			o, other := n.set(fmt.Sprint("k", i), "v"), w.nodes[1-i]
			n.change(fmt.Sprint("k", i), func(access *engine.Access, key object.Key) {
				access.KeepHint(key, []engine.Owner{engine.Owner(other.id)}, o)
			})
		}
		began := time.Now()
		w.run(t, func() {
			w.nodes[0].Returned(w.nodes[1].id)
			time.Sleep(maxHintWait / 2) // of the bubble's fake clock
			w.nodes[1].Returned(w.nodes[0].id)
			w.await(t, w.alike)
		})
		if took := time.Since(began); took < maxHintWait || took > 2*maxHintWait {
			t.Errorf("compared after %s", took)
		}
	})
}

func TestFailuresBackOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newHarness(t, 2, false)
		a, b := w.nodes[0], w.nodes[1]
		w.intercept = func(_, _ ring.NodeID, _ uint8) error { return transport.ErrTimeout }
		for want := retryMin; want < 3*retryMax; want *= 2 {
			if err := a.exchangeWith(b); !errors.Is(err, transport.ErrTimeout) {
				t.Fatal(err)
			}
			time.Sleep(min(want, retryMax) - 1) // of the bubble's fake clock
			if j := a.nextPeriodic(); j != nil {
				t.Fatalf("an exchange within %s of a failure", want)
			}
			time.Sleep(time.Nanosecond) // of the bubble's fake clock
			if j := a.nextPeriodic(); j == nil {
				t.Fatalf("no exchange %s after a failure", want)
			}
		}
		a.Returned(b.id)
		time.Sleep(touchPause) // of the bubble's fake clock
		if j, _ := a.nextTouched(); j == nil || !j.whole {
			t.Errorf("a peer that returned: %+v", j)
		}
	})
}

// TestRateAndPause repairs much at a low rate, and nothing while it is paused.
func TestRateAndPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newHarness(t, 2, false)
		a, b := w.nodes[0], w.nodes[1]
		for i := range 100 {
			a.set(fmt.Sprint("k", i), strings.Repeat("v", 10_000))
		}
		w.config.Rate = 100_000 // a megabyte in ten seconds
		a.Pause(true)
		b.Pause(true)
		w.run(t, func() {
			time.Sleep(time.Minute) // of the bubble's fake clock
			if a.Stats().Exchanges+b.Stats().Exchanges != 0 {
				t.Error("exchanges were made while paused")
			}
			start := time.Now()
			a.Pause(false)
			w.await(t, w.alike)
			if took := time.Since(start); took < 7*time.Second || took > 20*time.Second {
				t.Errorf("a megabyte at 100 kB/s took %s", took)
			}
		})
	})
}

// TestRunOfRepair requests a full repair with one peer down, and a repair of the touched slots.
func TestRunOfRepair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newHarness(t, 3, false)
		a, b := w.nodes[0], w.nodes[1]
		slot := object.SlotOf("k")
		a.set("k", "v")
		a.set("other", "v")
		w.setDown(2, true)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		if _, ok := a.LastRun(); ok {
			t.Error("a run before one was asked for")
		}
		if err := a.Start(true, slot, slot); err != nil {
			t.Fatal(err)
		}
		if err := a.Start(true, 0, 9); !errors.Is(err, ErrRunning) {
			t.Errorf("a second run: %v", err)
		}
		a.work(ctx, a.startedRun())
		run, _ := a.LastRun()
		if run.Finished.IsZero() || run.Peers != 2 || run.PeersDone != 1 || run.PeersFailed != 1 ||
			run.Slots != 1 || run.SlotsDone != 1 {
			t.Errorf("%+v", run)
		}
		if b.value("k") != "v" || b.value("other") != "-" {
			t.Error("not just the slots of the run were repaired")
		}
		if err := a.Start(false, 0, object.Slots-1); err != nil {
			t.Fatal(err)
		}
		a.work(ctx, a.startedRun())
		if run, _ := a.LastRun(); run.Peers != 0 || b.value("other") != "-" {
			t.Errorf("nothing was touched: %+v", run)
		}
		touched := &engine.SlotSet{}
		touched.Add(object.SlotOf("other"))
		a.Touch(touched, b.id)
		if err := a.Start(false, 0, object.Slots-1); err != nil {
			t.Fatal(err)
		}
		a.work(ctx, a.startedRun())
		if run, _ := a.LastRun(); run.PeersDone != 1 || run.Slots != 0 || b.value("other") != "v" {
			t.Errorf("%+v", run)
		}
	})
}

// TestOldMessagesAreRefused sends an object that was in flight for too long, and could resurrect a reaped key.
func TestOldMessagesAreRefused(t *testing.T) {
	w := newHarness(t, 2, false)
	if _, err := w.nodes[0].Serve(w.nodes[1].id, kindMerge, nil, testTimeout+1); !errors.Is(err, ErrTooOld) {
		t.Error(err)
	}
	if _, err := w.nodes[0].Serve("outsider", kindObjects, appendItem(nil, object.Key{Name: "k"}, 0),
		0); !errors.Is(err, ErrNotShared) {
		t.Error(err)
	}
}

// TestOneRefusedObjectStopsNothing gives a peer one key with a future timestamp, among others that differ.
func TestOneRefusedObjectStopsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newHarness(t, 2, false)
		a, b := w.nodes[0], w.nodes[1]
		b.setClock(func() time.Time { return time.Now().Add(time.Hour) })
		b.set("ahead", "v")
		b.merge("old", versionOf(9, 9, "v"))
		a.set("own", "v")
		if err := a.exchangeWith(b); err != nil {
			t.Fatal(err)
		}
		if a.value("ahead") != "-" || a.value("old") != "v" || b.value("own") != "v" {
			t.Errorf("%s %s %s", a.value("ahead"), a.value("old"), b.value("own"))
		}
	})
}

func TestManualRepairReportsKeysFromTheFuture(t *testing.T) {
	for ahead, name := range []string{"sent", "fetched"} {
		synctest.Test(t, func(t *testing.T) {
			w := newHarness(t, 2, false)
			a := w.nodes[0]
			w.nodes[ahead].setClock(func() time.Time { return time.Now().Add(time.Hour) })
			w.nodes[ahead].set("ahead", "v")
			w.nodes[ahead].merge("old", versionOf(9, 9, "v"))
			repair := func() (RunState, string) {
				if err := a.Start(true, 0, object.Slots-1); err != nil {
					t.Fatal(err)
				}
				a.work(t.Context(), a.startedRun())
				run, _ := a.LastRun()
				return run, a.Stats().Peers[0].LastError
			}
			if run, why := repair(); run.PeersFailed != 1 || run.PeersDone != 0 || !strings.Contains(why, "drift") {
				t.Errorf("%s: %+v, %q", name, run, why)
			}
			if got := w.nodes[1-ahead].value("old"); got != "v" {
				t.Errorf("%s: the other key is %s", name, got)
			}
			time.Sleep(time.Hour) // fake time
			if run, why := repair(); run.PeersDone != 1 || why != "" || !w.alike() {
				t.Errorf("%s, an hour later: %+v, %q", name, run, why)
			}
		})
	}
}

func TestFetchingWaitsForRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, room, done := newHarness(t, 2, false), make(chan struct{}), make(chan error, 2)
		full, other := w.nodes[0], w.nodes[1]
		full.o.AwaitRoom = func() { <-room }
		other.set("k", "v")
		go func() { done <- full.exchangeWith(other) }()
		go func() { done <- full.Spend(t.Context(), 1) }()
		time.Sleep(time.Second) // fake time
		if len(done) > 0 || full.get("k") != nil {
			t.Error("a transfer did not wait")
		}
		close(room)
		if first, second := <-done, <-done; first != nil || second != nil || full.value("k") != "v" {
			t.Errorf("the value is %s after %v and %v", full.value("k"), first, second)
		}
	})
}
