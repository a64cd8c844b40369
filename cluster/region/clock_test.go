package region_test

import (
	"testing"
	"time"
)

// startAhead restarts a node with its clock an hour ahead, and corrects that. Its hybrid clock stays ahead.
func (s *site) startAhead(node int) {
	s.kill(100, node)
	s.SetClock(node, time.Hour)
	s.restart(node)
	time.Sleep(5 * time.Second) // fake time
	s.SetClock(node, 0)
	s.AwaitConnected()
	time.Sleep(20 * time.Second) // fake time, in which it reports itself as slow
}

func TestWatermarksPassANodeWhoseClockWasAhead(t *testing.T) {
	simulate(t, func(w *world) {
		a, b := w.linked(3), w.linked(1)
		w.cut(a, b)
		a.fill(100) // the node loses its share of these from its journal
		a.startAhead(2)
		w.net.HealAll()
		b.receive(a)
		b.expect("DBSIZE", "100")
		for node := range 3 {
			if got := a.at(node, "QUORUM REGIONS 2 -- SET k0 v"); got != "OK" {
				w.t.Errorf("node %d: %s", node, got)
			}
		}
		a.expect("DEL k0", "1")
		time.Sleep(2 * time.Minute) // fake time
		if n := a.tombstones() + b.tombstones(); n != 0 {
			w.t.Errorf("%d tombstones remain", n)
		}
	})
}

// The journal of such a node alone would move the cursor past the next hour's writes of the others.
func TestANodeWhoseClockWasAheadDoesNotRelayAlone(t *testing.T) {
	simulate(t, func(w *world) {
		a, b := w.linked(3), w.linked(1)
		a.startAhead(2)
		a.kill(100, 0, 1)
		time.Sleep(20 * time.Second) // fake time
		a.restart(0, 1)
		a.await("SET k v", "OK")
		b.await("GET k", "v")
	})
}

// No scan goes back before the time at which a region was added.
func TestARegionIsAddedAtANodeWhoseClockWasAhead(t *testing.T) {
	simulate(t, func(w *world) {
		a, b := w.start(3), w.start(1)
		a.startAhead(0)
		if got := a.at(0, "REGION ADD "+b.address()); got != "b" {
			w.t.Fatal(got)
		}
		b.await("SET first v", "OK")
		w.cut(a, b)
		b.expect("SET k v", "OK")
		b.kill(100, 0)
		b.restart(0)
		w.net.HealAll()
		a.receive(b)
		a.expect("GET k", "v")
	})
}
