package feed

import (
	"testing"
	"testing/synctest"
)

// Those that wait for all nodes are told when the last has answered or is gone, and old answers do not count.
func TestSettled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var peers Peers[int]
		asked := map[string]*Peer[int]{}
		turns := map[string]uint64{}
		begin := func(p *Peer[int], turn uint64) { asked[string(p.ID)], turns[string(p.ID)] = p, turn }
		peers.Up("a", 1, begin)
		if len(asked) > 0 || !peers.Settled(nil) {
			t.Fatal("a node was asked that need not tell")
		}
		peers.Ask(true, begin)
		peers.Up("b", 2, begin)
		a, b := asked["a"], asked["b"]
		if a.State != 0 || b.State != 2 {
			t.Fatalf("states %d and %d", a.State, b.State)
		}
		settled := 0
		wait := func() {
			if peers.Settled(func() { settled++ }) {
				t.Fatal("settled, before all have answered")
			}
		}
		want := func(n int) {
			t.Helper()
			if synctest.Wait(); settled != n {
				t.Fatalf("%d were told, want %d", settled, n)
			}
		}
		wait()
		peers.Answered(a)
		want(0)
		peers.Down("b")
		want(1)
		if peers.Current(b, turns["b"]) || !peers.Current(a, turns["a"]) {
			t.Fatal("a node that is gone is asked, or one that is there is not")
		}
		peers.Ask(false, begin)
		peers.Ask(true, begin)
		if wait(); peers.Current(a, turns["a"]-2) || a.Asked() {
			t.Fatal("an old answer counts")
		}
		peers.Ask(false, begin)
		want(2)
	})
}
