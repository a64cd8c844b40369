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
