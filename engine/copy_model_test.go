package engine

import (
	"strings"

	"github.com/kindredkv/kindred/engine/object"
)

// copy is join with a Copy, cell by cell, while both stores and others go on. Store i may even hand the object over
// meanwhile, which alone may end the copy.
func (m *model) copy(i, j int) {
	theirs, err := m.stores[j].Snapshot(modelKey)
	if err != nil {
		m.t.Fatal(err)
	}
	defer func() {
		if err := theirs.Close(); err != nil {
			m.t.Fatal(err)
		}
	}()
	if theirs.Object == nil {
		return
	}
	knows := cloneSet(m.stores[i].knows) // it is part of what the copy makes
	for dot := range m.stores[j].knows {
		knows[dot] = true
	}
	var c *Copy
	m.watch(i, func() { c, err = m.stores[i].Copy(modelKey, theirs.Object.Context) })
	if err != nil {
		m.t.Fatal(err)
	}
	defer c.Close()
	forgot := false
	for from, more := object.CellName(""), true; more; {
		var page []byte
		if page, from, more, err = theirs.Page(nil, from, 1); err == nil {
			err = c.Add(page)
		}
		if err != nil {
			m.t.Fatal(err)
		}
		switch x := m.rng.IntN(20); {
		case x < 6:
			m.write(i)
		case x < 8:
			m.write(j)
		case x < 10:
			m.deliver()
		case x < 11:
			had := len(m.stores[i].knows) > 0
			m.forget(i, j)
			forgot = forgot || (had && len(m.stores[i].knows) == 0)
		}
	}
	m.watch(i, func() { err = c.Finish() })
	if forgot && err != nil && strings.Contains(err.Error(), "removed or rolled back") {
		return
	}
	if err != nil {
		m.t.Fatal(err)
	}
	for dot := range knows {
		m.stores[i].knows[dot] = true
	}
}
