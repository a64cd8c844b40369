package route

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
)

// node is one of some nodes that hear each other at once.
type node struct {
	*Handover
	mu         sync.Mutex // guards the rest
	leading    map[ring.NodeID]bool
	takeovers  int      // that are not over
	unfinished []func() // who waits for the writes and steps of this node, while it has some
	busy       bool
}

func nodes(ids ...ring.NodeID) map[ring.NodeID]*node {
	all := map[ring.NodeID]*node{}
	for _, id := range ids {
		n := &node{leading: map[ring.NodeID]bool{}}
		over := func(done func()) {
			n.mu.Lock()
			busy := n.busy
			if busy {
				n.unfinished = append(n.unfinished, done)
			}
			n.mu.Unlock()
			if !busy {
				done()
			}
		}
		n.Handover = NewHandover(HandoverOptions{
			Self: id, Writes: over, Steps: over,
			Others: func() []ring.NodeID {
				return slices.DeleteFunc(slices.Clone(ids), func(other ring.NodeID) bool { return other == id })
			},
			Understands: func(id ring.NodeID) bool { return id != "old" },
			Tell:        func(to ring.NodeID, message []byte) { go all[to].Take(id, message) },
			Leads: func(id ring.NodeID, leads bool) {
				n.mu.Lock()
				defer n.mu.Unlock()
				n.leading[id] = leads
			},
			TakeOver: func() func() {
				n.count(1)
				return func() { n.count(-1) }
			},
		})
		all[id] = n
	}
	return all
}

func (n *node) count(by int) (takeovers int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.takeovers += by
	return n.takeovers
}

// finish ends what is under way.
func (n *node) finish() {
	n.mu.Lock()
	unfinished := n.unfinished
	n.unfinished, n.busy = nil, false
	n.mu.Unlock()
	for _, done := range unfinished {
		done()
	}
}

func (n *node) leaders() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	maps.DeleteFunc(n.leading, func(_ ring.NodeID, leads bool) bool { return !leads })
	return fmt.Sprint(slices.Sorted(maps.Keys(n.leading)))
}

// A node that comes leads when all others have asked, for all at once, and waits for what they have begun.
func TestANodeThatComesLeadsForAllAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := nodes("a", "b", "c")
		a, b, c := all["a"], all["b"], all["c"]
		b.busy = true
		c.Up("a")
		c.Up("b")
		a.Up("c")
		synctest.Wait()
		if a.leaders() != "[]" || c.leaders() != "[]" {
			t.Fatalf("b has not asked, and a has %s lead, c %s", a.leaders(), c.leaders())
		}
		b.Up("c")
		synctest.Wait()
		if a.leaders() != "[c]" || b.leaders() != "[c]" || c.leaders() != "[c]" {
			t.Fatalf("all have asked, and a has %s lead, b %s, c %s", a.leaders(), b.leaders(), c.leaders())
		}
		if c.count(0) != 1 {
			t.Fatalf("b has writes under way, and c waits %d times", c.count(0))
		}
		b.finish()
		synctest.Wait()
		if c.count(0) != 0 {
			t.Fatalf("all is over, and c waits %d times", c.count(0))
		}
	})
}

// A node does not wait for ever for others that are down.
func TestANodeLeadsWithoutThoseThatAreDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := nodes("a", "b", "c")
		all["c"].Up("a")
		all["a"].Up("c")
		time.Sleep(longestWait - time.Millisecond)
		synctest.Wait()
		if got := all["a"].leaders(); got != "[]" {
			t.Fatalf("b may still come, and a has %s lead", got)
		}
		time.Sleep(2 * time.Millisecond)
		synctest.Wait()
		if got := all["a"].leaders(); got != "[a c]" {
			t.Fatalf("b does not come, and a has %s lead", got)
		}
	})
}

// When a node is lost the others wait for each other's steps, whichever of them finds out first.
func TestLostNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := nodes("a", "b", "c")
		a, b := all["a"], all["b"]
		for id, n := range all {
			for other := range all {
				if other != id {
					n.Up(other)
				}
			}
		}
		synctest.Wait()
		b.busy = true
		a.Down("c")
		synctest.Wait()
		if a.leaders() != "[a b]" || a.count(0) != 1 {
			t.Fatalf("a has lost c, and has %s lead, and waits %d times", a.leaders(), a.count(0))
		}
		b.Down("c")
		synctest.Wait()
		if a.count(0) != 1 || b.count(0) != 1 {
			t.Fatalf("a step of b is under way, and a waits %d times, b %d", a.count(0), b.count(0))
		}
		b.finish()
		synctest.Wait()
		if a.count(0) != 0 || b.count(0) != 0 {
			t.Fatalf("all is over, and a waits %d times, b %d", a.count(0), b.count(0))
		}
	})
}

// Nodes that do not speak of this lead at once, and have this node lead, which must not think otherwise.
func TestOlderNodesLeadAtOnce(t *testing.T) {
	a := nodes("a")["a"]
	a.Up("old")
	if got := a.leaders(); got != "[a old]" {
		t.Fatalf("a has %s lead", got)
	}
}
