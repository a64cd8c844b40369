package btree

import "github.com/kindredkv/kindred/internal/defrag"

// Defragment shows a pass about limit leaves, from the one with the entry of a rank on. It returns the rank to continue
// at, or 0 at the end.
func (f *File) Defragment(pass *defrag.Pass, from int64, limit int) (next int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.current.root.defragment(pass, 0, from, &limit)
}

// defragment passes the subtree whose first entry has the given rank.
func (n *node) defragment(pass *defrag.Pass, rank, from int64, left *int) (next int64) {
	p := n.page.Load()
	if p.evicted() || p.leaf() {
		*left--
		n.relocate(pass, p)
		return 0
	}
	for _, c := range p.children {
		if *left <= 0 {
			return rank
		}
		if rank+c.count > from {
			if next = c.defragment(pass, rank, from, left); next > 0 {
				return next
			}
		}
		rank += c.count
	}
	return 0
}

// relocate replaces a leaf with an equal one instead of changing it, because pinned versions may be reading it.
func (n *node) relocate(pass *defrag.Pass, p *page) {
	if p.evicted() {
		return
	}
	data, dataMoved := defrag.Visit(pass, p.data)
	slots, slotsMoved := defrag.Visit(pass, p.slots)
	if dataMoved || slotsMoved {
		out := *p
		out.data, out.slots = data, slots
		n.page.Store(&out)
	}
}
