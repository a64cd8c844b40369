package btree

import (
	"testing"
)

func TestScatteredChangesOfAForkTakeLessThanPages(t *testing.T) {
	const changes, limit = 6000, maxBytes / 10
	f := newColdFile(t, 4*coldEntries)
	fork := f.Pin().Fork()
	for i := range changes {
		fork.Set(coldKey(i), []byte("changed"))
	}
	_, held := measure(fork.root)
	for _, o := range fork.nodes.replaced {
		held += o.page.size()
	}
	if held -= 2 * shedLeaves * maxBytes; held > changes*limit {
		t.Errorf("a change holds %d bytes, want at most %d", held/changes, limit)
	}
	f.Commit(fork)
	for i := range 2 * changes {
		if value, _ := fork.Get(coldKey(i)); (string(value) == "changed") != (i < changes) {
			t.Fatalf("entry %d is %q", i, value)
		}
	}
}

func TestAForkOutlivesTheRowsOfItsShedLeaves(t *testing.T) {
	const entries = 1000
	f := newColdFile(t, entries)
	fork := f.Pin().Fork()
	for i := range 20 {
		fork.Delete(coldKey(i))
	}
	fork.shed()

	w := f.Writable()
	for i := range entries {
		w.Delete(coldKey(i))
	}
	f.Commit(w)
	c := f.Checkpoint()
	c.Archive(archiveOf(f.rows))
	clear(f.rows)
	f.EndCheckpoint(c, true)

	for i := range entries {
		if _, ok := fork.Get(coldKey(i)); ok != (i >= 20) {
			t.Fatalf("entry %d exists: %t", i, ok)
		}
	}
}
