package btree

import (
	"slices"
	"strings"
	"testing"
)

func TestLongScansReadAhead(t *testing.T) {
	scans := map[string]func(*Tree, func(string, []byte) bool){
		"ascending":  func(tree *Tree, visit func(string, []byte) bool) { tree.Ascend("", visit) },
		"descending": func(tree *Tree, visit func(string, []byte) bool) { tree.Descend("\xff\xff\xff", visit) },
	}
	for name, scan := range scans {
		// measure returns the pages that a scan reads, and how often it waits for some.
		measure := func(entries int, slow bool) (reads, waits int) {
			f := newColdFile(t, coldEntries)
			overlap := f.pool.Overlap
			f.admits, f.pool.Slow = true, func() bool { return slow }
			f.pool.Overlap = func(n int, read func(int)) {
				waits -= n - 1
				overlap(n, read)
			}
			f.reads.Store(0)
			scan(f.Current(), func(string, []byte) bool { entries--; return entries > 0 })
			if entries != 0 {
				t.Errorf("%s: %d entries are missing", name, entries)
			}
			return int(f.reads.Load()), int(f.reads.Load()) + waits
		}
		for _, entries := range []int{1, 300, coldEntries} {
			needed, _ := measure(entries, false)
			if reads, waits := measure(entries, true); reads > 2*needed || waits > 8+needed/8 {
				t.Errorf("%s, %d entries on %d pages: %d reads, %d waits", name, entries, needed, reads, waits)
			}
		}
	}
}

func TestSortedLookupsReadEachPageOnce(t *testing.T) {
	f := newColdFile(t, coldEntries)
	f.admits, f.pool.Short = true, nil
	var all []Lookup
	for i := range coldEntries {
		all = append(all, Lookup{Tree: f.Current(), Key: coldKey(i)})
	}
	slices.SortFunc(all, func(a, b Lookup) int { return strings.Compare(a.Key, b.Key) })
	overlap, readers := f.pool.Overlap, 0
	f.pool.Overlap = func(n int, read func(int)) {
		readers += n
		overlap(n, read)
	}
	f.reads.Store(0)
	Prefetch(all)
	if reads := int(f.reads.Load()); reads != len(f.rows) || readers != reads {
		t.Errorf("%d readers made %d reads of %d pages", readers, reads, len(f.rows))
	}
}

func TestASmallTreeIsCachedOnceAllLeavesWereRead(t *testing.T) {
	f := newColdFile(t, 200)
	f.admits = true
	for _, read := range []func(*Tree){
		func(tree *Tree) { tree.Len() },
		func(tree *Tree) { tree.At(0) },
		func(tree *Tree) { tree.Ascend("", func(string, []byte) bool { return true }) },
	} {
		reads := f.reads.Load()
		if PrefetchRoots([]*File{f.File}, true); f.Cached() || f.reads.Load() != reads {
			t.Fatalf("after %d reads: cached %v, and %d after prefetching", reads, f.Cached(), f.reads.Load())
		}
		read(f.Current())
	}
	if !f.Cached() {
		t.Error("it is not cached after a scan")
	}
}
