package btree

import "math"

// Redo gives a tree logged changes without reading their leaves. Each goes to the tail of a mini-page, which the first
// read of the leaf applies, and the next checkpoint appends to its row. Only the counts of inner pages change at once.
type Redo struct {
	tree   *Tree
	levels int // of inner pages

	// Consecutive changes of a leaf are collected, so that its tail is allocated once.
	open    *page
	pending []byte
}

// unreadLive is the size that a mini-page has for a leaf that it has not seen. Any other change then reads the leaf.
const unreadLive = math.MaxInt32 / 2

// anyKey is the filter of such a leaf.
var anyKey = filter{0xff}

// Redo reads the inner pages for one or more lookups in t. Redo.Flush must precede any other use of t.
func (t *Tree) Redo(all []Lookup) *Redo {
	r, key := &Redo{tree: t}, &all[0].Key
	for p := t.load(t.root); !p.leaf(); p = t.loadFor(p.children[p.childFor(*key)].node, key) {
		r.levels++
	}
	prefetchLevels(all, r.levels)
	return r
}

// Change sets an entry, or deletes it if added is -1. added is the exact effect on the number of entries. Change does
// nothing and reports false if the leaf is in memory, its tail is full, or it would get too many or too few entries.
func (r *Redo) Change(key string, value []byte, added int64) bool {
	t, c := r.tree, change{tailSet, key, value}
	if added < 0 {
		c.op = tailDelete
	}
	path, leaf := make([]level, 0, usualDepth), &child{}
	for at := &t.root; len(path) < r.levels; at = &leaf.node {
		p := t.own(at)
		if p.leaf() { // it could not be read
			return false
		}
		i := p.childFor(key)
		path, leaf = append(path, level{p, i}), &p.children[i]
	}
	// A single entry can have any size.
	if count := leaf.count + added; !t.exclusive || min(leaf.count, count) <= 1 || count > maxEntries {
		return false
	}
	mini := leaf.page.Load()
	switch {
	case mini == nil && c.size() <= maxTail:
		mini = t.addUnread(leaf.node)
	case mini == nil, !mini.mini(), mini.live != unreadLive, leaf.owner != t.version:
		return false
	case mini.tail.length+c.size() > maxTail:
		return false
	}
	if mini != r.open {
		r.Flush()
	}
	r.open, r.pending = mini, c.appendTo(r.pending)
	mini.tail.length += c.size()
	addCount(path, added)
	t.writes++
	return true
}

// Flush completes the changes so far.
func (r *Redo) Flush() {
	if p := r.open; p != nil {
		r.tree.grown -= p.size()
		p.tail.unsaved = append(p.tail.unsaved, r.pending...)
		r.tree.grown += p.size()
	}
	r.open, r.pending = nil, r.pending[:0]
}

// addUnread gives an evicted leaf an empty mini-page, which the version may change.
func (t *Tree) addUnread(n *node) *page {
	mini := newMiniPage(anyKey, nil, unreadLive, tail{})
	n.page.Store(mini)
	n.saved.Store(false)
	n.owner = t.version
	t.grown += mini.size()
	t.file.pool.Dirtied.Leaves.Add(miniOverhead)
	return mini
}
