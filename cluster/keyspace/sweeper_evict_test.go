package keyspace

import "testing"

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
