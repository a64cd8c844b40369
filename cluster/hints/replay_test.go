package hints

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
)

// soon is long enough for what is done at once.
const soon = 3 * time.Second

func TestHintsReachTheirOwnerWhenItIsBack(t *testing.T) {
	withHarness(t, func(w *harness) {
		keys := w.keys(1000)
		for i, key := range keys {
			w.keep(key, fmt.Sprint(i), w.ids[0])
		}
		time.Sleep(time.Minute) // fake time
		if w.left() != 1000 || w.messages(w.ids[0]) != 0 {
			t.Fatalf("while the owner is away: %d hints left, %d messages", w.left(), w.messages(w.ids[0]))
		}
		w.arrive(w.ids[0])
		w.r.Returned(w.ids[0])
		time.Sleep(soon) // fake time
		for i, key := range keys {
			if got := w.value(w.ids[0], key); got != fmt.Sprint(i) {
				t.Fatalf("%s is %q", key.Name, got)
			}
		}
		if w.left() != 0 || w.r.Stats().Replayed != 1000 || w.messages(w.ids[0]) != 9 {
			t.Fatalf("%d hints left, %+v, %d messages", w.left(), w.r.Stats(), w.messages(w.ids[0]))
		}
	})
}

func TestHintsReachAnOwnerWithASlowDisk(t *testing.T) {
	withHarness(t, func(w *harness) {
		w.mu.Lock()
		w.syncTakes = 4 * w.settings.Timeout
		w.mu.Unlock()
		w.keep(w.keys(1)[0], "v", w.ids[0])
		w.arrive(w.ids[0])
		w.r.Returned(w.ids[0])
		time.Sleep(soon) // fake time
		if w.left() != 0 {
			t.Error("the hint is not delivered")
		}
	})
}

func TestAHintStaysUntilEveryOwnerHasConfirmed(t *testing.T) {
	withHarness(t, func(w *harness) {
		key := w.keys(1)[0]
		w.keep(key, "v", w.ids[0], w.ids[1])
		w.arrive(w.ids[0])
		time.Sleep(soon) // fake time
		if w.left() != 1 || w.value(w.ids[0], key) != "v" {
			t.Fatal("after the first owner")
		}
		sent := w.messages(w.ids[0])
		w.arrive(w.ids[1])
		time.Sleep(soon) // fake time
		if w.left() != 0 || w.value(w.ids[1], key) != "v" || w.messages(w.ids[0]) != sent {
			t.Fatal("after the second owner")
		}
	})
}

func TestAHintWhoseConfirmationIsLostIsSentAgain(t *testing.T) {
	withHarness(t, func(w *harness) {
		key := w.keys(1)[0]
		w.keep(key, "v", w.ids[0])
		w.change(func() { w.lose = 4 })
		w.arrive(w.ids[0])
		time.Sleep(7500 * time.Millisecond) // fake time
		status := w.r.Status(engine.Owner(w.ids[0]))
		if w.left() != 1 || !strings.Contains(status.LastError, errGone.Error()) || status.Retry == 0 {
			t.Fatalf("%d left, %+v, sent %d times", w.left(), status, w.messages(w.ids[0]))
		}
		// The pauses are 1, 2 and 4 s, and what looking once a second adds.
		if n := w.messages(w.ids[0]); n != 3 {
			t.Fatalf("sent %d times", n)
		}
		time.Sleep(20 * time.Second) // fake time
		if w.left() != 0 || w.r.Status(engine.Owner(w.ids[0])).LastError != "" {
			t.Fatal("not delivered after the failures")
		}
	})
}

func TestAWriteThatComesMeanwhileIsSentToo(t *testing.T) {
	withHarness(t, func(w *harness) {
		key := w.keys(1)[0]
		w.keep(key, "old", w.ids[0])
		w.change(func() { w.meanwhile = func() { w.keep(key, "new", w.ids[0]) } })
		w.arrive(w.ids[0])
		time.Sleep(soon) // fake time
		if w.left() != 0 || w.value(w.ids[0], key) != "new" {
			t.Fatalf("%d left, the owner has %q", w.left(), w.value(w.ids[0], key))
		}
	})
}

