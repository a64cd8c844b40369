package serial

import (
	"testing"

	"github.com/kindredkv/kindred/cluster/membership"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine/causal"
)

// An earlier program knows no PatternsVersion, and its own record has none. Node 3 is removed, and does not count.
func TestViewIDsAndPatternsVersions(t *testing.T) {
	id := func(versions ...uint64) uint64 {
		records := make([]membership.Record, 4)
		for i, version := range versions {
			records[i] = membership.Record{ID: idOf(i), Store: causal.Node(1 + i), SerialKeys: "p*"}
			records[i].PatternsVersion = version
		}
		records[3].State = ring.Removed
		return newView(three, records).id
	}
	const ofEarlierPrograms uint64 = 0xf40f302e011e9d3c
	for _, versions := range [][]uint64{{0, 0, 0}, {1, 0, 0}, {1, 7, 0}, {0, 7, 1}} {
		if got := id(versions...); got != ofEarlierPrograms {
			t.Errorf("with the versions %v the id is %#x, which earlier programs do not compute", versions, got)
		}
	}
	if id(1, 1, 1) == id(1, 3, 1) {
		t.Error("a view recurs with a pattern that was removed and added again")
	}
}
