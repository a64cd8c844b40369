package btree

import "slices"

// An uncommitted version has two pages for each leaf that it has changed: the original and the copy. Eviction reaches
// neither, so scattered changes would take a hundred times their size. The version therefore sheds those pages itself.

// shedLeaves is how many leaves with tails a version collects before it sheds them.
const shedLeaves = 256

// shed replaces the changed leaves that have a tail, and their originals, with mini-pages.
func (t *Tree) shed() {
	c := t.changes()
	if c.shed == nil {
		c.shed = map[*node]*node{}
	}
	for ; c.passed < len(c.replaced); c.passed++ {
		if o := &c.replaced[c.passed]; o.tailed != nil && !o.page.mini() {
			c.shed[o.tailed], o.page = o.node, o.page.asMini()
		}
	}
	for _, n := range c.tailed {
		if p := n.page.Load(); p.tail != nil && !p.mini() {
			mini := p.asMini()
			n.page.Store(mini)
			t.grown += mini.size() - p.size()
		}
	}
	c.tailed = nil
}

func (p *page) asMini() *page {
	return newMiniPage(filterOf(new(filterBuffer), p), nil, p.live, p.tail.value())
}

// loadEvicted is File.load, except that a leaf that was shed is rebuilt from its original. Another version may have
// overwritten the row since this one was forked.
func (t *Tree) loadEvicted(n *node, mini *page, only *string) *page {
	if t.nodes == nil || t.nodes.shed[n] == nil {
		return t.file.load(n, mini, only)
	}
	p, err := decodePage(append(appendPage(nil, t.load(t.nodes.shed[n])), mini.tail.unsaved...))
	if err != nil {
		return t.file.unreadable(n.id, err)
	}
	p.tail = &tail{slices.Clip(mini.tail.unsaved), mini.tail.length}
	return p
}