func TestReplayGoesOnAfterARestartOfTheHolder(t *testing.T) {
	withHarness(t, func(w *harness) {
		keys := w.keys(600)
		for _, key := range keys {
			w.keep(key, "v", w.ids[0])
		}
		w.crash()
		w.setRate(5 << 10)
		w.arrive(w.ids[0])
		time.Sleep(soon) // fake time
		left := w.left()
		if left == 0 || left == 600 {
			t.Fatalf("%d hints left", left)
		}
		w.setRate(1 << 30)
		w.crash()
		time.Sleep(soon) // fake time
		if w.left() != 0 || w.r.Stats().Replayed != uint64(left) {
			t.Fatalf("%d of %d left, %+v", w.left(), left, w.r.Stats())
		}
	})
}

func TestReplayKeepsToItsRate(t *testing.T) {
	withHarness(t, func(w *harness) {
		for _, key := range w.keys(400) {
			w.keep(key, strings.Repeat("v", 8000), w.ids[0])
		}
		w.setRate(100 << 10)
		w.arrive(w.ids[0])
		time.Sleep(10 * time.Second) // fake time
		if get(w, &w.bytes) < 700<<10 || get(w, &w.bytes) > 1000<<10+2*maxBatchBytes {
			t.Fatalf("%d bytes in 10 s", get(w, &w.bytes))
		}
		w.setRate(0)
		time.Sleep(5 * time.Second) // fake time
		before := get(w, &w.bytes)
		time.Sleep(time.Minute) // fake time
		if get(w, &w.bytes) != before {
			t.Fatal("a rate of 0 does not pause")
		}
	})
}

// Small hints count as minCost, because a hundred bytes take as long to merge as a few thousand.
func TestSmallHintsKeepToTheRateToo(t *testing.T) {
	withHarness(t, func(w *harness) {
		for _, key := range w.keys(2000) {
			w.keep(key, "v", w.ids[0])
		}
		w.setRate(100 * minCost)
		w.arrive(w.ids[0])
		time.Sleep(10 * time.Second) // fake time
		if left := w.left(); left < 2000-1000-2*minBatch || left > 2000-900 {
			t.Fatalf("%d of 2000 are left after 10 s at 100 a second", left)
		}
	})
}

// A slow owner gets an equally long pause, and larger batches to reach the rate.
func TestReplayRestsAsLongAsItWorks(t *testing.T) {
	withHarness(t, func(w *harness) {
		for _, key := range w.keys(2000) {
			w.keep(key, "v", w.ids[0])
		}
		w.change(func() { w.takes = 100 * time.Millisecond })
		w.arrive(w.ids[0])
		w.r.Returned(w.ids[0])
		time.Sleep(950 * time.Millisecond) // fake time
		w.change(func() { w.sent = map[ring.NodeID]int{} })
		time.Sleep(time.Second) // fake time
		if n := w.messages(w.ids[0]); n != 5 {
			t.Fatalf("%d messages in a second, each of which takes a tenth", n)
		}
		if left := w.left(); left != 2000-minBatch-9*maxBatch {
			t.Fatalf("%d hints left", left)
		}
	})
}

func TestAnOwnerThatLeftTheRingIsReleased(t *testing.T) {
	withHarness(t, func(w *harness) {
		key := w.keys(1)[0]
		w.keep(key, "v", w.ids[0])
		w.arrive(w.ids[1:3]...)
		time.Sleep(soon) // fake time
		// The holder is a primary of the slot now, and takes its own part.
		w.ring(ring.Removed, ring.Member, ring.Member, ring.Member)
		time.Sleep(soon) // fake time
		if w.left() != 0 {
			t.Fatalf("%d hints left", w.left())
		}
		for _, id := range w.ids[1:] {
			if w.value(id, key) != "v" {
				t.Fatalf("node %s holds %q", id, w.value(id, key))
			}
		}
	})
}

