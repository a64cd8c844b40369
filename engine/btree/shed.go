package btree

import "slices"

// An uncommitted version has two pages for each leaf that it has changed: the original and the copy. Eviction reaches
// neither, so scattered changes would take a hundred times their size. The version therefore sheds those pages itself.

// shedLeaves is how many leaves with tails a version collects before it sheds them.
const shedLeaves = 256

// shedding is the state of a version that has shed leaves since its last commit.
type shedding struct {
	originals map[*node]*node // by copy
	passed    int             // how many of Tree.replaced
}

// shed replaces the changed leaves that have a tail, and their originals, with mini-pages.
func (t *Tree) shed() {
	if t.shedding == nil {
		t.shedding = &shedding{originals: map[*node]*node{}}
	}
	for s := t.shedding; s.passed < len(t.replaced); s.passed++ {
		if o := &t.replaced[s.passed]; o.tailed != nil && !o.page.mini() {
			s.originals[o.tailed], o.page = o.node, o.page.asMini()
		}
	}
	for _, n := range t.tailed {
		if p := n.page.Load(); p.tail != nil && !p.mini() {
			mini := p.asMini()
			n.page.Store(mini)
			t.grown += mini.size() - p.size()
		}
	}
	t.tailed = nil
}

func (p *page) asMini() *page {
	return newMiniPage(filterOf(new(filterBuffer), p), nil, p.live, p.tail.value())
}

// loadEvicted is File.load, except that a leaf that was shed is rebuilt from its original. Another version may have
// overwritten the row since this one was forked.
func (t *Tree) loadEvicted(n *node, mini *page, only *string) *page {
	if t.shedding == nil || t.shedding.originals[n] == nil {
		return t.file.load(n, mini, only)
	}
	p, err := decodePage(append(appendPage(nil, t.load(t.shedding.originals[n])), mini.tail.unsaved...))
	if err != nil {
		return t.file.unreadable(n.id, err)
	}
	p.tail = &tail{slices.Clip(mini.tail.unsaved), mini.tail.length}
	return p
}
