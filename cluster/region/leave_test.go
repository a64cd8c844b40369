package region_test

import (
	"testing"
	"time"
)

// loseThirdRegion returns two regions, of which only the second has a write of a third that is destroyed.
func loseThirdRegion(w *world) (a, b *site) {
	a, b, c := w.linked(3), w.linked(1), w.linked(1)
	w.cut(a, c)
	c.expect("QUORUM REGIONS 2 -- SET order paid", "OK")
	c.kill(0, 0)
	time.Sleep(30 * time.Second) // fake time, until ordinary scans start after the write
	return a, b
}

func TestWritesOfALostRegionArriveWhileANodeIsDown(t *testing.T) {
	simulate(t, func(w *world) {
		a, b := loseThirdRegion(w)
		a.kill(100, 2)
		b.expect("REGION REMOVE c FORCE", "OK")
		a.Await("c is removed", func() bool { return len(a.status().Others) == 1 })
		time.Sleep(time.Second) // fake time, until the gateway has started again
		a.receive(b)
		a.expect("GET order", "paid")
		b.expect("QUORUM REGIONS 2 -- SET next paid; REGION REMOVE b", "OK")
		a.await("REGION STATUS", "*state unlinked*")
	})
}

// The region that stays gets the last writes before it has heard of either removal.
func TestRemoveHandsOverTheWritesOfALostRegion(t *testing.T) {
	simulate(t, func(w *world) {
		a, b := loseThirdRegion(w)
		w.delay(a, b, 400*time.Millisecond)
		w.cut(a, b)
		b.expect("REGION REMOVE c FORCE; REGION REMOVE b", "OK")
		time.Sleep(10 * time.Second) // fake time, until b only waits for a
		w.net.HealAll()
		a.await("REGION STATUS", "*state unlinked*")
		a.expect("GET order", "paid")
	})
}

func TestRemoveHandsOverKeysThatHaveBecomeShared(t *testing.T) {
	simulate(t, func(w *world) {
		a, b := w.linked(3), w.linked(1)
		b.expect("REGION PLACE jobs HOME b; RPUSH jobs 1 2", "2")
		time.Sleep(30 * time.Second) // fake time, until ordinary scans start after the write
		a.kill(100, 2)
		b.await("REGION PLACE jobs SHARED FORCE; REGION REMOVE b", "OK")
		a.await("REGION STATUS", "*state unlinked*")
		a.expect("LLEN jobs", "2")
	})
}