// A coordinator with an older ring may create a hint after the holder has processed the others.
func TestALateHintForAnOwnerThatIsGoneReachesThePrimaries(t *testing.T) {
	for _, state := range []ring.State{ring.Removed, ring.Removing} {
		withHarness(t, func(w *harness) {
			keys := w.keys(2)
			w.arrive(w.ids[1:3]...)
			w.ring(state, ring.Member, ring.Member, ring.Member)
			for _, key := range keys {
				w.keep(key, "v", w.ids[0])
				time.Sleep(2 * soon) // of the bubble's fake clock
				if got := w.value(w.ids[1], key); w.left() != 0 || got != "v" {
					t.Fatalf("owner %s: %d hints left, a primary holds %q of %s", state, w.left(), got, key.Name)
				}
			}
		})
	}
}

// A future primary acts as a fallback for the current ones, and so holds hints for itself.
func TestWhatTheHolderOwesItselfIsItsOwn(t *testing.T) {
	withHarness(t, func(w *harness) {
		key := w.keys(1)[0]
		w.ring(ring.Leaving, ring.Member, ring.Member, ring.Member)
		time.Sleep(soon) // fake time
		w.keep(key, "v", w.ids[0], w.ids[3])
		time.Sleep(soon) // fake time
		if w.value(w.ids[3], key) != "v" {
			t.Fatalf("the holder holds %q itself", w.value(w.ids[3], key))
		}
		w.arrive(w.ids[:3]...)
		time.Sleep(soon) // fake time
		if w.left() != 0 {
			t.Fatalf("%d hints left", w.left())
		}
	})
}

func TestAnOldHintGoesOnlyWhenOthersHaveIt(t *testing.T) {
	withHarness(t, func(w *harness) {
		key := w.keys(1)[0]
		w.keep(key, "v", w.ids[0])
		w.arrive(w.ids[1])
		time.Sleep(w.settings.MaxAge + time.Minute) // fake time
		if w.left() != 1 || w.r.Stats().Aged != 0 || w.r.Status(engine.Owner(w.ids[0])).LastError != errTooFew.Error() {
			t.Fatalf("one other primary of two that W needs: %d left, %+v", w.left(), w.r.Stats())
		}
		w.arrive(w.ids[2])
		time.Sleep(2 * time.Minute) // fake time
		if w.left() != 0 || w.r.Stats().Aged != 1 || w.r.Stats().Replayed != 0 {
			t.Fatalf("%d left, %+v", w.left(), w.r.Stats())
		}
		for _, id := range w.ids[1:3] {
			if w.value(id, key) != "v" {
				t.Fatalf("node %s holds %q", id, w.value(id, key))
			}
		}
	})
}

// While writes go on, some hint for an owner that stays down expires every second. Each pass reads all its hints.
func TestOldHintsAreDroppedInFewPasses(t *testing.T) {
	withHarness(t, func(w *harness) {
		w.change(func() { w.settings.MaxAge = 10 * time.Minute })
		w.arrive(w.ids[1], w.ids[2])
		keys := w.keys(600)
		for _, key := range keys {
			w.keep(key, "v", w.ids[0])
			time.Sleep(time.Second) // fake time
		}
		passes := 0
		for range 660 {
			before := w.left()
			time.Sleep(time.Second) // fake time
			if w.left() < before {
				passes++
			}
		}
		if passes > 20 || w.left() != 0 {
			t.Errorf("%d passes have left %d of %d hints", passes, w.left(), len(keys))
		}
	})
}

// The holder may run on an old copy of its disk, whose hints would bring back deleted keys.
func TestHintsWaitUntilTheOwnerHasCheckedTheStore(t *testing.T) {
	withHarness(t, func(w *harness) {
		owner, key := w.ids[0], w.keys(1)[0]
		w.change(func() { w.unchecked = true })
		w.keep(key, "v", owner)
		w.arrive(owner)
		time.Sleep(time.Minute) // fake time
		if n := w.messages(owner); n != 0 {
			w.t.Errorf("%d messages were sent", n)
		}
		w.change(func() { w.unchecked = false })
		w.r.Returned(owner)
		time.Sleep(time.Second) // fake time
		if got := w.value(owner, key); got != "v" {
			w.t.Errorf("the owner has %q", got)
		}
	})
}
