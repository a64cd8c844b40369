package btree

import (
	"slices"
	"testing"
)

// A bulk removal looks its keys up in order, and then deletes them in that order.
func TestKeysInOrderShareTheReadsOfTheirLeaf(t *testing.T) {
	for _, admits := range []bool{false, true} {
		f := newColdFile(t, coldEntries)
		f.admits = admits
		keys, pages := make([]string, coldEntries), int32(len(f.rows))
		for i := range keys {
			keys[i] = coldKey(i)
		}
		slices.Sort(keys)

		c := Cursor{Tree: f.Current().Fork()}
		f.reads.Store(0)
		for _, key := range keys {
			if value, _ := c.Get(key); len(value) != coldValue {
				t.Fatalf("%s has %d bytes", key, len(value))
			}
		}
		if reads := f.reads.Swap(0); reads > 2*pages {
			t.Errorf("lookups read %d pages of %d", reads, pages)
		}
		for _, key := range keys {
			c.Delete(key)
		}
		if reads := f.reads.Load(); reads > 2*pages || c.Len() != 0 {
			t.Errorf("deletions read %d pages of %d, and left %d entries", reads, pages, c.Len())
		}
	}
}
