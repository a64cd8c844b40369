package btree

// Cursor reads and writes a tree, and remembers where its latest read ended. A command nearly always changes the entry
// that it has just read, which then takes no second search. Nothing else may change the tree meanwhile.
type Cursor struct {
	*Tree
	last position
}

// position is the way to a key: the index that was taken in each page from the root on. Its methods accept nil.
type position struct {
	key          string
	at           [usualDepth]uint16
	depth        int
	known, found bool
	cold         bool // it has needed the disk

	missed *node // the latest that was read from disk
	whole  *page // its page, once it was needed again
}

// read reads a page from disk. Keys that are looked up in order need the same leaf dozens of times, and the cache may
// take only one key of it, or nothing. So the second miss in a row reads the whole leaf, and keeps it.
func (p *position) read(t *Tree, n *node, key string) *page {
	if p.missed != n {
		p.missed, p.whole, p.cold = n, nil, true
		return t.loadFor(n, &key)
	}
	if p.whole == nil {
		p.whole = t.load(n)
	}
	return p.whole
}

func (p *position) add(i int) {
	if p != nil {
		p.at[min(p.depth, usualDepth-1)] = uint16(i)
		p.depth++
	}
}

func (p *position) end(key string, i int, found bool) {
	if p != nil {
		p.add(i)
		p.key, p.found, p.known = key, found, p.depth <= usualDepth
	}
}

// restart forgets the latest read, and returns the position for the next.
func (c *Cursor) restart() *position {
	c.last.depth, c.last.known, c.last.cold = 0, false, false
	return &c.last
}

// take returns the position of a key that is about to be written, or nil if it is unknown.
func (c *Cursor) take(key string) *position {
	known := c.last.known && c.last.key == key
	c.last.missed, c.last.whole = nil, nil
	if p := c.restart(); known {
		return p
	}
	return nil
}

// Get is Tree.Get. The key must not change before the cursor's next use.
func (c *Cursor) Get(key string) (value []byte, ok bool) { return c.get(key, c.restart()) }

// Missed reports whether the latest operation was a read that needed the disk.
func (c *Cursor) Missed() bool { return c.last.cold }

// At is Tree.At.
func (c *Cursor) At(rank int64) (key string, value []byte, ok bool) { return c.at(rank, c.restart()) }

// Set is Tree.Set.
func (c *Cursor) Set(key string, value []byte) { c.set(key, value, c.take(key)) }

// Delete is Tree.Delete.
func (c *Cursor) Delete(key string) { c.delete(key, c.take(key)) }
