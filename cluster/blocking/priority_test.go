package blocking

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/kindredkv/kindred/engine/object"
)

// A transaction fills both keys, and its offers arrive in any order: no client takes from b while a has elements.
func TestTransactionServesEarlierKeyFirst(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newHarness(t, 3)
		w.t, w.ordered = t, true
		keys := rapid.SampledFrom([][]string{{"a", "b"}, {"a", "b"}, {"c", "a", "b"}, {"a"}, {"b"}})
		come := func() { w.come(rapid.SampledFrom(w.nodes).Draw(t, "node"), 1, keys.Draw(t, "keys")...) }
		for range rapid.IntRange(1, 6).Draw(t, "waiting") {
			come()
			w.settle()
			w.now = w.now.Add(5 * time.Millisecond)
		}
		for range rapid.IntRange(0, 2).Draw(t, "arriving") {
			come()
			w.step()
		}
		for _, name := range worldKeys {
			for range rapid.IntRange(1, 3).Draw(t, "elements") {
				w.made++
				w.lists[name] = append(w.lists[name], w.made)
			}
		}
		for _, name := range rapid.Permutation(worldKeys).Draw(t, "order") {
			w.changed(object.Key{Name: name})
		}
		for range 30 {
			w.step()
		}
		w.settle()
		for _, c := range w.clients {
			if !c.ended && slices.ContainsFunc(c.Keys, func(k Key) bool { return len(w.lists[k.Name]) > 0 }) {
				t.Fatalf("%s still waits for %v, with %v left", c.name, c.Keys, w.lists)
			}
		}
	})
}

// A client does not take its first key away from an older client on another node.
func TestEarlierKeyGoesToOlderClient(t *testing.T) {
	w := newHarness(t, 3)
	older := waiting(w, 2)[0]
	both := w.come(w.nodes[0], 1, "a", "b")
	w.settle()
	w.lists["a"], w.lists["b"] = []int{1}, []int{2}
	w.changed(object.Key{Name: "b"})
	w.changed(object.Key{Name: "a"})
	w.settle()
	if !slices.Equal(older.got, []int{1}) || !slices.Equal(both.got, []int{2}) {
		t.Errorf("the older client got %v, the other %v", older.got, both.got)
	}
}

// Workers that drain a backlog keep one round going for as long as it lasts.
func TestAnEndlessRoundForgetsItsClientsAndRefusals(t *testing.T) {
	w := newHarness(t, 1)
	n := w.nodes[0]
	w.refusing = true
	picky := w.comeWith(n, strict, 1, "a")
	w.settle()
	w.push("a", 10_000)
	workers := make([]*testClient, 8)
	for step := 0; len(w.taken) < 1000; step++ {
		if i := step % len(workers); workers[i] == nil || workers[i].ended {
			workers[i] = w.come(n, 1, "a")
		}
		w.run(0)
		w.refusing = len(w.taken) < 100
		if q := n.queues[picky.Keys[0]]; q != nil && len(q.arrivals) > q.waiters.Len() {
			t.Fatalf("the queue refers to %d new clients, but has %d", len(q.arrivals), q.waiters.Len())
		}
	}
	if !picky.ended {
		t.Error("a client that was refused once is still being passed")
	}
}

func TestQueuesDoNotWaitForEachOtherAfterARefusal(t *testing.T) {
	w := newHarness(t, 1)
	n := w.nodes[0]
	w.comeWith(n, strict, 1, "a")
	w.settle()
	w.refusing = true
	w.push("a", 5)
	w.push("b", 5)
	w.comeWith(n, strict, 1, "a", "b")
	last := w.come(n, 1, "b", "a")
	if w.settle(); !last.ended {
		t.Error("a client with a quorum that can be met was not served")
	}
}
