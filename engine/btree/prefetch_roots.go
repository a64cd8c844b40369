package btree

import "github.com/kindredkv/kindred/internal/mem"

// PrefetchRoots loads the roots of files into the CPU cache, overlapping the misses as Prefetch does. With ends it also
// loads the first and the last entry of each tree that has up to two levels. It never reads the disk.
func PrefetchRoots(files []*File, ends bool) {
	for _, f := range files {
		mem.Prefetch(f.current)
	}
	nodes := make([]*node, 0, 3*usualBatch)
	for _, f := range files {
		nodes = append(nodes, f.current.root)
	}
	pages := prefetchPages(make([]*page, 0, 3*usualBatch), nodes)
	if !ends {
		return
	}
	nodes = nodes[:0]
	for _, root := range pages {
		if !root.leaf() {
			nodes = append(nodes, root.children[0].node, root.children[len(root.slots)].node)
		}
	}
	for _, p := range prefetchPages(pages, nodes) {
		if n := len(p.slots); n > 0 {
			p.prefetchAt(int(p.offset(0)))
			p.prefetchAt(int(p.offset(n - 1)))
		}
	}
}

// usualBatch is the number of files that need no allocation.
const usualBatch = 32

// prefetchPages appends the pages of those nodes that have one, and loads all but their entries.
func prefetchPages(pages []*page, nodes []*node) []*page {
	for _, n := range nodes {
		mem.Prefetch(n)
	}
	first := len(pages)
	for _, n := range nodes {
		if p := n.page.Load(); p != nil {
			mem.Prefetch(p)
			pages = append(pages, p)
		}
	}
	for _, p := range pages[first:] {
		mem.PrefetchSlice(p.slots)
		mem.PrefetchSlice(p.children[:min(len(p.children), 8)])
	}
	return pages
}
