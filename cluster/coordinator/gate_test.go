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
		g, one, both := &gate{}, []object.Slot{1}, []object.Slot{1, 2}
		entered := make(chan string, 8)
		enter := func(name string, s side, slots []object.Slot, overtakes bool) {
			g.enter(s, slots, overtakes, time.Second, func(inTime bool) { entered <- fmt.Sprint(name, " ", inTime) })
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
		enter("set", leaderless, one, false)
		enter("incr", ordered, both, false)
		enter("later set", leaderless, both[1:], false)
		enter("later incr", ordered, one, false)
		enter("mset", leaderless, one, true)
		want("set true", "mset true")
		g.leave(leaderless, one)
		want()
		g.leave(leaderless, one)
		want("incr true", "later incr true")
		g.leave(ordered, both)
		want("later set true")
		enter("last set", leaderless, one, false)
		time.Sleep(time.Second)
		want("last set false")
	})
}

// Two busy slots that alternate out of step must not starve a waiter that needs both.
func TestGateAdmitsWaiterForSeveralSlots(t *testing.T) {
	g, a, b := &gate{}, []object.Slot{1}, []object.Slot{2}
	var entered []string
	enter := func(name string, s side, slots ...object.Slot) {
		g.enter(s, slots, false, time.Hour, func(bool) { entered = append(entered, name) })
	}
	enter("incr a", ordered, a...)
	enter("incr b", ordered, b...)
	enter("mset", leaderless, a[0], b[0])
	enter("set a", leaderless, a...)
	enter("incr a again", ordered, a...)
	g.leave(ordered, a)
	g.leave(leaderless, a)
	g.leave(ordered, b)
	g.leave(leaderless, slices.Concat(a, b))
	if want := []string{"incr a", "incr b", "set a", "mset", "incr a again"}; !slices.Equal(entered, want) {
		t.Errorf("%q have entered, want %q", entered, want)
	}
}
