package btree

// An exported page has as its id the rank of its first entry and its depth, so the exporter keeps no state.
func exportedID(rank int64, depth uint8) PageID { return PageID(rank)<<8 | PageID(depth) }

// Export visits a page for Import, and with a leaf up to n-1 of its neighbors. It visits none for an unknown id.
func (t *Tree) Export(id PageID, n int, visit func(PageID, []byte)) {
	rank, depth := int64(id>>8), uint8(id)
	siblings, i, first := []child{{t.root, t.Len()}}, 0, int64(0)
	for range depth {
		siblings = t.load(siblings[i].node).children
		for i = 0; i < len(siblings) && first+siblings[i].count <= rank; i++ {
			first += siblings[i].count
		}
		if i == len(siblings) {
			return
		}
	}
	if !t.load(siblings[i].node).leaf() {
		n = 1
	}
	for ; i%n != 0; i-- {
		first -= siblings[i-1].count
	}
	for _, c := range siblings[i:min(i+n, len(siblings))] {
		from := t.load(c.node)
		p, below := page{data: from.data, slots: from.slots, wide: from.wide}, first
		for _, c := range from.children {
			p.children = append(p.children, child{storedNode(exportedID(below, depth+1)), c.count})
			below += c.count
		}
		visit(exportedID(first, depth), appendPage(nil, &p))
		first += c.count
	}
}

// Import returns a tree that reads exported pages on demand. It can be forked. fail is as in Pool.
func Import(read func(PageID) ([]byte, error), fail func(error)) *Tree {
	pool := &Pool{Fail: fail, Admit: func() bool { return true }}
	pool.Read = func(buf []byte, _ uint64, id PageID) ([]byte, error) {
		if id == rootID {
			buf = rootHeader{}.appendTo(buf)
		}
		b, err := read(id)
		return append(buf, b...), err
	}
	return pool.Open(0).Current()
}
