package btree

import (
	"strings"

	"github.com/kindredkv/kindred/internal/mem"
)

// Lookup is a key that is about to be read or written.
type Lookup struct {
	Tree *Tree
	Key  string

	child *child
	page  *page // nil once the lookup has ended
}

// Prefetch loads what lookups will read into the CPU cache, as far as it is in memory. A descent is a chain of cache
// misses; taking each link for all lookups in turn lets the misses overlap.
func Prefetch(all []Lookup) {
	for i := range all {
		all[i].page = all[i].Tree.root.page.Load()
	}
	for more := true; more; {
		more = false
		for i := range all {
			all[i].descend()
		}
		for i := range all {
			if l := &all[i]; l.page != nil {
				mem.Prefetch(l.child.node)
			}
		}
		for i := range all {
			if l := &all[i]; l.page != nil {
				l.page, more = l.child.page.Load(), true
				mem.Prefetch(l.page)
			}
		}
		for i := range all {
			if p := all[i].page; p != nil && p.leaf() { // inner pages are mostly cached
				mem.PrefetchSlice(p.slots)
			}
		}
	}
}

// descend prefetches the child that has the key, or in a leaf its entry and the place for a new one.
func (l *Lookup) descend() {
	p := l.page
	if p == nil {
		return
	}
	if !p.leaf() {
		l.child = &p.children[p.childFor(l.Key)]
		mem.Prefetch(l.child)
		return
	}
	l.page = nil
	const usualEntry = 128
	mem.PrefetchSlice(p.data[len(p.data):min(cap(p.data), len(p.data)+usualEntry)])
	if i := p.firstWithHead(p.headOf(strings.TrimPrefix(l.Key, p.sharedPrefix()))); i < len(p.slots) {
		mem.Prefetch(&p.data[p.offset(i)])
	}
}
