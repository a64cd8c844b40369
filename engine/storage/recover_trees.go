package storage

import (
	"cmp"
	"slices"
	"unsafe"

	"github.com/kindredkv/kindred/engine/btree"
	"github.com/kindredkv/kindred/internal/mem"
	"github.com/kindredkv/kindred/internal/wire"
)

// treeRedo collects the logged changes of trees, and applies them sorted. In the order of the log nearly every change
// needs another leaf. Sorted, those of a leaf follow each other, and different trees can use different processors.
// Only the changes of one entry depend on their order.
type treeRedo struct {
	selected *tree // for Set and Delete
	changes  []redoChange
	ops      []byte // opSet and opDelete
}

type redoChange struct {
	tree   *tree
	id     TreeID
	prefix uint64 // of the key
	at     int    // in ops
}

const (
	// Collected changes take up to a share of the cache, within these limits.
	redoShare, minRedo, maxRedo = 16, 64 << 10, 64 << 20
	// redoBytes is about the most memory that applying a change takes: that of a leaf.
	redoBytes = 8 << 10
	// The pages of redoTogether changes of one tree are read together.
	redoTogether = 4096
)

func (r *treeRedo) Set(key string, value []byte) { r.ops = appendSet(r.add(key), key, value) }
func (r *treeRedo) Delete(key string)            { r.ops = appendDelete(r.add(key), key) }

// add lists a change, and returns the buffer for its encoding.
func (r *treeRedo) add(key string) []byte {
	r.selected.queued++
	r.changes = mem.Push(r.changes, redoChange{r.selected, r.selected.id, mem.PrefixOf(key), len(r.ops)})
	if cap(r.ops)-len(r.ops) < len(r.ops)/16 {
		return mem.Append(mem.Uninitialized(2*len(r.ops)), r.ops)
	}
	return r.ops
}

func (r *treeRedo) size() int { return len(r.ops) + len(r.changes)*int(unsafe.Sizeof(redoChange{})) }

func (q *replayQueue) redoLimit() int {
	return int(min(max(q.db.cacheBytes.Load()/redoShare, minRedo), maxRedo))
}

// flushChanges applies all collected changes.
func (q *replayQueue) flushChanges() error {
	r := &q.redo
	r.changes = slices.DeleteFunc(r.changes, func(c redoChange) bool { return c.tree.dropped })
	slices.SortFunc(r.changes, compareChanges)
	var trees [][]redoChange
	for round := range slices.Chunk(r.changes, q.redoLimit()/redoBytes) {
		trees = trees[:0]
		for start, end := 0, 1; start < len(round); end++ {
			if end == len(round) || round[end].tree != round[start].tree {
				trees, start = append(trees, round[start:end]), end
			}
		}
		q.db.disk.Overlap(len(trees), func(i int) { r.apply(trees[i]) })
		for _, changes := range trees {
			t := changes[0].tree
			t.queued -= len(changes)
			q.db.data.Load().touchTree(t) // a spill may have saved it since
		}
		if err := q.spillIfFull(); err != nil {
			return err
		}
	}
	r.reset()
	return nil
}

func (r *treeRedo) reset() { r.changes, r.ops = r.changes[:0], r.ops[:0] }

func compareChanges(a, b redoChange) int {
	switch {
	case a.id != b.id:
		return cmp.Compare(a.id, b.id)
	case a.prefix != b.prefix:
		return cmp.Compare(a.prefix, b.prefix)
	}
	return a.at - b.at
}

// apply applies changes of one tree. It may run concurrently for different ones.
func (r *treeRedo) apply(changes []redoChange) {
	t := changes[0].tree
	keys := lookups{all: make([]btree.Lookup, 0, min(len(changes), redoTogether))}
	for some := range slices.Chunk(changes, redoTogether) {
		keys.tree, keys.all = t.Current(), keys.all[:0]
		r.write(&keys, some)
		btree.Prefetch(keys.all)
		version := t.Writable()
		r.write(version, some)
		t.Commit(version)
	}
}

func (r *treeRedo) write(to Entries, changes []redoChange) {
	for i, c := range changes {
		mem.Prefetch(&r.ops[changes[min(i+8, len(changes)-1)].at])
		in := wire.NewReader(r.ops[c.at:])
		applyEntry(to, &in)
	}
}
