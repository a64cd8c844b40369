package coordinator

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/engine/object"
)

func TestGateAlternatesItsSides(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, one, both := &Gate{}, []object.Slot{1}, []object.Slot{1, 2}
		entered := make(chan string, 8)
		enter := func(name string, s Side, slots []object.Slot, overtakes bool) {
			g.Enter(s, slots, overtakes, time.Second, func(inTime bool) { entered <- fmt.Sprint(name, " ", inTime) })
		}
		want := func(names ...string) {
			t.Helper()
			synctest.Wait()
			var got []string
			for len(entered) > 0 {
				got = append(got, <-entered)
			}
			if !slices.Equal(got, names) {
				t.Fatalf("%q have entered, want %q", got, names)
			}
		}
		enter("set", Leaderless, one, false)
		enter("incr", Ordered, both, false)
		enter("later set", Leaderless, both[1:], false)
		enter("later incr", Ordered, one, false)
		enter("mset", Leaderless, one, true)
		want("set true", "mset true")
		g.Leave(Leaderless, one)
		want()
		g.Leave(Leaderless, one)
		want("incr true", "later incr true")
		g.Leave(Ordered, both)
		want("later set true")
		enter("last set", Leaderless, one, false)
		time.Sleep(time.Second) // fake time, until the waiter gives up
		want("last set false")
	})
}

func TestGateBoundsOvertaking(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, a, b := &Gate{}, []object.Slot{1}, []object.Slot{2}
		want := func(when string, slots []object.Slot, want bool) {
			t.Helper()
			if got := g.MayOvertake(Leaderless, slots); got != want {
				t.Errorf("%s: %v, want %v", when, got, want)
			}
		}
		g.force(Leaderless, a)
		g.Enter(Ordered, slices.Concat(a, b), false, time.Hour, func(bool) {})
		time.Sleep(2 * maxOvertaking) // fake time, which does not count before the waiter is overtaken
		want("the first caller", a, true)
		time.Sleep(maxOvertaking) // fake time, up to the bound
		want("at the bound", a, true)
		time.Sleep(time.Nanosecond) // fake time, past the bound
		want("past the bound", a, false)
		want("the waiter's free slot", b, false)
		want("another slot", []object.Slot{3}, true)
		g.Leave(Leaderless, a)
		want("in the waiter's turn", a, true)
	})
}

// Two busy slots that alternate out of step must not starve a waiter that needs both.
func TestGateAdmitsWaiterForSeveralSlots(t *testing.T) {
	g, a, b := &Gate{}, []object.Slot{1}, []object.Slot{2}
	var entered []string
	enter := func(name string, s Side, slots ...object.Slot) {
		g.Enter(s, slots, false, time.Hour, func(bool) { entered = append(entered, name) })
	}
	enter("incr a", Ordered, a...)
	enter("incr b", Ordered, b...)
	enter("mset", Leaderless, a[0], b[0])
	enter("set a", Leaderless, a...)
	enter("incr a again", Ordered, a...)
	g.Leave(Ordered, a)
	g.Leave(Leaderless, a)
	g.Leave(Ordered, b)
	g.Leave(Leaderless, slices.Concat(a, b))
	if want := []string{"incr a", "incr b", "set a", "mset", "incr a again"}; !slices.Equal(entered, want) {
		t.Errorf("%q have entered, want %q", entered, want)
	}
}

// Two sides that keep a slot busy must not starve the third.
func TestGateAdmitsThreeSidesInOrder(t *testing.T) {
	g, slots := &Gate{}, []object.Slot{1}
	var entered []Side
	enter := func(s Side) { g.Enter(s, slots, false, time.Hour, func(bool) { entered = append(entered, s) }) }
	enter(Leaderless)
	enter(Ordered)
	enter(Serial)
	for i := range 6 {
		if len(entered) != i+1 {
			t.Fatalf("after %d turns, %v have entered", i, entered)
		}
		enter(entered[i])
		g.Leave(entered[i], slots)
	}
	if want := []Side{Leaderless, Ordered, Serial, Leaderless, Ordered, Serial}; !slices.Equal(entered[:6], want) {
		t.Errorf("%v have entered, want %v", entered, want)
	}
}
