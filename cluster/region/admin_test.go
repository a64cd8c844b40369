package region_test

import (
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
