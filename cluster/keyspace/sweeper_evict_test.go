package keyspace

import (
	"math/rand/v2"
	"testing"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine/object"
)

// A write is refused for lack of memory only when nothing can be evicted, which is unknown before the first sample.
func TestEvictingBeforeTheFirstLook(t *testing.T) {
	for _, evicts := range []bool{true, false} {
		w := NewSweeper(SweeperOptions{Eviction: func() Eviction { return Eviction{Evicts: evicts} }})
		if w.Evicting() != evicts {
			t.Errorf("with a policy that evicts: %v, the store is evicting: %v", evicts, w.Evicting())
		}
		w.exhausted.Store(true)
		if w.Evicting() {
			t.Error("the store is evicting what it does not have")
		}
	}
}

func TestUnusedKeysAgeFaster(t *testing.T) {
	const written, now = 1_000_005, 1_001_005
	for _, c := range []struct {
		name       string
		used, want int64
	}{
		{"never used", 0, 2000},
		{"an earlier key with its entry was used", written - 500, 2000},
		{"overwritten", written, 1000},
		{"read", written + 600, 400},
	} {
		table, key := NewUsageTable(Recency, 1, 0), object.Key{Name: "key"}
		if c.used != 0 {
			table.Touch(key, c.used)
		}
		if got := table.age(key, written, now); got != c.want {
			t.Errorf("%s: got %d ms, want %d", c.name, got, c.want)
		}
	}
}

func TestCoordinatorsEvictByTheirShare(t *testing.T) {
	random, keys := rand.New(rand.NewPCG(1, 2)), map[ring.NodeID]int64{"a": 1000, "b": 3000, "c": 6000}
	first := map[ring.NodeID]int64{}
	for range 10_000 {
		first[weightedOrder(keys, random.ExpFloat64)[0]]++
	}
	for id, want := range keys {
		if got := first[id]; got < want*9/10 || got > want*11/10 {
			t.Errorf("%s was first %d times, want about %d", id, got, want)
		}
	}
}
