package btree

import (
	"slices"
	"strings"
	"sync"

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

// A goroutine reads readerPages pages, or more if there would otherwise be more than maxReaders.
const readerPages, maxReaders = 4, 8

// readAll reads the next pages of lookups concurrently, while the cache has room for them.
func readAll(all []*Lookup) {
	var readers sync.WaitGroup
	for part := range slices.Chunk(all, max(readerPages, (len(all)+maxReaders-1)/maxReaders)) {
		readers.Go(func() {
			mem.GrowStack()
			for _, l := range part {
				if l.Tree.file.pool.Admit() {
					l.page = l.Tree.loadFor(l.child.node, &l.Key)
				}
			}
		})
	}
	readers.Wait()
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
