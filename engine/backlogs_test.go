package engine

import (
	"testing"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
)

// Any replica may have pruned or reaped the context of a deleted key, and would then apply its old deltas again.
func TestBacklogEndsWithTheTree(t *testing.T) {
	s, key := open(t, testOptions(t, disktest.New())), object.Key{Name: "k"}
	defer closeStore(t, s)
	s.SetBacklog(1 << 20)
	oldDeltas := func() int {
		deltas, _ := s.base.Backlog.Since(key, causal.Context{}, causal.Context{}, 1<<20)
		return len(deltas)
	}
	writeFields(t, s, key, 1000)
	writeFields(t, s, key, 1)
	if oldDeltas() == 0 {
		t.Fatal("the backlog has no delta of a large hash")
	}
	do(t, s, key, func(access *Access) { kind.Clear(access.Edit(key)) })
	if n := oldDeltas(); n > 0 {
		t.Errorf("the backlog has %d deltas of a deleted hash", n)
	}
}
