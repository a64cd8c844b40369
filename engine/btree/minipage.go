package btree

import (
	"slices"
	"unsafe"
)

// miniPage stands in for an evicted leaf, and only Redo changes one. It has the leaf's tail and size. Its data is a
// filter of the leaf's keys, followed by the entries that were asked for, encoded as changes.
//
// Members and fields are ordered by hash, so the popular ones of a large collection are spread over all its leaves.
// Caching those leaves would take dozens of times the memory: see Hao and Chandramouli, Bf-Tree (2024). The filter lets
// a new key be added without reading the leaf.
type miniPage struct {
	page page
	tail tail
}

// miniOverhead is the memory of a mini-page besides its entries.
const miniOverhead = int64(unsafe.Sizeof(miniPage{}))

// A mini-page caches up to one byte in miniShare of its leaf. Beyond that, the whole leaf is cached.
const miniShare = 4

// newMiniPage copies its arguments into one buffer.
func newMiniPage(keys filter, cached []byte, live int, t tail) *page {
	b, end := slices.Concat([]byte(keys), cached, t.unsaved), len(keys)+len(cached)
	m := &miniPage{page{data: b[:end:end], live: live, filterLen: uint8(len(keys))}, tail{b[end:], t.length}}
	m.page.tail = &m.tail
	return &m.page
}

func (p *page) mini() bool     { return p.filterLen > 0 }
func (p *page) filter() filter { return p.data[:p.filterLen] }
func (p *page) cached() []byte { return p.data[p.filterLen:] }

// evicted reports whether a node's page is nil or a mini-page.
func (p *page) evicted() bool { return p == nil || p.mini() }

// find returns what a mini-page, which may be nil, has on a key.
func (p *page) find(key string) (c change, known bool) {
	if p == nil {
		return c, false
	}
	if !p.filter().mayHave(key) {
		return change{op: tailDelete, key: key}, true
	}
	if c, known = lastChange(p.tail.unsaved, key); known {
		return c, true
	}
	return lastChange(p.cached(), key)
}

func (p *page) has(key string) bool {
	_, known := p.find(key)
	return known
}

// needsRead reports whether a node's page leaves a key on disk.
func (p *page) needsRead(key string) bool {
	return p == nil || p.archive != nil || (p.mini() && !p.has(key))
}

// state returns the change that gives a key what it has in a leaf.
func (p *page) state(key string) change {
	i, found := p.search(key)
	if !found {
		return change{op: tailDelete, key: key}
	}
	_, value, _ := p.entry(i)
	return change{tailSet, key, value}
}

// hasRoom reports whether a mini-page, which may be nil, can cache another key of its leaf.
func (p *page) hasRoom(leaf *page, key string) bool {
	size := leaf.state(key).size()
	if p != nil {
		size += len(p.cached())
	}
	return size <= min(leaf.live, maxBytes)/miniShare
}

// with returns a mini-page that also caches another key of its leaf. p may be nil.
func (p *page) with(leaf *page, key string) *page {
	var buf [maxBytes / miniShare]byte
	cached := buf[:0]
	if p != nil {
		cached = appendOthers(cached, p.cached(), key)
	}
	cached = leaf.state(key).appendTo(cached)
	return newMiniPage(filterOf(new(filterBuffer), leaf), cached, leaf.live, leaf.tail.value())
}

// shrink evicts all of a leaf but its filter and its unsaved changes. It reports false if there is no more than that,
// or if the leaf has to be stored whole. f.mu must be held.
func (f *File) shrink(n *node) bool {
	p := n.page.Load()
	t := p.tail.value()
	if n.saved.Load() {
		t.unsaved = nil
	} else if p.tail == nil {
		return false
	}
	keys := p.filter()
	if !p.mini() {
		keys = filterOf(new(filterBuffer), p)
	} else if len(p.cached()) == 0 && len(t.unsaved) == len(p.tail.unsaved) {
		return false
	}
	mini := newMiniPage(keys, nil, p.live, t)
	n.page.Store(mini)
	f.account(mini.size() - p.size())
	return true
}

// changeMiniPage makes a change without reading its leaf. It reports false unless a mini-page has the key, and the
// leaf needs no split or merge.
func (t *Tree) changeMiniPage(c change) bool {
	leaf := child{node: t.root}
	p := leaf.page.Load()
	for p != nil && !p.leaf() {
		leaf = p.children[p.childFor(c.key)]
		p = leaf.page.Load()
	}
	if p == nil || !p.mini() {
		return false
	}
	old, known := p.find(c.key)
	added := c.entries() - old.entries()
	count, live := int(leaf.count+added), p.live+c.live()-old.live()
	if !known || count > maxEntries || live > maxBytes || (added < 0 && underfull(count, live)) {
		return false
	}

	unsaved, stored := p.tail.unsaved, p.tail.length
	switch {
	case leaf.saved.Load():
		unsaved = nil
	case leaf.owner > t.file.taken: // no checkpoint has seen it
		stored -= len(unsaved)
	}
	var buf [2][maxTail]byte
	if unsaved = c.appendTo(appendOthers(buf[0][:0], unsaved, c.key)); stored+len(unsaved) > maxTail {
		return false
	}
	cached := appendOthers(buf[1][:0], p.cached(), c.key)
	next := newMiniPage(p.filter(), cached, live, tail{unsaved, stored + len(unsaved)})
	next.filter().add(c.key)
	t.resized = added != 0
	t.replaceMiniPage(c.key, original{node: leaf.node, page: p}, next, added)
	return true
}

// replaceMiniPage gives the leaf of a key another mini-page, with so many more entries.
func (t *Tree) replaceMiniPage(key string, old original, next *page, added int64) {
	at, leaf := &t.root, old.node
	for *at != leaf {
		p := t.own(at)
		c := &p.children[p.childFor(key)]
		c.count += added
		at = &c.node
	}
	if leaf.owner == t.version {
		leaf.page.Store(next)
		t.grown += next.size() - old.page.size()
		return
	}
	*at = t.newNode(leaf.id, next)
	old.tailed = *at
	t.changes().replace(old)
	(*at).used.Store(true)
}
