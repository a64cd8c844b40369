package blocking

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine/object"
	_ "github.com/kindredkv/kindred/internal/testkit" // seeds rapid
)

// harness is a set of nodes with clients, and one list per key, as if all replicas were always equal. The schedule is
// random: attempts and messages take time, messages are lost and reordered, and nodes change their view of a key's
// coordinator.
type harness struct {
	t     *rapid.T // draws; nil where nothing is drawn
	tb    rapid.TB
	now   time.Time
	nodes []*testNode
	lists map[string][]int
	made  int // elements that were ever pushed
	taken map[int]bool
	// open holds the attempts and messages in flight.
	open    []func()
	lossy   bool
	ordered bool // nobody takes from a key while a key that it named first has something
	clients []*testClient
	// refusing means that clients with the quorum strict can read, but not take.
	refusing bool
}

var strict = ring.Quorum{W: 3}

type testNode struct {
	*Service
	w       *harness
	id      ring.NodeID
	watched map[object.Key]bool
	thinks  ring.NodeID // the coordinator
}

type testClient struct {
	Waiter
	name    string
	node    *testNode
	waiting bool
	ended   bool
	left    bool
	got     []int
}

var worldKeys = []string{"a", "b"}

func newHarness(tb rapid.TB, nodes int) *harness {
	w := &harness{tb: tb, now: time.Unix(1e9, 0), lists: map[string][]int{}, taken: map[int]bool{}}
	for i := range nodes {
		n := &testNode{w: w, id: ring.NodeID(fmt.Sprint("n", i)), watched: map[object.Key]bool{}, thinks: "n0"}
		n.Service = New(Options{
			Self: n.id, Store: n, Coordinator: func(object.Key) ring.NodeID { return n.thinks }, Call: n.call,
			Timeout: func() time.Duration { return time.Second }, Now: func() time.Time { return w.now },
			After: func(_ time.Duration, f func()) { w.open = append(w.open, f) },
		})
		w.nodes = append(w.nodes, n)
	}
	return w
}

func (n *testNode) Watch(key object.Key)   { n.watched[key] = true }
func (n *testNode) Unwatch(key object.Key) { delete(n.watched, key) }

func (n *testNode) Elements(key object.Key) (object.Kind, int64) {
	return object.List, int64(len(n.w.lists[key.Name]))
}

// call sends a message through its encoding, and may lose it or its reply.
func (n *testNode) call(id ring.NodeID, kind uint8, payload []byte, _ time.Duration, done func(transport.Reply)) {
	w := n.w
	lost := func() bool { return w.lossy && rapid.IntRange(0, 5).Draw(w.t, "lost") == 0 }
	offerDone := func(r transport.Reply) {
		if lost() {
			r = transport.Reply{Err: transport.ErrTimeout}
		}
		w.open = append(w.open, func() { done(r) })
	}
	w.open = append(w.open, func() {
		if lost() {
			done(transport.Reply{Err: transport.ErrTimeout})
			return
		}
		other := w.nodes[slices.IndexFunc(w.nodes, func(m *testNode) bool { return m.id == id })]
		switch kind {
		case KindWatch:
			notices, err := decodeNotices(payload)
			if err != nil {
				w.tb.Fatal(err)
			}
			other.dispatcher.watch(n.id, notices)
			offerDone(transport.Reply{})
		case KindOffer:
			k, count, err := decodeOffer(payload)
			if err != nil {
				w.tb.Fatal(err)
			}
			other.offered(k, count,
				func(a offerResult) { offerDone(transport.Reply{Payload: appendOfferResult(nil, a)}) })
		}
	})
}

// Try makes the attempts later, all at once.
func (c *testClient) Try(attempts []*Attempt, done func()) {
	w := c.node.w
	w.open = append(w.open, func() {
		for _, a := range attempts {
			a.Waiter.Client.(*testClient).take(a)
		}
		done()
	})
}

func (c *testClient) take(a *Attempt) {
	w, key := c.node.w, a.Waiter.Keys[a.Key]
	if c.ended {
		w.tb.Fatalf("%s attempts after its end", c.name)
	}
	list := w.lists[key.Name]
	if a.Check {
		a.Found = len(list)
	}
	if a.Check || len(list) == 0 {
		return
	}
	if w.refusing && c.Quorum == strict {
		a.Outcome = Unavailable
		return
	}
	if w.ordered {
		for _, k := range c.Keys[:a.Key] {
			if len(w.lists[k.Name]) > 0 {
				w.tb.Fatalf("%s takes from %s while %s has %d", c.name, key.Name, k.Name, w.lists[k.Name])
			}
		}
	}
	for _, other := range w.clients {
		if other == c {
			break
		}
		waits := other.Quorum != strict && !other.ended && len(other.got) == 0
		if other.node == c.node && waits && slices.Contains(other.Keys, key) {
			w.tb.Fatalf("%s takes from %s ahead of %s", c.name, key.Name, other.name)
		}
	}
	limit := max(c.Wants, 1)
	if a.Max > 0 {
		limit = min(limit, a.Max)
	}
	got := list[:min(limit, len(list))]
	if len(c.got) > 0 || slices.ContainsFunc(got, func(e int) bool { return w.taken[e] }) {
		w.tb.Fatalf("%s has taken %d and %d", c.name, c.got, got)
	}
	for _, e := range got {
		w.taken[e] = true
	}
	c.got, w.lists[key.Name] = got, list[len(got):]
	w.changed(key.Key)
	a.Outcome = Completed
}

