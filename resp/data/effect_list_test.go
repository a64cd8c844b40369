package data

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
)

// The sign of LREM's count says from which end a replica searches.
func TestRemovalIsSearchedFromTheNearerEnd(t *testing.T) {
	e := object.NewEdit(nil, causal.Dot{Time: 1})
	kind.Push(e, kind.Right, make([][]byte, 1000)...)
	before := e.Result()
	for _, c := range []struct {
		indexes []int64
		count   int
	}{
		{[]int64{5}, 1}, {[]int64{995}, -1}, {[]int64{600, 900}, -2}, {[]int64{10, 600}, 2}, {[]int64{400, 990}, -2},
	} {
		e := object.NewEdit(before, causal.Dot{Time: 2})
		for _, index := range c.indexes {
			at, _ := kind.SortKeyAt(before, object.List, index)
			kind.RemoveItem(e, at)
		}
		after, delta := e.Finish()
		commands, _ := Effect("l", before, after, delta)
		words := strings.Fields(string(commands))
		if count := words[len(words)-3]; count != fmt.Sprint(c.count) {
			t.Errorf("removing %v: the count is %s, want %d", c.indexes, count, c.count)
		}
	}
}
