package btree

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
)

// As commands do, each change follows a read of its key. Pinned versions must not see it.
func TestFileWithMiniPagesIsLikeAMap(t *testing.T) {
	for _, longest := range []int{5, 400} {
		shrinking := false
		checkFile(t, func(v version, rng *rand.Rand) {
			for range 1 + rng.IntN(12) {
				shrinking = len(v.want) > 700 || (shrinking && len(v.want) > 60)
				key := fmt.Sprint(rng.IntN([]int{5, 1000, 1000}[rng.IntN(3)]))
				want, exists := v.want[key]
				if got, ok := v.tree.Get(key); ok != exists || string(got) != want {
					t.Fatalf("%s is %.9q (%t), want %.9q (%t)", key, got, ok, want, exists)
				}
				switch {
				case rng.IntN(4) == 0:
				case shrinking != (rng.IntN(30) == 0):
					v.tree.Delete(key)
					delete(v.want, key)
				default:
					v.want[key] = strings.Repeat(fmt.Sprint(rng.IntN(10)), rng.IntN(longest))
					v.tree.Set(key, []byte(v.want[key]))
				}
			}
		}, 2000)
	}
}

func TestPopularEntriesAreCachedWithoutTheirLeaves(t *testing.T) {
	const popular = 500
	f := newColdFile(t, coldEntries)
	f.admits = true
	for round := range byte(30) {
		f.reads.Store(0)
		for i := range popular {
			if value, _ := f.Current().Get(coldKey(i)); value[0] != round {
				t.Fatalf("entry %d is %d in round %d", i, value[0], round)
			}
			if _, ok := f.Current().Get(coldKey(coldEntries + i)); ok {
				t.Fatalf("entry %d exists", coldEntries+i)
			}
			f.set(i, round+1)
		}
		if reads := f.reads.Load(); round > 0 && reads > 0 {
			t.Fatalf("round %d read %d pages", round, reads)
		}
	}
	if each := f.pool.Resident.Load() / popular; each > maxBytes/8 {
		t.Errorf("a popular entry takes %d bytes", each)
	}
}

func TestAPopularLeafIsCachedWhole(t *testing.T) {
	f := newColdFile(t, coldEntries)
	f.admits = true
	for i := range coldEntries {
		f.Current().Get(coldKey(i))
	}
	if reads := f.reads.Load(); reads > coldEntries/3 {
		t.Errorf("%d reads for %d entries", reads, coldEntries)
	}
}

// The entry changes during every checkpoint, so its mini-page is never saved, evicted or read again.
func TestTheRowOfAPopularEntryStaysShort(t *testing.T) {
	f := newColdFile(t, 1000)
	f.admits = true
	f.Current().Get(coldKey(0))
	for round := range byte(200) {
		c := f.Checkpoint()
		f.set(0, round)
		c.Write(func(id PageID, page []byte) { f.rows[id] = bytes.Clone(page) }, func(id PageID, tail []byte) {
			if f.rows[id] = append(f.rows[id], tail...); len(f.rows[id]) > 2+maxBytes+maxTail {
				t.Fatalf("row %d has grown to %d bytes", id, len(f.rows[id]))
			}
		})
		f.EndCheckpoint(c, true)
	}
}

func TestLeavesSplitAndMergeUnderMiniPages(t *testing.T) {
	const entries = 600
	for _, size := range []int{1, 150} {
		f, most := newColdFile(t, 0), 0
		f.admits = true
		for i := range 2 * entries {
			w, key := f.Writable(), coldKey(i%entries)
			if _, exists := w.Get(key); exists {
				w.Delete(key)
			} else {
				w.Set(key, make([]byte, size))
			}
			f.Commit(w)
			f.save()
			tree := f.Current()
			children := tree.load(tree.root).children
			for _, c := range children {
				if p := tree.load(c.node); p.count() != c.count || c.count == 0 || p.live > maxBytes {
					t.Fatalf("a leaf has %d of %d entries in %d bytes", p.count(), c.count, p.live)
				}
			}
			if most = max(most, len(children)); i == 2*entries-entries/20 && len(children) > most/2 {
				t.Errorf("a twentieth of the entries has %d of %d leaves", len(children), most)
			}
			f.save()
		}
		if tree := f.Current(); most < entries/maxEntries || !tree.load(tree.root).leaf() {
			t.Errorf("the tree had %d leaves, and still has %d", most, len(tree.load(tree.root).children))
		}
	}
}

func TestTheRowOfAColdEntryStaysShort(t *testing.T) {
	f := newColdFile(t, 1000)
	f.admits = true
	for round := range byte(200) {
		f.Current().Get(coldKey(0))
		f.set(0, round)
		f.save()
	}
	for id, row := range f.rows {
		if len(row) > 2+maxBytes+maxTail {
			t.Errorf("row %d has grown to %d bytes", id, len(row))
		}
	}
}

func TestNewKeysRarelyNeedTheirLeaf(t *testing.T) {
	const added = 1000
	f := newColdFile(t, coldEntries)
	f.admits = true
	f.Current().Ascend("", func(string, []byte) bool { return true })
	f.Evict(coldEntries)
	if each := f.pool.Resident.Load() / coldEntries; each > coldValue/10 {
		t.Fatalf("an evicted entry takes %d bytes", each)
	}
	f.reads.Store(0)
	for i := range added {
		f.set(coldEntries+i, 1)
	}
	if reads := f.reads.Load(); reads > added/10 {
		t.Errorf("%d reads for %d new keys", reads, added)
	}
}

// A checkpoint overwrites the row of a mini-page while a reader of an older version is about to read it.
func TestAReadThatACheckpointOvertakesIsRepeated(t *testing.T) {
	f := newColdFile(t, 1000)
	f.admits = true
	f.Current().Get(coldKey(0))
	f.set(0, 1)
	old, read := f.Pin(), f.pool.Read
	var once sync.Once
	f.pool.Read = func(buf []byte, file uint64, id PageID) ([]byte, error) {
		once.Do(func() {
			c := f.Checkpoint()
			c.Archive(archiveOf(f.rows))
			c.Write(func(PageID, []byte) {}, func(id PageID, b []byte) { f.rows[id] = slices.Concat(f.rows[id], b) })
			f.EndCheckpoint(c, true)
		})
		return read(buf, file, id)
	}
	w := f.Writable()
	w.Set(coldKey(0)+"new", nil)
	f.Commit(w)

	if _, ok := old.Get(coldKey(0) + "new"); ok || f.Dirty() {
		t.Errorf("a later entry is visible: %t; saved: %t", ok, !f.Dirty())
	}
	if value, _ := old.Get(coldKey(0)); value[0] != 1 {
		t.Error("an unsaved change is lost")
	}
}
