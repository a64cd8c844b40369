package record

import (
	"encoding/binary"
	"math"
	"sort"
	"strings"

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
	return int(p.ends[2*i-1])<<8 | int(p.ends[2*i-2])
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
	head := mem.PrefixOf(string(name))
	for end := p.len(); i < end; {
		middle := int(uint(i+end) / 2)
		order := p.compareHead(middle, head)
		if order == 0 {
			at, _ := p.entry(middle)
			order = strings.Compare(string(at), string(name))
		}
		switch {
		case order < 0:
			i = middle + 1
		case order == 0:
			return middle, true
		default:
			end = middle
		}
	}
	return i, false
}

// compareHead compares the mem.PrefixOf the name of cell i with another. 0 also means that it cannot tell.
func (p *page) compareHead(i int, head uint64) int {
	at := p.start(i)
	if at+1+8 > len(p.data) {
		return 0
	}
	b := (*[1 + 8]byte)(p.data[at:])
	own := binary.BigEndian.Uint64(b[1:]) &^ (math.MaxUint64 >> (8 * uint(b[0])))
	if b[0] >= 0x80 || own == head {
		return 0
	}
	if own < head {
		return -1
	}
	return 1
}

// searchIndex returns the number of local cells below a name.
func (p *page) searchIndex(name object.CellName) int {
	return sort.Search(len(p.index), func(i int) bool { return !p.indexBelow(i, name) })
}

// indexBelow reports whether the i-th local cell is below a name.
func (p *page) indexBelow(i int, name object.CellName) bool {
	var buf [64]byte
	of, value := p.entry(int(p.index[i] / 2))
	return mem.AsString(p.appendLocalName(buf[:0], of, value, int(p.index[i]%2))) < string(name)
}

// appendLocalName appends the name of a local cell of an entry.
func (p *page) appendLocalName(b []byte, name object.CellName, value []byte, which int) []byte {
	if name.Kind() == object.ZSet && versionsIn(value) == 1 {
		return kind.AppendScoreIndexName(b, name, p.actors.newestPayload(value))
	}
	var versions [1]causal.Version
	return kind.AppendIndexName(b, &object.Cell{Name: name, Versions: p.actors.decode(versions[:0], value)}, which)
}

// read overwrites a cell with the one that has a rank, and returns it.
func (p *page) read(c *object.Cell, rank int) *object.Cell {
	if rank < p.len() {
		name, value := p.entry(rank)
		c.Name, c.Versions = name, p.actors.decode(c.Versions[:0], value)
		return c
	}
	ref := p.index[rank-p.len()]
	name, value := p.entry(int(ref / 2))
	room := p.outline.Arena.Bytes(len(name) + 8) // enough for a sorted set
	c.Name, c.Versions = object.CellName(mem.AsString(p.appendLocalName(room, name, value, int(ref%2)))), nil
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
	switch n := len(p.index); {
	case !name.Local():
		i, _ := p.search(name)
		return int64(i)
	case n == 0 || !p.indexBelow(0, name): // most scans start at an end
		return int64(p.len())
	case p.indexBelow(n-1, name):
		return int64(p.len() + n)
	}
	return int64(p.len() + p.searchIndex(name))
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
