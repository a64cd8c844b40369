package btree

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

// Changes that are small enough for tails let a tree grow to some dozen leaves, and shrink to nothing.
func TestFileWithTailsIsLikeAMap(t *testing.T) {
	shrinking := false
	checkFile(t, func(v version, rng *rand.Rand) {
		for range 1 + rng.IntN(8) {
			shrinking = len(v.want) > 250 || (shrinking && len(v.want) > 0)
			key := fmt.Sprint(rng.IntN(1000))
			if shrinking {
				key = slices.Sorted(maps.Keys(v.want))[rng.IntN(len(v.want))]
			}
			if deletes := shrinking != (rng.IntN(5) == 0); deletes {
				v.tree.Delete(key)
				delete(v.want, key)
			} else {
				v.want[key] = strings.Repeat("v", rng.IntN(600))
				v.tree.Set(key, []byte(v.want[key]))
			}
		}
	}, 1500)
}

// coldFile is a saved file whose cache has no room.
type coldFile struct {
	*File
	rows   map[PageID][]byte
	reads  atomic.Int32
	admits bool
}

const coldEntries, coldValue = 40_000, 100

func coldKey(i int) string { return fmt.Sprintf("%08x", uint32(i)*2654435761) }

func newColdFile(t *testing.T, entries int) *coldFile {
	f := &coldFile{rows: map[PageID][]byte{}}
	f.File = (&Pool{
		Read: func(buf []byte, file uint64, id PageID) ([]byte, error) {
			f.reads.Add(1)
			return source(f.rows)(buf, file, id)
		},
		Fail: func(err error) { t.Error(err) }, Admit: func() bool { return f.admits },
		Short: func() bool { return true },
		Overlap: func(n int, read func(int)) {
			var readers sync.WaitGroup
			for i := range n {
				readers.Go(func() { read(i) })
			}
			readers.Wait()
		},
	}).Open(1)
	for i := range entries {
		f.set(i, 0)
	}
	f.save()
	return f
}

func (f *coldFile) set(i int, fill byte) {
	w := f.Writable()
	w.Set(coldKey(i), bytes.Repeat([]byte{fill}, coldValue))
	f.Commit(w)
}

// save writes a checkpoint, evicts everything, and returns the bytes written.
func (f *coldFile) save() (written int) {
	c := f.Checkpoint()
	c.Write(
		func(id PageID, page []byte) { f.rows[id], written = bytes.Clone(page), written+len(page) },
		func(id PageID, tail []byte) { f.rows[id], written = append(f.rows[id], tail...), written+len(tail) })
	f.EndCheckpoint(c, true)
	for !f.Idle() {
		f.Evict(coldEntries)
	}
	return written
}

func TestScatteredWritesCostLessThanPages(t *testing.T) {
	const rounds, writes, limit = 100, 300, maxBytes / 6
	f, rng := newColdFile(t, coldEntries), rand.New(rand.NewPCG(1, 2))
	var resident, written int
	for round := range rounds {
		for range writes {
			f.set(rng.IntN(coldEntries), byte(round))
		}
		resident += int(f.pool.Resident.Load())
		written += f.save()
	}
	if n := rounds * writes; resident/n > limit || written/n > limit {
		t.Errorf("a write keeps %d bytes in memory and saves %d, want at most %d", resident/n, written/n, limit)
	}
	for id, row := range f.rows {
		if len(row) > 2+maxBytes+maxTail {
			t.Fatalf("row %d has grown to %d bytes", id, len(row))
		}
	}
}

// A leaf gets another id when a push at the front splits it, and when it becomes the root. Its tail must not follow.
func TestAQueueIsSavedAfterEachChange(t *testing.T) {
	const length = 200
	f, want, rng := newColdFile(t, 0), map[string]string{}, rand.New(rand.NewPCG(1, 2))
	for i := range 2 * length {
		w, key := f.Writable(), fmt.Sprintf("%04d", length-i%length)
		if i < length {
			want[key] = strings.Repeat("v", 300)
			w.Set(key, []byte(want[key]))
		} else {
			delete(want, key)
			w.Delete(key)
		}
		f.Commit(w)
		f.save()
		version{f.Current(), want}.check(t, rng)
	}
}

func TestPrefetchReadsEvictedLeaves(t *testing.T) {
	f, lookups := newColdFile(t, coldEntries), make([]Lookup, 40)
	for i := 1; i < len(lookups); i += 2 {
		f.set(i, 1)
	}
	tree := f.Pin()
	for i := range lookups {
		lookups[i] = Lookup{Tree: tree, Key: coldKey(i)}
	}
	f.admits = true
	Prefetch(lookups)
	f.reads.Store(0)
	for i := range lookups {
		if value, ok := tree.Get(coldKey(i)); !ok || value[0] != byte(i%2) {
			t.Fatalf("entry %d is %.2q", i, value)
		}
	}
	if reads := f.reads.Load(); reads > 0 {
		t.Errorf("%d pages were not read ahead", reads)
	}
}

// A change of a cold leaf counts only as its tail, so a reader must not keep the whole leaf.
func TestSlowReaderKeepsNoColdLeaves(t *testing.T) {
	const writes = 1000
	for _, unsaved := range []int{0, writes} {
		f, want := newColdFile(t, coldEntries), map[string]string{}
		for i := range coldEntries {
			want[coldKey(i)] = string(make([]byte, coldValue))
		}
		for i := writes; i < writes+unsaved; i++ {
			f.set(i, 1)
			want[coldKey(i)] = strings.Repeat("\x01", coldValue)
		}
		reader, rng := version{f.Pin(), want}, rand.New(rand.NewPCG(1, 2))
		for i := range writes {
			f.set(i, 2)
		}
		if _, held := measure(reader.tree.root); held > writes*maxBytes/10 {
			t.Errorf("after %d unsaved writes: the reader holds %d bytes for each write", unsaved, held/writes)
		}
		reader.check(t, rng)

		c := f.Checkpoint()
		c.Archive(archiveOf(f.rows))
		c.Write(func(id PageID, page []byte) { f.rows[id] = bytes.Clone(page) },
			func(id PageID, tail []byte) { f.rows[id] = slices.Concat(f.rows[id], tail) })
		f.EndCheckpoint(c, true)
		reader.check(t, rng)
	}
}

// Each write leaves a placeholder for a short reader, and a long reader keeps them all until the next checkpoint.
func TestPlaceholdersCountAsUnsaved(t *testing.T) {
	f := newColdFile(t, 1000)
	f.admits = true
	f.Current().Get(coldKey(0))
	f.set(0, 1)
	f.Pin()
	before := f.pool.Dirtied.Leaves.Load()
	for range 1000 {
		short := f.Pin()
		f.set(0, 1)
		short.Unpin()
	}
	var held int64
	for _, n := range f.retired {
		held += n.page.Load().size()
	}
	if counted := f.pool.Dirtied.Leaves.Load() - before; counted < held {
		t.Errorf("%d of %d bytes are counted", counted, held)
	}
}
