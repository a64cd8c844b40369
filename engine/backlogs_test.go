package engine

import (
	"fmt"
	"testing"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
)

// Any replica may have pruned or reaped the context of a deleted key, and would then apply its old deltas again.
func TestBacklogEndsWithTheTree(t *testing.T) {
	const fields = 1000
	for how, remove := range map[string]func(*object.Edit){
		"DEL": kind.Clear,
		"HDEL": func(e *object.Edit) {
			for i := range fields {
				kind.RemoveField(e, fmt.Append(nil, "field-", i))
			}
		},
	} {
		s, key := open(t, testOptions(t, disktest.New())), object.Key{Name: "k"}
		s.SetBacklog(1 << 20)
		oldDeltas := func() int {
			deltas, _ := s.base.Backlog.Since(key, causal.Context{}, causal.Context{}, 1<<20)
			return len(deltas)
		}
		writeFields(t, s, key, fields)
		writeFields(t, s, key, 1)
		if oldDeltas() == 0 {
			t.Error("the backlog has no delta of a large hash")
		}
		do(t, s, key, func(access *Access) { remove(access.Edit(key)) })
		if n := oldDeltas(); n > 0 {
			t.Errorf("after %s the backlog has %d deltas of the hash", how, n)
		}
		closeStore(t, s)
	}
}
