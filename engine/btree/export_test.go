package btree

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

func listOf(t *Tree) (entries []string) {
	t.Ascend("", func(key string, value []byte) bool {
		entries = append(entries, key, string(value))
		return true
	})
	return entries
}

// An imported tree equals the original, also after the same changes to forks of both.
func TestImportEqualsExport(t *testing.T) {
	for seed := range uint64(30) {
		rng := rand.New(rand.NewPCG(seed, 0))
		padding := strings.Repeat("k", []int{0, 40, 1500}[seed%3]) // long keys make a deep tree
		change := func(trees ...*Tree) {
			for range rng.IntN(40) {
				first, deletes, value := rng.IntN(3000), rng.IntN(3) == 0, make([]byte, rng.IntN(200))
				for i := range rng.IntN(300) {
					for _, tree := range trees {
						if key := fmt.Sprintf("%s%05d", padding, first+i); deletes {
							tree.Delete(key)
						} else {
							tree.Set(key, value)
						}
					}
				}
			}
		}
		original, pages := New(), map[PageID][]byte{}
		change(original)
		imported := Import(func(id PageID) ([]byte, error) {
			if pages[id] == nil {
				original.Export(id, 1+rng.IntN(9), func(id PageID, page []byte) { pages[id] = page })
			}
			return pages[id], nil
		}, func(err error) { t.Fatal(err) })
		want, got := original.Fork(), imported.Fork()
		change(want, got)
		if !slices.Equal(listOf(got), listOf(want)) || !slices.Equal(listOf(imported), listOf(original)) {
			t.Errorf("seed %d: the trees differ", seed)
		}
		for _, id := range []PageID{exportedID(original.Len(), 1), exportedID(0, 200)} {
			original.Export(id, 4, func(PageID, []byte) { t.Errorf("seed %d: page %x exists", seed, id) })
		}
	}
}
