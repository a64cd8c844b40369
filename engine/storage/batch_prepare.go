package storage

import "github.com/kindredkv/kindred/engine/btree"

// Changes of a tree are worth a fork from forkBytes on. A fork copies every page that it touches, which fragments the
// heap, and it cannot use mini-pages. From prefetchBytes on, their pages are read together.
const forkBytes, prefetchBytes = 128 << 10, 512

// Prepare shortens the time for which the commit holds the latch to change the selected tree. base is a pinned version
// of it. Many changes are applied to a fork, to which the commit only has to switch if base is still current. For
// fewer, Prepare reads what is on disk only.
func (b *Batch) Prepare(base *btree.Tree) {
	s := &b.spans[len(b.spans)-1]
	switch entries := b.ops[s.start:s.end]; {
	case len(entries) >= forkBytes:
		base.Pin()
		s.base, s.fork = base, base.Fork()
		applyEntries(s.fork, entries)
	case len(entries) >= prefetchBytes && !b.db.InMemory() && b.db.Resident() >= b.db.cacheBytes.Load()/2:
		b.readPages(b.spans[len(b.spans)-1:])
	}
}

// ReadPages reads the pages that the commit will change concurrently, and without a latch.
func (b *Batch) ReadPages() { b.readPages(b.spans) }

func (b *Batch) readPages(spans []span) {
	var keys lookups
	for _, s := range spans {
		d := b.db.lock(b.db.latchOf(s.slot))
		exists := s.tree == IndexTree || d.partition(s.slot).trees[s.tree] != nil // the caller's pin keeps it open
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
