package dedup

import (
	"math/bits"
	"slices"
)

// generations is a map whose entries are remembered for between one and two lives, at no cost for each.
//
// Commands come about in the order of their numbers, so neighbours share a page. The few pages in use stay in the processor's cache, however many there are.
type generations[V any] struct {
	life  int64 // milliseconds
	begun int64
	maps  [2]map[name]*page[V] // the present one and the one before, by name.page
}

// pageNumbers is how many numbers a page is for.
const pageNumbers = 64

// page has the entries of some numbers that follow each other. A store of a large cluster sees few of them.
type page[V any] struct {
	taken   uint64 // a bit for each number
	entries []V    // in the order of their numbers
}

// page is what the names of one page have in common.
func (n name) page() name { return name{n.origin, n.number / pageNumbers} }

func (n name) bit() uint64 { return 1 << (n.number % pageNumbers) }

// place is where the entry of a name is, or belongs.
func (p *page[V]) place(n name) (at int, there bool) {
	if p == nil {
		return 0, false
	}
	return bits.OnesCount64(p.taken & (n.bit() - 1)), p.taken&n.bit() != 0
}

// turn begins another generation when the present one is a life old, or the clock was set back. It reports whether it did.
func (g *generations[V]) turn(now int64) bool {
	if age := now - g.begun; age >= 0 && age < g.life && g.maps[0] != nil {
		return false
	}
	g.begun = now
	g.maps[0], g.maps[1] = map[name]*page[V]{}, g.maps[0]
	return true
}

func (g *generations[V]) find(n name) (v V, ok bool) {
	v, generation := g.at(n)
	return v, generation >= 0
}

// at is an entry and its place in maps, -1 when there is none.
func (g *generations[V]) at(n name) (v V, generation int) {
	for i, m := range g.maps {
		p := m[n.page()]
		if at, there := p.place(n); there {
			return p.entries[at], i
		}
	}
	return v, -1
}

func (g *generations[V]) put(n name, v V) {
	p := g.maps[0][n.page()]
	if p == nil {
		p = &page[V]{}
		g.maps[0][n.page()] = p
	}
	if at, there := p.place(n); there {
		p.entries[at] = v
	} else {
		p.taken, p.entries = p.taken|n.bit(), slices.Insert(p.entries, at, v)
	}
}

func (g *generations[V]) remove(n name) {
	for _, m := range g.maps {
		p := m[n.page()]
		if at, there := p.place(n); there {
			p.taken, p.entries = p.taken&^n.bit(), slices.Delete(p.entries, at, at+1)
		}
	}
}
