package record

import (
	"fmt"
	"runtime"
	"testing"
	"weak"

	"github.com/kindredkv/kindred/engine/btree"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
)

func TestManyLookupsKeepFewPagesAlive(t *testing.T) {
	const lookups, perPage = 4 * maxPinned, 16
	name := func(i int) string { return fmt.Sprintf("%06d", i) }
	c := &Cells{tree: btree.Cursor{Tree: btree.New()}, arena: &object.Arena{}}
	for i := range lookups * perPage {
		c.tree.Set(name(i), fmt.Appendf(c.actors.encode(nil, make([]causal.Version, 1)), "%-1000s", name(i)))
	}
	var pages []weak.Pointer[byte]
	for i := 0; i < lookups*perPage; i += perPage {
		byName, byRank := c.Versions(object.CellName(name(i))), c.At(int64(i))
		if got := fmt.Sprintf("%.6s %s", byName[0].Value(), string(byRank.Name)); got != name(i)+" "+name(i) {
			t.Fatalf("cell %d: %s", i, got)
		}
		value, _ := c.tree.Get(name(i))
		pages = append(pages, weak.Make(&value[0]))
	}
	c.tree = btree.Cursor{}
	runtime.GC()
	alive := 0
	for _, p := range pages {
		if p.Value() != nil {
			alive++
		}
	}
	if runtime.KeepAlive(c); alive > maxPinned {
		t.Errorf("%d of %d pages are alive", alive, lookups)
	}
}
