package btree

import (
	"math/rand/v2"
	"strings"
	"testing"
)

func redoOne(t *Tree, key string, value []byte, added int64) bool {
	r := t.Redo([]Lookup{{Tree: t}})
	defer r.Flush()
	return r.Change(key, value, added)
}

// redo makes random changes as recovery does, and returns how many have needed their leaf.
func (v version) redo(rng *rand.Rand, changes, keys, maxValue int, deletes float64) (declined int) {
	for range changes {
		key, value, added := coldKey(rng.IntN(keys)), strings.Repeat("v", rng.IntN(maxValue)), int64(1)
		if _, found := v.want[key]; found && rng.Float64() < deletes {
			value, added = "", -1
		} else if found {
			added = 0
		} else if rng.Float64() < deletes {
			continue
		}
		done := redoOne(v.tree, key, []byte(value), added)
		switch v.want[key] = value; {
		case done:
		case added < 0:
			v.tree.Delete(key)
		default:
			v.tree.Set(key, []byte(value))
		}
		if added < 0 {
			delete(v.want, key)
		}
		if !done {
			declined++
		}
	}
	return declined
}

// Rounds of redo let leaves outgrow their size and their number of entries, and then empty them.
func TestRedoIsLikeAMap(t *testing.T) {
	for _, maxValue := range []int{2, 300, 3000} {
		f, rng := newColdFile(t, 0), rand.New(rand.NewPCG(uint64(maxValue), 0))
		f.admits, f.pool.Short = true, func() bool { return rng.IntN(2) == 0 }
		v := version{want: map[string]string{}}
		for round := range 40 {
			v.tree = f.Writable()
			v.redo(rng, 1500, 4000, maxValue, []float64{0.1, 1}[round/20])
			f.Commit(v.tree)
			if _, size := measure(f.current.root); size != f.pool.Resident.Load() {
				t.Fatalf("%d bytes are resident, %d accounted for", size, f.pool.Resident.Load())
			}
			if round%2 == 0 {
				f.save()
			}
			v.check(t, rng)
			f.save()
		}
	}
}

func TestRedoAndItsCheckpointReadNoLeaves(t *testing.T) {
	f, rng := newColdFile(t, coldEntries), rand.New(rand.NewPCG(1, 2))
	f.admits = true
	v := version{f.Writable(), map[string]string{}}
	for i := range coldEntries {
		v.want[coldKey(i)] = string(make([]byte, coldValue))
	}
	f.reads.Store(0)
	declined := v.redo(rng, 3*len(f.rows), 2*coldEntries, coldValue, 0.2)
	f.Commit(v.tree)
	f.save()
	if reads, few := int(f.reads.Load()), len(f.rows)/30; reads > few || declined > few {
		t.Errorf("%d of %d pages were read, and %d changes declined", reads, len(f.rows), declined)
	}
	v.check(t, rng)
}

func TestRedoDeclines(t *testing.T) {
	key := coldKey(1)
	replace := func(f *coldFile, size int) bool {
		w := f.Writable()
		defer f.Commit(w)
		return redoOne(w, key, make([]byte, size), 0)
	}
	for name, prepare := range map[string]func(*coldFile){
		"a leaf in memory":        func(f *coldFile) { f.Current().Rank(key) },
		"a long tail":             func(f *coldFile) { replace(f, maxTail-50) },
		"a version with a reader": func(f *coldFile) { f.Pin() },
		"a saved tail":            func(f *coldFile) { f.EndCheckpoint(f.Checkpoint(), true) },
	} {
		f := newColdFile(t, 1000)
		f.admits = true
		if !replace(f, 1) {
			t.Fatal("an evicted leaf is declined")
		}
		if prepare(f); replace(f, 100) {
			t.Errorf("%s is changed", name)
		}
	}
}

func FuzzRootHeader(f *testing.F) {
	f.Add(append(rootHeader{7, 9}.appendTo(nil), 0, 0))
	f.Add([]byte("\x07\x00\x00\x00\x00\x00\x00\x00" + "\x00\x00"))
	f.Fuzz(func(t *testing.T, row []byte) {
		h, page := cutRootHeader(row)
		if again, rest := cutRootHeader(append(h.appendTo(nil), page...)); again != h || string(rest) != string(page) {
			t.Fatalf("%v and %q become %v and %q", h, page, again, rest)
		}
	})
}