func (c *testClient) Waiting() { c.waiting = true }

func (c *testClient) Done(left bool) {
	if c.ended || left == (len(c.got) > 0) {
		c.node.w.tb.Fatalf("%s is done, left %v, with %d", c.name, left, c.got)
	}
	c.ended, c.left = true, left
}

// changed notifies the watcher of the node that wrote a key: any that believes it is the coordinator.
func (w *harness) changed(key object.Key) {
	for _, n := range w.nodes {
		if n.watched[key] {
			n.Changed([]object.Key{key})
		}
	}
}

func (w *harness) push(name string, elements int) {
	for range elements {
		w.made++
		w.lists[name] = append(w.lists[name], w.made)
	}
	w.changed(object.Key{Name: name})
}

func (w *harness) come(n *testNode, wants int, names ...string) *testClient {
	return w.comeWith(n, ring.Quorum{}, wants, names...)
}

func (w *harness) comeWith(n *testNode, quorum ring.Quorum, wants int, names ...string) *testClient {
	c := &testClient{node: n, name: fmt.Sprintf("client %d of %s", len(w.clients), n.id)}
	c.Quorum, c.Wants = quorum, wants
	c.Client = c
	for _, name := range names {
		c.Keys = append(c.Keys, Key{object.Key{Name: name}, object.List})
	}
	w.clients = append(w.clients, c)
	n.Wait(&c.Waiter)
	return c
}

func (w *harness) leave() {
	if len(w.clients) > 0 {
		c := rapid.SampledFrom(w.clients).Draw(w.t, "client")
		c.node.Leave(&c.Waiter)
	}
}

// step lets one attempt or message arrive.
func (w *harness) step() {
	if len(w.open) == 0 {
		return
	}
	w.run(rapid.IntRange(0, len(w.open)-1).Draw(w.t, "next"))
}

func (w *harness) run(i int) {
	f := w.open[i]
	w.open = slices.Delete(w.open, i, i+1)
	f()
}

// settle lets everything arrive, in order.
func (w *harness) settle() {
	for steps := 0; len(w.open) > 0; steps++ {
		if steps > 10_000 {
			w.tb.Fatal("messages without end")
		}
		w.run(0)
	}
}

func (w *harness) pass() {
	w.now = w.now.Add(time.Duration(rapid.IntRange(1, 2000).Draw(w.t, "ms")) * time.Millisecond)
	for _, n := range w.nodes {
		n.renew()
		n.dispatcher.sweep()
	}
}

func (w *harness) doubt() {
	n := rapid.SampledFrom(w.nodes).Draw(w.t, "node")
	n.thinks = rapid.SampledFrom(w.nodes).Draw(w.t, "coordinator").id
}

// However messages are lost and reordered, each element is taken once, a node's clients are served in order, and
// finally no client waits for a key that has elements.
func TestRandomSchedules(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newHarness(t, 3)
		w.t, w.lossy = t, true
		t.Repeat(map[string]func(*rapid.T){
			"push": func(t *rapid.T) {
				w.push(rapid.SampledFrom(worldKeys).Draw(t, "key"), rapid.IntRange(1, 3).Draw(t, "elements"))
			},
			"come": func(t *rapid.T) {
				quorum := rapid.SampledFrom([]ring.Quorum{{}, {}, strict}).Draw(t, "quorum")
				w.comeWith(rapid.SampledFrom(w.nodes).Draw(t, "node"), quorum, rapid.IntRange(0, 3).Draw(t, "wants"),
					rapid.SliceOfN(rapid.SampledFrom(worldKeys), 1, 3).Draw(t, "keys")...)
			},
			"refuse": func(*rapid.T) { w.refusing = !w.refusing },
			"leave":  func(*rapid.T) { w.leave() },
			"step":   func(*rapid.T) { w.step() }, "step again": func(*rapid.T) { w.step() },
			"step once more": func(*rapid.T) { w.step() },
			"pass":           func(*rapid.T) { w.pass() }, "doubt": func(*rapid.T) { w.doubt() },
		})
		w.lossy, w.refusing = false, false
		for range 6 {
			w.settle()
			w.now = w.now.Add(renewal)
			for _, n := range w.nodes {
				n.renew()
				n.dispatcher.sweep()
			}
		}
		for _, c := range w.clients {
			for _, k := range c.Keys {
				if !c.ended && len(w.lists[k.Name]) > 0 {
					t.Fatalf("%s waits for %s, which has %d", c.name, k.Name, w.lists[k.Name])
				}
			}
			c.node.Leave(&c.Waiter)
		}
		for _, n := range w.nodes {
			if n.Keys() != 0 {
				t.Fatalf("%s keeps %d queues of nobody", n.id, n.Keys())
			}
		}
		w.now = w.now.Add(2 * lease)
		for _, n := range w.nodes {
			if n.dispatcher.sweep(); n.dispatcher.size() != 0 || len(n.watched) != 0 {
				t.Fatalf("%s watches %d keys for nobody", n.id, n.dispatcher.size())
			}
		}
	})
}
