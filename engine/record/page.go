package record

import (
	"encoding/binary"
	"sort"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mem"
)

// page is the object.Page of a small collection: a slotted page in its record. A command decodes only the cells that it
// needs, and a change copies the others as bytes (page_write.go). A page is immutable.
//
// The local cells of a tree would repeat each member of a sorted set. A page has one byte for each instead, and derives
// its name when that is needed.
type page struct {
	actors actors
	data   []byte // the cells in name order: the length of the name as a uvarint, the name, the versions
	ends   []byte // of each cell in data; 2 bytes, little-endian
	index  []byte // the local cells in name order: twice the position of their cell, plus their number for it
	arena  *Arena

	outline  object.Outline
	countBuf [1]object.KindCount
	actorBuf [2]causal.Actor
}

func newPage(arena *Arena) (p *page) {
	if arena == nil {
		p = &page{}
	} else {
		p = arena.pages.New()
	}
	p.arena, p.actors = arena, p.actorBuf[:0]
	k := &p.outline
	k.Tree, k.Page, k.Arena, k.Counts = p, p, arena.objects(), p.countBuf[:0]
	return p
}

// len returns the number of cells, without the local ones.
func (p *page) len() int { return len(p.ends) / 2 }

// start returns where cell i begins in data, or for len where the last one ends.
func (p *page) start(i int) int {
	if i == 0 {
		return 0
	}
	return int(le.Uint16(p.ends[2*i-2:]))
}

// entry returns the name and the encoded versions of cell i.
func (p *page) entry(i int) (name object.CellName, value []byte) {
	b := p.data[p.start(i):p.start(i+1)]
	size, at := uint64(b[0]), 1
	if size >= 0x80 {
		size, at = binary.Uvarint(b)
	}
	return object.CellName(mem.AsString(b[at : at+int(size)])), b[at+int(size) : len(b) : len(b)]
}

// search returns the position of the first cell that is not below a name, and whether it has that name.
func (p *page) search(name object.CellName) (i int, found bool) {
	for end := p.len(); i < end; {
		middle := (i + end) / 2
		switch at, _ := p.entry(middle); {
		case at < name:
			i = middle + 1
		case at == name:
			return middle, true
		default:
			end = middle
		}
	}
	return i, false
}

// searchIndex returns the number of local cells below a name.
func (p *page) searchIndex(name object.CellName) int {
	var buf [64]byte
	return sort.Search(len(p.index), func(i int) bool {
		return mem.AsString(p.appendLocalName(buf[:0], p.index[i])) >= string(name)
	})
}

// appendLocalName appends the name of the local cell that a byte of the index stands for.
func (p *page) appendLocalName(b []byte, ref byte) []byte {
	var versions [1]causal.Version
	name, value := p.entry(int(ref / 2))
	return kind.AppendIndexName(b, &object.Cell{Name: name, Versions: p.actors.decode(versions[:0], value)}, int(ref%2))
}

// read overwrites a cell with the one that has a rank, and returns it.
func (p *page) read(c *object.Cell, rank int) *object.Cell {
	if rank < p.len() {
		name, value := p.entry(rank)
		c.Name, c.Versions = name, p.actors.decode(c.Versions[:0], value)
		return c
	}
	var buf [64]byte
	name := p.appendLocalName(buf[:0], p.index[rank-p.len()])
	c.Name, c.Versions = object.CellName(mem.AsString(append(p.outline.Arena.Bytes(len(name)), name...))), nil
	return c
}

// bounds returns the ranks of the local cells if a name is local, and otherwise of the others.
func (p *page) bounds(name object.CellName) (first, end int) {
	if name.Local() {
		return p.len(), p.len() + len(p.index)
	}
	return 0, p.len()
}

// Versions implements object.Tree.
func (p *page) Versions(name object.CellName) []causal.Version {
	i, found := p.search(name)
	if !found {
		return nil
	}
	_, value := p.entry(i)
	return p.actors.decode(p.outline.Arena.Versions(versionsIn(value)), value)
}

// Each implements object.Tree.
func (p *page) Each(from object.CellName, visit func(*object.Cell) bool) {
	_, end := p.bounds(from)
	for c, i := newCell(p.outline.Arena), int(p.Rank(from)); i < end && visit(p.read(c, i)); {
		i++
	}
}

// EachValue implements object.Tree.
func (p *page) EachValue(from object.CellName, n int64, visit func([]byte) bool) {
	first, _ := p.search(from)
	for i := range int(n) {
		if _, value := p.entry(first + i); !visit(p.actors.newestPayload(value)) {
			return
		}
	}
}

// Back implements object.Tree.
func (p *page) Back(before object.CellName, visit func(*object.Cell) bool) {
	first, _ := p.bounds(before)
	for c, i := newCell(p.outline.Arena), int(p.Rank(before))-1; i >= first && visit(p.read(c, i)); {
		i--
	}
}

// Rank implements object.Tree.
func (p *page) Rank(name object.CellName) int64 {
	if name.Local() {
		return int64(p.len() + p.searchIndex(name))
	}
	i, _ := p.search(name)
	return int64(i)
}

// At implements object.Tree.
func (p *page) At(rank int64) *object.Cell {
	if rank < 0 || rank >= int64(p.len()+len(p.index)) {
		return nil
	}
	return p.read(newCell(p.outline.Arena), int(rank))
}

// Cells implements object.Page.
func (p *page) Cells() []object.Cell {
	n := p.len()
	cells, versions := p.outline.Arena.Cells(n)[:n], p.outline.Arena.Versions(n)
	for i := range cells {
		cells[i].Versions = versions[i : i : i+1]
		p.read(&cells[i], i)
	}
	return cells
}
