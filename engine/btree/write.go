package btree

import (
	"slices"

	"github.com/kindredkv/kindred/internal/mem"
)

// level is an inner page on the path from the root, and the index of the child that the path takes.
type level struct {
	*page
	at int
}

// usualDepth is the length of a path that needs no allocation.
const usualDepth = 6

// Expect announces about so many bytes of changes. A leaf that they start then gets its final size at once.
func (t *Tree) Expect(bytes int) { t.expected = bytes }

// Set adds an entry or replaces its value. Both are copied.
func (t *Tree) Set(key string, value []byte) { t.set(key, value, nil) }

// Resized reports whether the latest Set or Delete has changed the number of entries.
func (t *Tree) Resized() bool { return t.resized }

func (t *Tree) set(key string, value []byte, way *position) {
	t.writes, t.resized = t.writes+1, true
	if t.changesMiniPages && way == nil && t.changeMiniPage(change{tailSet, key, value}) {
		return
	}
	var buf [usualDepth]level
	size := entrySize(key, value)
	for ; ; way = nil {
		path, p, i, found := t.ownPath(buf[:0], key, way)
		if found {
			p.remove(i)
			addCount(path, -1)
			t.resized = false
		}
		if p.fits(size) {
			t.grown -= p.size()
			if len(p.slots) == 0 && t.expected >= 2*size {
				p.reserve(t.expected, size) // but no slots: the next entries may be much larger than this one
			}
			t.expected -= size + 1
			p.insert(i, key, value)
			p.trim(i)
			t.grown += p.size()
			addCount(path, 1)
			if p.tail != nil {
				t.extendTail(p, change{tailSet, key, value})
			}
			return
		}
		t.splitLeaf(path, p, i, key, size)
	}
}

// Delete removes an entry, if it exists.
func (t *Tree) Delete(key string) { t.delete(key, nil) }

func (t *Tree) delete(key string, way *position) {
	t.writes++
	if t.changesMiniPages && way == nil && t.changeMiniPage(change{op: tailDelete, key: key}) {
		return
	}
	var buf [usualDepth]level
	path, p, i, found := t.ownPath(buf[:0], key, way)
	t.resized = found
	if !found {
		return
	}
	t.grown -= p.size()
	p.remove(i)
	p.trim(i)
	t.grown += p.size()
	addCount(path, -1)
	if p.tail != nil {
		t.extendTail(p, change{op: tailDelete, key: key})
	}
	switch {
	case len(path) == 0:
	case len(p.slots) == 0:
		t.unlink(path)
	case underfull(len(p.slots), p.live):
		t.merge(path, p)
	}
}

func underfull(entries, live int) bool { return entries < maxEntries/4 && live < maxBytes/4 }

func addCount(path []level, n int64) {
	for _, l := range path {
		l.children[l.at].count += n
	}
}

// ownPath makes the pages from the root to a key's leaf writable, and returns where the key is or belongs. It searches
// unless the way is given.
func (t *Tree) ownPath(path []level, key string, way *position) (_ []level, leaf *page, i int, found bool) {
	if t.nodes != nil && len(t.nodes.tailed) >= shedLeaves {
		t.shed()
	}
	p := t.own(&t.root)
	for !p.leaf() {
		if way != nil {
			i = int(way.at[len(path)])
		} else {
			i = p.childFor(key)
		}
		path = append(path, level{p, i})
		p = t.own(&p.children[i].node)
	}
	if way != nil && len(p.slots) > 0 { // a page that could not be read again is empty
		return path, p, int(way.at[len(path)]), way.found
	}
	mem.PrefetchSlice(p.slots)
	i, found = p.search(key)
	return path, p, i, found
}

// own returns the page of a node for writing, replacing the node with a copy if another version may read it.
func (t *Tree) own(at **node) *page {
	n := *at
	p := t.load(n)
	if n.owner == t.version {
		if resident := n.page.Load(); resident != p { // only its mini-page was in memory, and the cache is full
			n.page.Store(p)
			t.grown += p.size() - resident.size()
			t.changes().addTailed(n)
		}
		return p
	}
	old, tail := original{node: n, page: p}, t.tailOfCopy(n, p)
	if t.exclusive && tail == nil && p.tail == nil && n.page.Load() == p {
		t.file.countDirtied(old)
		n.owner = t.version
		n.saved.Store(false)
		return p
	}
	out := p.clone()
	if out.tail = tail; t.successor {
		out.data = p.data
	}
	*at = t.newNode(n.id, out)
	if out.tail != nil {
		old.tailed = *at
		t.changes().addTailed(*at)
	}
	t.changes().replace(old)
	return out
}

func (t *Tree) newNode(id PageID, p *page) *node {
	n := &node{id: id, owner: t.version}
	n.page.Store(p)
	t.grown += p.size()
	return n
}

func (t *Tree) newID() PageID {
	if t.file == nil {
		return rootID
	}
	return PageID(t.file.lastID.Add(1))
}

