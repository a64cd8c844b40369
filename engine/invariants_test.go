package engine

import (
	"encoding/binary"
	"testing"

	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/record"
	"github.com/kindredkv/kindred/engine/storage"
	"github.com/kindredkv/kindred/internal/mem"
)

// tight makes a store evict nearly all that is saved, and write a checkpoint after so many bytes of log.
func tight(o Options, checkpointBytes int64) Options {
	o.CacheBytes, o.CheckpointBytes = 2<<10, checkpointBytes
	return o
}

// optionsFunc is testOptions or a variant of it.
type optionsFunc func(*testing.T, disk.FS) Options

// roomyAndTight runs a test with the usual options, and with those of tight.
func roomyAndTight(t *testing.T, checkpointBytes int64, test func(*testing.T, optionsFunc)) {
	t.Run("roomy", func(t *testing.T) { test(t, testOptions) })
	t.Run("tight", func(t *testing.T) {
		test(t, func(t *testing.T, fs disk.FS) Options { return tight(testOptions(t, fs), checkpointBytes) })
	})
}

func must(t fatals, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// savedTrees writes a checkpoint, and returns the bytes on disk of each tree but the expiry index. The keys of pages
// are described in storage/rows.go.
func savedTrees(t fatals, s *Store) map[storage.TreeID]int {
	t.Helper()
	must(t, s.db.Checkpoint())
	trees := map[storage.TreeID]int{}
	must(t, s.db.Disk().Scan([]byte{0x81}, []byte{0x82}, func(key, page []byte) bool {
		trees[storage.TreeID(binary.BigEndian.Uint64(key[5:]))] += len(page)
		return true
	}))
	delete(trees, storage.IndexTree)
	return trees
}

// checkTrees checks that every tree on disk belongs to one record, and holds just what that record says.
func checkTrees(t fatals, s *Store) {
	t.Helper()
	trees := savedTrees(t, s)
	must(t, record.Scan(s.db, s.db, storage.Objects, nil, Cursor{}, func(r *record.Stored) bool {
		if r.Tree == nil {
			return true
		}
		if trees[r.Header.Tree] == 0 && r.Tree.Len() > 0 {
			t.Fatalf("%s has no tree of its own on disk", r.Key.Name)
		}
		delete(trees, r.Header.Tree)
		if r.Object.Outline != nil {
			checkOutline(t, r)
		} else if size := r.Object.Text().Len(); int(r.Tree.Len()) > (size+mem.BlockBytes-1)/mem.BlockBytes {
			t.Fatalf("%s has %d blocks for %d bytes", r.Key.Name, r.Tree.Len(), size)
		}
		return true
	}))
	if len(trees) > 0 {
		t.Fatalf("trees that belong to no record, with their bytes: %v", trees)
	}
}

func checkOutline(t fatals, r *record.Stored) {
	t.Helper()
	var cells, derived, size int64
	for c := range r.Object.From("") {
		if c.Name.InTree() {
			cells, size = cells+1, size+int64(c.Size())
			derived += int64(kind.Indexes(c.Name))
		}
	}
	if k := r.Object.Outline; k.Rest() != cells || k.Bytes != size || r.Tree.Len() != cells+derived {
		t.Fatalf("%s has %d cells of %d bytes and %d derived ones; its outline counts %d of %d bytes, its tree %d",
			r.Key.Name, cells, size, derived, k.Rest(), k.Bytes, r.Tree.Len())
	}
}

// checkExpiryIndex checks that each key with a deadline has one entry, which is not late, and that there are no others.
func checkExpiryIndex(t fatals, s *Store) {
	t.Helper()
	listed := map[object.Key][]int64{}
	s.eachDue(1<<62, nil, 1, func(due int64, key object.Key) bool {
		listed[key] = append(listed[key], due)
		return false
	})
	must(t, s.Scan(nil, Cursor{}, func(_ Cursor, key object.Key, o *object.Object) bool {
		if due := record.Due(o); due != object.NoDeadline {
			if got := listed[key]; len(got) != 1 || got[0] > due {
				t.Fatalf("%v is due at %d and has entries at %d", key, due, got)
			}
			delete(listed, key)
		}
		return true
	}))
	if len(listed) > 0 {
		t.Fatalf("entries of keys without a deadline: %v", listed)
	}
}
