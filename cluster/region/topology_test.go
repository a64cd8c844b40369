package region

import (
	"testing"

	"github.com/kindredkv/kindred/engine/causal"
)

// A removed region has no writes from before it was added, even if none of its writes has arrived.
func TestARescanBeginsAfterTheRemovedRegionWasAdded(t *testing.T) {
	regions := &topology{removed: []member{{id: "ap", added: 50, removed: 90}}}
	for mark, want := range map[causal.Time]causal.Time{0: 50, 70: 70} {
		var p position
		p.Complete.Mark.Time, p.Acknowledged.Mark.Time = mark, mark
		all := regions.rescans(member{id: "us", added: 10}, positions{"ap": p})
		if len(all) != 2 || all[0].since != want || all[1].since != want {
			t.Errorf("with watermarks at %d: %+v, want two since %d", mark, all, want)
		}
	}
}
