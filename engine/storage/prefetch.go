package storage

import (
	"github.com/kindredkv/kindred/engine/btree"
	"github.com/kindredkv/kindred/internal/mem"
)

// Prefetch loads what reads or writes of keys will touch into the CPU cache.
func (db *DB) Prefetch(keys []Key, writes bool) {
	if !writes {
		db.byPartition(keys, false, func(*dataset, *partition, int) {})
		return
	}
	db.byPartition(keys, true, func(d *dataset, _ *partition, i int) {
		if b := d.block(keys[i].Group); b != nil {
			g := &b.groups[keys[i].Group%blockGroups]
			mem.Prefetch(&g.Tree[keys[i].Position().Bucket()])
			mem.Prefetch(&g.Changed)
		}
	})
}

// manyTrees is the number of open trees from which their roots are unlikely to be in the CPU cache.
const manyTrees = 512

// PrefetchTrees follows Prefetch with btree.PrefetchRoots for the keys that have a tree.
func (db *DB) PrefetchTrees(keys []Key, ends bool) {
	if db.data.Load().openTrees.Load() < manyTrees {
		return
	}
	db.eachPartition(keys, func(d *dataset, p *partition, from, to int) {
		ids, files := make([]TreeID, 0, MaxPrefetch), make([]*btree.File, 0, MaxPrefetch)
		for i := from; i < to; i++ {
			if key := &keys[i]; d.partition(SlotOf(key.Group)) == p && (i == from || key.Hash != keys[i-1].Hash) {
				if value := p.table.Get(key); TreeOf(value) != 0 {
					mem.PrefetchSlice(value[:min(len(value), MaxPacked)])
					ids = append(ids, TreeOf(value))
				}
			}
		}
		for _, id := range ids {
			if t := p.trees[id]; t != nil {
				mem.Prefetch(t)
				files = append(files, &t.File)
			}
		}
		if len(files) > 1 {
			btree.PrefetchRoots(files, ends)
		}
	})
}

// byPartition visits keys under their latches, after prefetching their records.
func (db *DB) byPartition(keys []Key, writes bool, visit func(d *dataset, p *partition, i int)) {
	db.eachPartition(keys, func(d *dataset, p *partition, from, to int) {
		p.table.Prefetch(keys[from:to], writes) // it has no index for the keys of other partitions
		for i := from; i < to; i++ {
			if d.partition(SlotOf(keys[i].Group)) == p {
				visit(d, p, i)
			}
		}
	})
}

// eachPartition splits keys into chunks of MaxPrefetch, and visits the partitions of each chunk under their latches.
// keys[from:to] is the chunk from the partition's first key on.
func (db *DB) eachPartition(keys []Key, visit func(d *dataset, p *partition, from, to int)) {
	for start := 0; start < len(keys); start += MaxPrefetch {
		var done latchSet
		for i, end := start, min(start+MaxPrefetch, len(keys)); i < end; i++ {
			slot := SlotOf(keys[i].Group)
			if latch := db.latchOf(slot); done&latch == 0 {
				done |= latch
				d := db.lock(latch)
				visit(d, d.partition(slot), i, end)
				d.unlock(latch)
			}
		}
	}
}
