package region_test

import (
	"sync"
	"testing"
	"time"
)

func TestRegionThatWasLeftAloneStopsLeaving(t *testing.T) {
	simulate(t, func(w *world) {
		a, b := w.linked(1), w.linked(1)
		b.kill(0, 0)
		a.expect("REGION REMOVE a; SET k 1", "-READONLY*")
		a.expect("REGION REMOVE b FORCE; SET k 2", "OK")
		c := w.start(1)
		a.expect("REGION ADD "+c.address(), "c")
		a.expect("SET k 3", "OK")
		w.settle(a, c)
		c.expect("GET k", "3")
	})
}

func TestRegionThatWasLeftAloneStopsLoading(t *testing.T) {
	simulate(t, func(w *world) {
		a, b := w.start(1), w.start(1)
		a.expect("REGION ADD "+b.address(), "b")
		a.kill(0, 0)
		b.expect("GET k", "-LOADING*")
		b.expect("REGION REMOVE a FORCE; SET k 1", "OK")
		c := w.start(1)
		b.expect("REGION ADD "+c.address(), "c")
		b.expect("GET k", "1")
		c.await("GET k", "1")
	})
}

func TestACutOffNodeDoesNotCallARegionDown(t *testing.T) {
	simulate(t, func(w *world) {
		a, b := w.linked(3), w.linked(1)
		a.isolate(0, b.hosts()...)
		time.Sleep(15 * time.Second) // fake time, until its reports of the link are outdated
		a.expect("REGION REMOVE b", "-ERR this node is cut off *: ask another node")
		w.cut(a, b)
		time.Sleep(15 * time.Second) // fake time, until the others report the cut
		if got := a.at(1, "REGION REMOVE b"); !matches(got, "-ERR region b is down: FORCE *") {
			t.Errorf("a node of the majority replies %s", got)
		}
	})
}

// Tombstones of a flushed copy would delete the keys of the original.
func TestAddWaitsForTombstonesToBeReaped(t *testing.T) {
	simulate(t, func(w *world) {
		a, b := w.start(1), w.start(3)
		a.expect("SET k kept", "OK")
		b.expect("SET k v; FLUSHALL", "OK")
		a.expect("REGION ADD "+b.address(), "-ERR b still has tombstones*try again*")
		a.await("REGION ADD "+b.address(), "b")
		w.settle()
		b.expect("GET k", "kept")
	})
}

// Overlapping commands, on one node or two, must not give a region two ids.
func TestOverlappingAdds(t *testing.T) {
	for _, c := range []struct{ node, regions int }{{0, 2}, {1, 2}, {0, 3}, {1, 3}} {
		simulate(t, func(w *world) {
			a := w.start(2)
			for range c.regions - 1 {
				w.start(2)
			}
			var both sync.WaitGroup
			both.Go(func() { a.at(0, "REGION ADD "+w.sites[1].address()) })
			both.Go(func() { a.at(c.node, "REGION ADD "+w.sites[c.regions-1].Nodes[1].Host+":18379") })
			both.Wait()
			if members := a.Nodes[0].Register().List("region/member/"); len(members) != c.regions {
				w.t.Errorf("%+v: the members are %s", c, members)
				return
			}
			a.expect("SET k v", "OK")
			w.settle()
			for _, s := range w.sites {
				s.expect("GET k", "v")
			}
		})
	}
}
