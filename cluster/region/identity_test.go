package region_test

import "testing"

// The other regions cannot tell a region that was rolled back from a copy that runs beside the original.
func TestARegionFromAnOldCopyForwardsNothing(t *testing.T) {
	simulate(t, func(w *world) {
		a, b := w.linked(1), w.linked(1)
		a.expect("REGION PLACE jobs HOME a; RPUSH jobs 1 2", "2")
		w.settle()
		b.kill(100, 0)
		old := b.Image(0)
		b.restart(0)
		b.await("LLEN jobs", "2")
		w.settle()
		w.settle() // a learns of the checkpoint of the first round
		b.kill(100, 0)
		b.Restore(0, old)
		b.restart(0)
		b.await("REGION STATUS", "*region b was restored from an old copy*")
		b.expect("LPOP jobs", "-CLUSTERDOWN*region b was restored from an old copy*")
		a.expect("LLEN jobs", "2")
	})
}