// A leaf that continues a sequence starts with room for at most one in spareShare of the tree's entries.
const spareShare = 16

// splitLeaf splits a leaf that has no room for a key at index i. Usually it is halved. An entry that continues a
// sequence at either end starts an empty leaf instead, which leaves the pages of lists and streams full. So does a
// large entry, after a split at its position.
func (t *Tree) splitLeaf(path []level, p *page, i int, key string, size int) {
	t.dropTail(p)
	n := len(p.slots)
	sequential := (i == n && int(p.inserted) == n) || (i == 0 && p.inserted == 1)
	at := n / 2
	if sequential || n == 1 || size > maxBytes/2 {
		at = i
	}
	p.inserted = 0
	old, empty := *p, &page{}
	if sequential && p.live <= maxBytes {
		room := int(min(int64(n), t.Len()/spareShare))
		entries := empty.reserve(max(p.live*room/n, t.expected), p.live/n)
		empty.slots = make([]slot, 0, entries)
	}
	if (at == 0 || at == n) && cap(old.data)-len(old.data) > max(old.live/2, minTrimmed) { // reserved in vain
		old.slots = slices.Clone(old.slots)
		old.compact(0)
	}
	switch at {
	case 0:
		t.link(path, p, empty, &old, p.key(0)[:separatorLen(key, p.key(0))])
	case n:
		t.link(path, p, &old, empty, key[:separatorLen(p.key(n-1), key)])
	default:
		t.link(path, p, p.part(0, at), p.part(at, n), p.key(at)[:separatorLen(p.key(at-1), p.key(at))])
	}
}

// separatorLen returns the length of the shortest prefix of high that is above low.
func separatorLen(low, high string) int { return commonPrefix(low, high) + 1 }

// link replaces p, the page at the end of a path, with two pages.
func (t *Tree) link(path []level, p, left, right *page, separator string) {
	t.grown += left.size() - p.size()
	*p = *left
	if len(path) == 0 {
		t.root.id = t.newID()
		root := &page{children: []child{{node: t.root}}}
		t.root = t.newNode(rootID, root)
		path = []level{{root, 0}}
	}
	parent := path[len(path)-1]
	t.grown -= parent.size()
	parent.children[parent.at].count = p.count()
	parent.children = slices.Insert(parent.children, parent.at+1, child{t.newNode(t.newID(), right), right.count()})
	parent.insert(parent.at, separator, nil)
	t.grown += parent.size()

	if n := len(parent.slots); n >= 3 && !parent.fits(0) {
		left, right = parent.part(0, n/2), parent.part(n/2+1, n)
		left.children, right.children = slices.Clone(parent.children[:n/2+1]), slices.Clone(parent.children[n/2+1:])
		t.link(path[:len(path)-1], parent.page, left, right, parent.key(n/2))
	}
}

// merge moves the entries of a small leaf to the neighbor that takes over its range, if they fit there with ease.
func (t *Tree) merge(path []level, p *page) {
	parent := path[len(path)-1]
	if len(parent.children) == 1 {
		return
	}
	neighbor := &parent.children[1]
	if parent.at > 0 {
		neighbor = &parent.children[parent.at-1]
	}
	entries := int(neighbor.count) + len(p.slots)
	estimate := entries * p.live / len(p.slots) // spares each further deletion a read of a full neighbor
	if entries > maxEntries*3/4 || estimate > maxBytes*3/4 || t.load(neighbor.node).live+p.live > maxBytes*3/4 {
		return
	}
	to := t.own(&neighbor.node)
	t.dropTail(to)
	t.grown -= to.size()
	to.compact(p.live)
	start, _ := to.search(p.key(0))
	for i := range p.slots {
		key, value, _ := p.entry(i)
		to.insert(start+i, key, value)
	}
	t.grown += to.size()
	neighbor.count = to.count()
	t.unlink(path)
}

// unlink removes the page at the end of a path, and the ancestors that this makes needless. Its range goes to its left
// neighbor, or to the right one if it is the first child.
func (t *Tree) unlink(path []level) {
	parent := path[len(path)-1]
	gone := parent.children[parent.at].node
	t.dropTail(gone.page.Load())
	t.grown -= gone.page.Load().size()
	t.changes().free(gone.id)
	if len(parent.children) == 1 { // never the root
		t.unlink(path[:len(path)-1])
		return
	}
	t.grown -= parent.size()
	parent.children = slices.Delete(parent.children, parent.at, parent.at+1)
	parent.remove(max(parent.at-1, 0))
	parent.trim(parent.at)
	t.grown += parent.size()

	for root := path[0].page; len(root.children) == 1; {
		t.grown -= root.size()
		t.root = root.children[0].node
		root = t.own(&t.root)
		t.dropTail(root)
		t.changes().free(t.root.id)
		t.root.id = rootID
	}
}
