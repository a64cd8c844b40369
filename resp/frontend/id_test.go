package frontend

import (
	"testing"
	"time"
)

func TestClientIDsAreUniqueAndRise(t *testing.T) {
	start := time.Date(2090, 1, 1, 0, 0, 0, 0, time.UTC)
	seen := map[uint64]bool{}
	for _, node := range []int{0, 1, NodeNumbers - 1} {
		last := uint64(0)
		// Bursts within a millisecond, and a clock that is set back, even to before the epoch.
		for _, now := range []time.Time{start, start, start, start.Add(time.Millisecond), {}, start.Add(time.Hour)} {
			id := nextID(last, node, now)
			if id <= last || seen[id] || id >= 1<<53 {
				t.Errorf("node %d at %s: id %d after %d", node, now, id, last)
			}
			last, seen[id] = id, true
		}
		if id := nextID(0, node, start.Add(time.Hour+time.Second)); id <= last {
			t.Errorf("node %d: id %d after a restart, %d before it", node, id, last)
		}
	}
}
