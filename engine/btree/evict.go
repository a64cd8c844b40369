package btree

import "slices"

// Evict continues a CLOCK sweep over about limit nodes: it evicts what is saved of the pages that were not used since
// the previous sweep, and leaves a mini-page of a leaf until the next. It reports whether it has reached the end.
func (f *File) Evict(limit int) (end bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	end = f.sweep(f.current.root, 0, &limit)
	if end {
		f.hand = 0
	}
	return end
}

// sweep passes the subtree whose first entry has the given rank, and reports whether it got to its end.
func (f *File) sweep(n *node, rank int64, left *int) bool {
	*left--
	p := n.page.Load()
	if p == nil {
		return true
	}
	evictable := n.saved.Load() && (p.leaf() || !f.Pinned())
	for _, c := range p.children {
		if end := rank + c.count; end > f.hand {
			if !f.sweep(c.node, rank, left) {
				return false
			}
			f.hand = end
			if *left <= 0 {
				return false
			}
		}
		rank += c.count
		evictable = evictable && c.page.Load() == nil
	}
	switch used := n.used.Swap(false); {
	case used:
	case p.leaf() && n.id != rootID && f.shrink(n):
	case evictable:
		n.page.Store(nil)
		f.account(-p.size())
	}
	return true
}

// Idle reports whether the file has nothing in memory and no reader, so that it can be forgotten and opened again.
func (f *File) Idle() bool { return !f.Pinned() && f.current.root.page.Load() == nil }

// Cached reports whether the tree has only a few leaves, and all of them in memory.
func (f *File) Cached() bool {
	const few = 16
	root := f.current.root.page.Load()
	return root != nil && len(root.children) <= few && !slices.ContainsFunc(root.children, func(c child) bool {
		p := c.page.Load()
		return p.evicted() || !p.leaf()
	})
}
