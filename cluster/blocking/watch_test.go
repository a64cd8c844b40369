package blocking

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine/object"
)

// waiting are clients that wait for a, one after the other, each at a node.
func waiting(w *harness, nodes ...int) (clients []*testClient) {
	for _, i := range nodes {
		clients = append(clients, w.come(w.nodes[i], 1, "a"))
		w.settle()
		w.now = w.now.Add(10 * time.Millisecond)
	}
	return clients
}

// The client that has waited longest goes first, at whatever node.
func TestOldestClientFirst(t *testing.T) {
	w := newHarness(t, 3)
	clients := waiting(w, 2, 1, 2, 0, 1)
	for i := range clients {
		w.push("a", 1)
		w.settle()
		for j, c := range clients {
			if served := len(c.got) > 0; served != (j <= i) {
				t.Errorf("after %d pushes %s is served: %t", i+1, c.name, served)
			}
		}
	}
}

// Pushed elements go to the oldest client, as many as it wants, and then to the next, as if all waited on one node.
func TestOneQueueAcrossNodes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newHarness(t, 3)
		w.t = t
		var waiters []*testClient // the waiting clients, as one node would have them
		for range rapid.IntRange(1, 20).Draw(t, "steps") {
			w.now = w.now.Add(5 * time.Millisecond)
			switch step := rapid.IntRange(0, 5).Draw(t, "step"); {
			case step == 0 && len(waiters) > 0:
				i := rapid.IntRange(0, len(waiters)-1).Draw(t, "leaves")
				waiters[i].node.Leave(&waiters[i].Waiter)
				waiters = slices.Delete(waiters, i, i+1)
			case step < 4 && len(waiters) < maxGroups:
				waiters = append(waiters,
					w.come(rapid.SampledFrom(w.nodes).Draw(t, "node"), rapid.IntRange(1, 4).Draw(t, "wants"), "a"))
			case len(waiters) > 0:
				elements := rapid.IntRange(1, 6).Draw(t, "elements")
				w.push("a", elements)
				w.settle()
				for ; elements > 0 && len(waiters) > 0; waiters = waiters[1:] {
					c, want := waiters[0], min(elements, waiters[0].Wants)
					if len(c.got) != want {
						t.Fatalf("%s has got %d, not %d elements", c.name, c.got, want)
					}
					elements -= want
				}
				w.lists["a"] = nil
			}
			w.settle()
			for _, c := range waiters {
				if len(c.got) > 0 {
					t.Fatalf("%s has got %d ahead of others", c.name, c.got)
				}
			}
		}
	})
}

// Clients that arrive together take nothing from a key until their earlier keys are empty, in whatever order each lists
// the keys.
func TestFirstKeyFirst(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newHarness(t, 2)
		w.t, w.ordered = t, true
		for _, name := range worldKeys {
			w.push(name, rapid.IntRange(0, 6).Draw(t, "elements"))
		}
		for range rapid.IntRange(1, 12).Draw(t, "clients") {
			keys := rapid.Permutation(worldKeys).Draw(t, "keys")
			w.come(rapid.SampledFrom(w.nodes).Draw(t, "node"), rapid.IntRange(1, 3).Draw(t, "wants"), keys...)
			for range rapid.IntRange(0, 4).Draw(t, "steps") {
				w.step()
			}
		}
		for len(w.open) > 0 {
			w.step()
		}
		for _, c := range w.clients {
			if !c.ended && len(w.lists["a"])+len(w.lists["b"]) > 0 {
				t.Fatalf("%s waits for what is there", c.name)
			}
		}
	})
}

// A long queue is reported in summary, yet a push for all its clients serves them in one round.
func TestLongQueue(t *testing.T) {
	w := newHarness(t, 2)
	var nodes [3 * maxGroups]int
	clients := waiting(w, append(nodes[:], 1)...)
	w.nodes[0].renew()
	w.push("a", len(clients))
	rounds := 0
	for ; len(w.open) > 0; rounds++ {
		open := w.open
		w.open = nil
		for _, f := range open {
			f()
		}
	}
	for _, c := range clients {
		if len(c.got) != 1 {
			t.Errorf("%s waits", c.name)
		}
	}
	if rounds > 3 { // an offer, attempts, and a response
		t.Errorf("%d rounds", rounds)
	}
}

// A client whose node dies during an offer delays the next only until that is known.
func TestNodeDiesWithAnOffer(t *testing.T) {
	w := newHarness(t, 3)
	clients := waiting(w, 2, 1, 2)
	w.push("a", 1)
	w.open = nil // nothing of it gets there
	o := offer{w.nodes[0].dispatcher.keys[object.Key{Name: "a"}].find("n2", object.List), 1}
	w.nodes[0].dispatcher.offerDone(Key{object.Key{Name: "a"}, object.List}, o, offerResult{}, transport.ErrTimeout)
	w.settle()
	w.push("a", 1)
	w.settle()
	if len(clients[1].got) != 1 || len(w.lists["a"]) != 1 {
		t.Errorf("%s has got %d, %d are left", clients[1].name, clients[1].got, w.lists["a"])
	}
	w.nodes[2].renew() // it lives after all
	w.settle()
	if len(clients[0].got) != 1 {
		t.Errorf("%s waits for what is there", clients[0].name)
	}
}

