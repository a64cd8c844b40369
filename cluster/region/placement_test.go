package region_test

import (
	"testing"
	"time"
)

// Two regions have completed a later resync by the time that they learn of the rule.
func TestKeysThatBecomeSharedAreMergedDespiteAConcurrentResync(t *testing.T) {
	simulate(t, func(w *world) {
		a, b, c := w.linked(1), w.linked(1), w.linked(1)
		a.expect("REGION PLACE cart:* LOCAL", "OK")
		w.settle()
		b.expect("SADD cart:1 b", "1")
		c.expect("SADD cart:1 c", "1")
		time.Sleep(20 * time.Second) // fake time, so that no ordinary scan goes back to those writes
		w.cut(a, b)
		w.cut(a, c)
		a.expect("REGION PLACE cart:* SHARED FORCE", "OK")
		time.Sleep(time.Second) // fake time
		b.expect("REGION RESYNC", "OK")
		time.Sleep(5 * time.Second) // fake time
		w.settle(b, c)
		w.net.HealAll()
		for _, s := range w.sites {
			s.await("SCARD cart:1", "2")
		}
	})
}

// Its keys would be lost as soon as it has left.
func TestALeavingRegionBecomesNoHome(t *testing.T) {
	simulate(t, func(w *world) {
		a, b := w.linked(1), w.linked(1)
		a.expect("REGION REMOVE b", "OK")
		a.expect("REGION PLACE jobs HOME b", "-ERR region b is being removed")
		b.await("SET k v", "-READONLY*")
		b.expect("REGION PLACE jobs HOME b", "-ERR region b is being removed")
	})
}
