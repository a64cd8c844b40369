package region_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster/clustertest"
)

// awaitReady waits until all nodes have their data, as the operator of a rolling restart does.
func (s *site) awaitReady() {
	s.AwaitConnected()
	s.Await("ready", func() bool {
		return !slices.ContainsFunc(s.Nodes, func(n *clustertest.Node) bool { return n.Ready() != nil })
	})
}

func TestLinksOutlastARollingReplacementOfStores(t *testing.T) {
	simulate(t, func(w *world) {
		a, b := w.linked(1), w.linked(3)
		a.expect("SET before 1", "OK")
		w.settle()
		for i := range b.Nodes {
			b.Stop(i)
			b.Wipe(i)
			b.restart(i)
			b.awaitReady()
		}
		a.expect("SET a 2", "OK")
		b.expect("SET b 3", "OK")
		w.settle()
		for _, s := range w.sites {
			s.expect("MGET before a b", "[1 2 3]")
		}
	})
}

func TestLinksOutlastTheMoveOfAnOnlyNode(t *testing.T) {
	simulate(t, func(w *world) {
		a, b := w.linked(1), w.linked(1)
		a.expect("SET before 1", "OK")
		w.settle()
		b.Add()
		b.attach(1)
		old, next := b.Nodes[0], b.Nodes[1]
		b.Await("joined", func() bool { return next.Serving() == nil && !old.Ring().Changing() })
		b.expect("RING LEAVE "+string(old.ID), "OK")
		b.Await("left", func() bool { return len(next.Ring().Nodes()) == 1 })
		for range 100 {
			time.Sleep(200 * time.Millisecond) // fake time, in which a dials the node that has left
			if cause := a.link(b).Cause; strings.Contains(cause, "restored") {
				w.t.Fatal(cause)
			}
		}
		b.kill(100, 0)
		a.expect("SET a 2; REGION ADD "+next.Host+":18379", "b")
		b.expect("SET b 3", "OK")
		w.settle()
		for _, s := range w.sites {
			s.expect("MGET before a b", "[1 2 3]")
		}
	})
}
