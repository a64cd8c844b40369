package peers

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/engine"
)

// A lineage that a copy of the store reported while this process was running does not quarantine the store. One that an
// earlier process reported does.
func TestCopyIsNotHeldAgainstTheOriginal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := lineages{startTime: time.Now()}
		time.Sleep(time.Minute) // fake time
		own := engine.Lineage{Node: 1, Run: 1, Found: 10, Ceiling: 30}
		further := engine.Lineage{Node: 1, Run: 2, Found: 20, Ceiling: 40}
		if l.isRestored(own, further, 59*time.Second) {
			t.Error("a copy that was started later condemns the original")
		}
		if !l.isRestored(own, further, 61*time.Second) {
			t.Error("a store that was put back is not noticed")
		}
	})
}

func TestACopyThatStartsBeforeTheOriginalStops(t *testing.T) {
	l := lineages{startTime: time.Now().Add(-time.Minute)}
	own := engine.Lineage{Node: 1, Run: 25, Found: 10, Ceiling: 40}
	if original := (engine.Lineage{Node: 1, Run: 5, Found: 4, Ceiling: 35}); !l.isRestored(own, original, time.Second) {
		t.Error("it is not noticed")
	}
}
