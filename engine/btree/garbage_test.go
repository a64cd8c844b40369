package btree

import (
	"bytes"
	"fmt"
	"runtime"
	"testing"
)

// allocated returns the bytes that run allocates.
func allocated(run func()) int64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	run()
	runtime.ReadMemStats(&after)
	return int64(after.TotalAlloc - before.TotalAlloc)
}

// cachedFile returns a file that has all its pages in memory.
func cachedFile(t *testing.T) *coldFile {
	f := newColdFile(t, 0)
	f.admits, f.pool.Short = true, nil
	for i := range 20_000 {
		f.set(i, 0)
	}
	return f
}

func TestWritesRarelyCopyTheirLeaf(t *testing.T) {
	const writes = 100
	for name, before := range map[string]func(f *File){
		"during a checkpoint": func(f *File) { f.Checkpoint() },
		"after a checkpoint": func(f *File) {
			c := f.Checkpoint()
			c.Write(func(PageID, []byte) {}, nil)
			f.EndCheckpoint(c, true)
		},
	} {
		f := cachedFile(t)
		before(f.File)
		root, dirtied := f.current.root, f.pool.Dirtied.Leaves.Load()
		bytes := allocated(func() {
			for i := range writes {
				f.set(i, 1)
			}
		})
		if dirtied = f.pool.Dirtied.Leaves.Load() - dirtied; bytes > dirtied/2 || !f.Dirty() {
			t.Errorf("%s: %d bytes were allocated to change leaves of %d", name, bytes, dirtied)
		}
		if copied := f.current.root != root; copied != f.Pinned() {
			t.Errorf("%s: the root was copied: %v", name, copied)
		}
	}
}

func TestAForkAndTheWriterShareNoFreeSpace(t *testing.T) {
	f := cachedFile(t)
	base := f.Pin()
	fork := base.Fork()
	for i := range 1000 {
		f.set(i, 1)
		fork.Set(coldKey(i), bytes.Repeat([]byte{2}, coldValue))
	}
	for fill, tree := range []*Tree{base, f.Current(), fork} {
		for i := range 1000 {
			if value, _ := tree.Get(coldKey(i)); bytes.Count(value, []byte{byte(fill)}) != coldValue {
				t.Fatalf("version %d has %v", fill, value)
			}
		}
	}
}

func TestExpectedEntriesAreAllocatedOnce(t *testing.T) {
	for _, entries := range []int{30, 150, 1000} {
		tree, value, keys := New(), make([]byte, 100), make([]string, entries)
		for i := range keys {
			keys[i] = fmt.Sprintf("%010d", i)
		}
		size := entries * (1 + entrySize(keys[0], value))
		bytes := allocated(func() {
			tree.Expect(size)
			for _, key := range keys {
				tree.Set(key, value)
			}
		})
		if _, resident := measure(tree.root); bytes > int64(size)*3/2 || resident != tree.grown {
			t.Errorf("%d bytes of entries: %d allocated, %d resident, %d counted", size, bytes, resident, tree.grown)
		}
	}
}

func TestExpectedEntriesOfAnySizesAreDense(t *testing.T) {
	for _, sizes := range [][]int{{100}, {2200}, {3400}, {50, 7000}, {500, 5, 5, 5, 5, 5, 5, 5}} {
		const rounds = 100
		tree, bytes := New(), 0
		for _, size := range sizes {
			bytes += rounds * (size + 13)
		}
		tree.Expect(bytes)
		for i := range rounds * len(sizes) {
			tree.Set(fmt.Sprintf("%010d", i), make([]byte, sizes[i%len(sizes)]))
		}
		if _, resident := measure(tree.root); resident > int64(bytes)*13/10 || resident != tree.grown {
			t.Errorf("%d bytes in values of %v take %d, and %d are counted", bytes, sizes, resident, tree.grown)
		}
	}
}

func TestASmallFirstEntryReservesNoSlotsForTheLargeOnes(t *testing.T) {
	tree, sizes := New(), []int{30, 30, 5000}
	tree.Expect(5100)
	for i, size := range sizes {
		tree.Set(fmt.Sprintf("%010d", i), make([]byte, size))
	}
	if slots := cap(tree.root.page.Load().slots); slots > 16 {
		t.Errorf("%d entries have %d slots", len(sizes), slots)
	}
}
