package peers

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/engine"
)

// TestCopyIsNotHeldAgainstTheOriginal: what a copy of the store has said to a peer while this process ran is no reason to set the store aside,
// and what an earlier process has said is.
func TestCopyIsNotHeldAgainstTheOriginal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := lineages{begun: time.Now()}
		time.Sleep(time.Minute)
		own := engine.Lineage{Node: 1, Run: 1, Found: 10, Ceiling: 30}
		further := engine.Lineage{Node: 1, Run: 2, Found: 20, Ceiling: 40}
		if l.putBack(own, further, 59*time.Second) {
			t.Error("a copy that was started later condemns the original")
		}
		if !l.putBack(own, further, 61*time.Second) {
			t.Error("a store that was put back is not noticed")
		}
	})
}