// A failed attempt, as when another client's pop came first, does not delay the next push.
func TestPushAfterFailedAttempt(t *testing.T) {
	w := newHarness(t, 2)
	clients := waiting(w, 1)
	w.push("a", 1)
	w.lists["a"] = nil
	w.settle()
	w.push("a", 1)
	w.settle()
	if len(clients[0].got) != 1 {
		t.Error("the client waits for what is there")
	}
}

// Several elements go to as many clients without waiting for a timer.
func TestManyElements(t *testing.T) {
	w := newHarness(t, 3)
	clients := waiting(w, 0, 1, 2, 1, 2, 0, 1)
	w.push("a", 5)
	w.settle()
	left := 0
	for _, c := range clients {
		if len(c.got) == 0 {
			left++
		}
	}
	if left != 2 || len(w.lists["a"]) != 0 {
		t.Errorf("%d wait, %d elements are left", left, len(w.lists["a"]))
	}
}

// What a node does not take, since its clients have gone, is offered to the next at once.
func TestDeclinedOffer(t *testing.T) {
	w := newHarness(t, 3)
	clients := waiting(w, 1, 2)
	w.nodes[1].Leave(&clients[0].Waiter)
	w.push("a", 1)
	w.settle()
	if len(clients[1].got) != 1 {
		t.Error("the second client waits for what the first has not taken")
	}
}

// An offer that arrives while other attempts are failing still reaches the waiting clients.
func TestOfferDuringBatch(t *testing.T) {
	w := newHarness(t, 1)
	clients := waiting(w, 0, 0)
	n, key := w.nodes[0], Key{object.Key{Name: "a"}, object.List}
	n.offered(key, 1, func(offerResult) {}) // the key is empty
	attempt := w.open[0]
	w.open = nil
	n.offered(key, 1, func(offerResult) {})
	attempt()
	w.lists["a"] = []int{1}
	w.settle()
	if len(clients[0].got) != 1 {
		t.Error("an element is left that was on offer")
	}
}

// A node that has left is forgotten, and its offers do not hold up others for longer than a lease.
func TestLease(t *testing.T) {
	w := newHarness(t, 2)
	waiting(w, 1)
	if w.nodes[0].dispatcher.size() != 1 {
		t.Fatal("the coordinator was not told")
	}
	w.now = w.now.Add(lease + time.Second)
	if w.nodes[0].dispatcher.sweep(); w.nodes[0].dispatcher.size() != 0 || len(w.nodes[0].watched) != 0 {
		t.Error("a watch outlives its lease")
	}
}

// sound reports whether a state's numbers are within bounds.
func sound(s state) bool {
	return !slices.ContainsFunc(s.groups, func(g group) bool {
		return g.age < 0 || g.clients < 1 || g.each < 1 ||
			g.clients*g.each < 1
	})
}

func FuzzDecode(f *testing.F) {
	k := Key{object.Key{DB: 3, Name: "key"}, object.ZSet}
	s := state{7, []group{{time.Minute, 1, 5}, {time.Second, 100, 1}}}
	f.Add(appendNotices(nil, []notice{{k, s}, {k, state{}}}))
	f.Add(appendOffer(nil, k, 7))
	f.Add(appendOfferResult(nil, offerResult{3, s}))
	f.Fuzz(func(t *testing.T, b []byte) {
		if notices, err := decodeNotices(b); err == nil {
			again, err := decodeNotices(appendNotices(nil, notices))
			if err != nil || len(again) != len(notices) {
				t.Errorf("%v becomes %v, %v", notices, again, err)
			}
			for i := range again {
				if !reflect.DeepEqual(again[i], notices[i]) || !sound(again[i].state) {
					t.Errorf("%v becomes %v", notices[i], again[i])
				}
			}
		}
		if k, n, err := decodeOffer(b); err == nil {
			if l, m, err := decodeOffer(appendOffer(nil, k, int64(n))); err != nil || l != k || m != n || n < 1 {
				t.Errorf("%v, %d becomes %v, %d, %v", k, n, l, m, err)
			}
		}
		if a, err := decodeOfferResult(b); err == nil {
			c, err := decodeOfferResult(appendOfferResult(nil, a))
			if err != nil || !reflect.DeepEqual(c, a) || !sound(a.state) || a.took < 0 {
				t.Errorf("%v becomes %v, %v", a, c, err)
			}
		}
	})
}
