package feed

import (
	"testing"
	"testing/synctest"
)

// Callbacks run once the last node has responded or gone, and responses of an earlier generation do not count.
func TestPollSetReady(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var peers pollSet[int]
		polled := map[string]*polledPeer[int]{}
		generations := map[string]uint64{}
		begin := func(p *polledPeer[int], generation uint64) {
			polled[string(p.ID)], generations[string(p.ID)] = p, generation
		}
		peers.Up("a", 1, begin)
		if len(polled) > 0 || !peers.Ready(nil) {
			t.Fatal("a node was asked that need not tell")
		}
		peers.SetActive(true, begin)
		peers.Up("b", 2, begin)
		a, b := polled["a"], polled["b"]
		if a.State != 0 || b.State != 2 {
			t.Fatalf("states %d and %d", a.State, b.State)
		}
		settled := 0
		wait := func() {
			if peers.Ready(func() { settled++ }) {
				t.Fatal("settled, before all have answered")
			}
		}
		want := func(n int) {
			t.Helper()
			if synctest.Wait(); settled != n {
				t.Fatalf("%d were notified, want %d", settled, n)
			}
		}
		wait()
		peers.MarkPolled(a)
		want(0)
		peers.Down("b")
		want(1)
		if peers.Current(b, generations["b"]) || !peers.Current(a, generations["a"]) {
			t.Fatal("a node that is gone is asked, or one that is there is not")
		}
		peers.SetActive(false, begin)
		peers.SetActive(true, begin)
		if wait(); peers.Current(a, generations["a"]-2) || a.Polled() {
			t.Fatal("an old answer counts")
		}
		peers.SetActive(false, begin)
		want(2)
	})
}
