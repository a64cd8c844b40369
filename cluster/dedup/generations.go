package dedup

import (
	"math/bits"
	"slices"
)

// generations is a map whose entries live for between one and two lifetimes. Entries expire a generation at a time, so
// expiry has no per-entry cost.
//
// Commands arrive roughly in the order of their numbers, so neighbours share a page. The few active pages stay in the
// CPU cache however large the map is.
type generations[V any] struct {
	lifetime int64 // milliseconds
	begun    int64
	maps     [2]map[commandID]*page[V] // the current and the previous generation, by commandID.page
	latest   *page[V]                  // the page created last, whose size predicts that of the next
}

// pageNumbers is the number of consecutive command numbers that a page covers.
const pageNumbers = 64

// page holds the entries of a range of command numbers. It is sparse: in a large cluster a store sees few of them.
type page[V any] struct {
	present uint64 // bitmap of the numbers present
	entries []V    // sorted by number
}

// page returns the key of the page that holds n.
func (n commandID) page() commandID { return commandID{n.origin, n.number / pageNumbers} }

func (n commandID) bit() uint64 { return 1 << (n.number % pageNumbers) }

// position returns the index at which the entry for n is, or would be inserted.
func (p *page[V]) position(n commandID) (at int, found bool) {
	if p == nil {
		return 0, false
	}
	return bits.OnesCount64(p.present & (n.bit() - 1)), p.present&n.bit() != 0
}

// rotate starts a new generation if the current one is a lifetime old, and reports whether it did. Times may arrive
// slightly out of order, and the clock may be set back.
func (g *generations[V]) rotate(now int64) bool {
	if now < g.begun-g.lifetime {
		g.begun = now
	}
	if now-g.begun < g.lifetime && g.maps[0] != nil {
		return false
	}
	g.begun = now
	g.maps[0], g.maps[1] = map[commandID]*page[V]{}, g.maps[0]
	return true
}

func (g *generations[V]) find(n commandID) (v V, ok bool) {
	v, generation := g.at(n)
	return v, generation >= 0
}

// at returns an entry and its index in maps, or -1 if there is no entry.
func (g *generations[V]) at(n commandID) (v V, generation int) {
	for i, m := range g.maps {
		p := m[n.page()]
		if at, found := p.position(n); found {
			return p.entries[at], i
		}
	}
	return v, -1
}

func (g *generations[V]) put(n commandID, v V) {
	p := g.maps[0][n.page()]
	if p == nil {
		p = &page[V]{}
		if g.latest != nil {
			p.entries = slices.Grow(p.entries, len(g.latest.entries))
		}
		g.maps[0][n.page()], g.latest = p, p
	}
	if at, found := p.position(n); found {
		p.entries[at] = v
	} else {
		p.present, p.entries = p.present|n.bit(), slices.Insert(p.entries, at, v)
	}
}

func (g *generations[V]) remove(n commandID) {
	for _, m := range g.maps {
		p := m[n.page()]
		if at, found := p.position(n); found {
			p.present, p.entries = p.present&^n.bit(), slices.Delete(p.entries, at, at+1)
		}
	}
}
