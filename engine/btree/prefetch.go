package btree

import (
	"math"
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

// Prefetch loads what lookups will read into the CPU cache. A descent is a chain of cache misses, and perhaps of reads
// from disk; taking each link for all lookups in turn lets them overlap.
func Prefetch(all []Lookup) { prefetchLevels(all, math.MaxInt) }

// prefetchLevels is Prefetch for so many levels, counted from the root.
func prefetchLevels(all []Lookup, levels int) {
	var roots []*Lookup
	for i := range all {
		l := &all[i]
		if l.page = l.Tree.root.page.Load(); l.page == nil {
			l.child, roots = &child{node: l.Tree.root}, append(roots, l)
		}
	}
	if len(roots) > 0 {
		readAll(roots)
	}
	for more := true; more && levels > 1; levels-- {
		more = false
		for i := range all {
			all[i].descend()
		}
		for i := range all {
			if l := &all[i]; l.page != nil {
				mem.Prefetch(l.child.node)
			}
		}
		var evicted []*Lookup
		for i := range all {
			if l := &all[i]; l.page != nil {
				l.page, more = l.child.page.Load(), true
				mem.Prefetch(l.page)
				if l.page == nil {
					evicted = append(evicted, l)
				}
			}
		}
		for i := range all {
			switch p := all[i].page; {
			case p == nil || !p.leaf(): // inner pages are mostly cached
			case len(p.slots) > 0:
				mem.PrefetchSlice(p.slots)
			case p.mini() && !p.has(all[i].Key):
				evicted = append(evicted, &all[i])
			}
		}
		if len(evicted) > 0 {
			readAll(evicted)
		}
	}
}

// readAll reads the next pages of lookups concurrently. Without room in the cache that still fills the kernel's.
func readAll(all []*Lookup) {
	pool := all[0].Tree.file.pool
	if pool.Overlap == nil {
		return
	}
	var pages [][]*Lookup // sorted keys need the same page in a row, and only the first should read it
	for start, end := 0, 1; start < len(all); start, end = end, end+1 {
		for end < len(all) && all[end].child.node == all[start].child.node {
			end++
		}
		pages = append(pages, all[start:end])
	}
	pool.Overlap(len(pages), func(i int) {
		for _, l := range pages[i] {
			if pool.Admit() || pool.slow() {
				l.page = l.Tree.loadFor(l.child.node, &l.Key)
			}
		}
	})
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
	p.prefetchAt(len(p.data))
	if i := p.firstWithHead(p.headOf(strings.TrimPrefix(l.Key, p.sharedPrefix()))); i < len(p.slots) {
		mem.Prefetch(&p.data[p.offset(i)])
	}
}

// prefetchAt loads an entry of a usual size, or the place for one.
func (p *page) prefetchAt(offset int) { mem.PrefetchSlice(p.data[offset:min(cap(p.data), offset+128)]) }

// prefetchData precedes a pass over all entries, which are not stored in order.
func (p *page) prefetchData() { mem.PrefetchSlice(p.data[:min(len(p.data), 2*maxBytes)]) }

// readAhead lets the reads of a long scan overlap. It never reads ahead more leaves than the scan has already needed.
type readAhead struct {
	leaves int // evicted ones so far
	left   int // the next steps, whose leaves were read ahead
}

const maxReadAhead = 32

// step is called before a scan enters child i, in the direction 1 or -1.
func (a *readAhead) step(t *Tree, children []child, i, direction int) {
	if a.left > 0 {
		a.left--
		return
	}
	if children[i].count > maxEntries || !children[i].page.Load().evicted() {
		return
	}
	pool, n := t.file.pool, min(a.leaves, maxReadAhead, len(children)-i)
	if direction < 0 {
		n = min(a.leaves, maxReadAhead, i+1)
	}
	if n < 2 || !pool.slow() {
		a.leaves++
		return
	}
	a.leaves, a.left = a.leaves+n, n-1
	pool.Overlap(n, func(j int) {
		if c := children[i+j*direction]; c.count > 1 { // a single entry can have any size
			t.load(c.node)
		}
	})
}
