package storage

import (
	"github.com/kindredkv/kindred/engine/btree"
	"github.com/kindredkv/kindred/engine/object"
)

// Changes of a tree are worth a fork from forkBytes on. A fork copies every page that it touches, which fragments the
// heap, and has to read it whole. From prefetchBytes on, their pages are read together.
const forkBytes, prefetchBytes = 128 << 10, 512

// EditVersion is EditTree for a tree whose current version the caller has read, and keeps valid until Prepare.
func (b *Batch) EditVersion(slot object.Slot, id TreeID, base *btree.Tree) {
	b.EditTree(slot, id)
	b.spans[len(b.spans)-1].base = base
}

// Prepare shortens the time for which Commit holds the latches, of which the caller must have none. Many changes of a
// tree are applied to a fork, to which the commit only has to switch if the base is still current. The pages for other
// changes are read if they are likely to be on disk only.
func (b *Batch) Prepare() {
	unforked := 0
	for i := range b.spans {
		s := &b.spans[i]
		if entries := b.ops[s.start:s.end]; s.base == nil || len(entries) < forkBytes {
			unforked += len(entries)
		} else {
			s.base.Pin()
			s.fork = s.base.Fork()
			applyAndMark(s.fork, entries)
		}
	}
	db := b.db
	many := unforked >= prefetchBytes && !db.InMemory() && db.Resident() >= db.cacheBytes.Load()/2
	if many || (len(b.spans) > 1 && db.UsesDevice()) {
		b.ReadPages()
	}
}

// ReadPages reads the pages that the commit will change concurrently, and without a latch.
func (b *Batch) ReadPages() {
	var keys lookups
	for _, s := range b.spans {
		d := b.db.lock(b.db.latchOf(s.slot))
		exists := d.partition(s.slot).trees[s.tree] != nil // the caller's pin keeps it open
		if keys.tree = nil; exists && s.fork == nil {
			keys.tree = d.tree(s.slot, s.tree).Pin()
		}
		d.unlock(b.db.latchOf(s.slot))
		if keys.tree != nil {
			defer keys.tree.Unpin()
			applyEntries(&keys, b.ops[s.start:s.end])
		}
	}
	btree.Prefetch(keys.all)
}

// lookups collects the keys of changes. Unlike other Entries, it does not copy them.
type lookups struct {
	tree *btree.Tree
	all  []btree.Lookup
}

func (l *lookups) Set(key string, _ []byte) { l.Delete(key) }
func (l *lookups) Delete(key string)        { l.all = append(l.all, btree.Lookup{Tree: l.tree, Key: key}) }
