package object

import (
	"slices"
	"strings"

	"github.com/kindredkv/kindred/engine/causal"
)

// Cell is the smallest thing that has versions: the value of a string, one field of a hash, one member of a set. Its
// versions are in the order of causal.Dot.Compare, newest last; more than one are siblings.
type Cell struct {
	Name     CellName
	Versions []causal.Version
}

// Newest is the version with the greatest dot, which is shown. It panics on a cell without versions.
func (c *Cell) Newest() *causal.Version { return &c.Versions[len(c.Versions)-1] }

// has reports whether a version of that dot is alive.
func (c *Cell) has(dot causal.Dot) bool {
	return slices.ContainsFunc(c.Versions, func(v causal.Version) bool { return v.Dot == dot })
}

// Object is all that a replica knows of one key. It is immutable: Edit, Apply and Join return new objects, which share
// what did not change.
type Object struct {
	// Context covers every write of the key that this replica has applied.
	Context causal.Context
	// Cells are the cells with live versions, in the order of their names, those in Outline aside. An object without
	// cells of any type is a tombstone: it remembers what was removed.
	Cells []Cell
	// Outline is nil when all cells are in Cells. Else those of CellName.InTree are not.
	Outline *Outline
	// Birth is the birth under which this store writes the key, 0 when its next own write must start a new one. It is
	// knowledge of this store about itself: it is kept in the row and never sent to another node.
	Birth causal.Time
	// Cut is the length of a long string that was left out, in an object that is read only for its context and size.
	Cut int
}

// Tombstone reports whether the key does not exist: no cell of any type is alive. Cells of kind None may be, such as a
// deadline that was set while another node removed the key.
func (o *Object) Tombstone() bool {
	if len(o.Cells) > 0 && o.Cells[len(o.Cells)-1].Name.Kind() != None {
		return false
	}
	return o.Outline == nil || o.Outline.empty()
}

// OrNone is the object, nil for the empty one, which stands for a key that was forgotten.
func (o *Object) OrNone() *Object {
	if o != nil && len(o.Context) == 0 {
		return nil
	}
	return o
}

// Cell returns the cell of that name, nil when it has no live version.
func (o *Object) Cell(name CellName) *Cell {
	if o.Outline != nil && name.InTree() {
		return o.Outline.cell(name)
	}
	i, ok := o.find(name)
	if !ok {
		return nil
	}
	return &o.Cells[i]
}

func (o *Object) find(name CellName) (int, bool) { return findCell(o.Cells, name) }

// findCell is a binary search. That of package slices has the name escape to the heap, and copies a cell for each
// comparison.
func findCell(cells []Cell, name CellName) (int, bool) {
	low, high := 0, len(cells)
	for low < high {
		middle := (low + high) / 2
		switch order := strings.Compare(string(cells[middle].Name), string(name)); {
		case order == 0:
			return middle, true
		case order < 0:
			low = middle + 1
		default:
			high = middle
		}
	}
	return low, false
}

// Prefixed returns the cells in the object itself whose names begin with prefix, in order.
func (o *Object) Prefixed(prefix CellName) []Cell {
	from, _ := o.find(prefix)
	to := from
	for to < len(o.Cells) && strings.HasPrefix(string(o.Cells[to].Name), string(prefix)) {
		to++
	}
	return o.Cells[from:to]
}

// Kind is the type that the object shows: that of the newest live version, the expiry aside. Cells of other kinds,
// written concurrently, stay until a write that has seen them removes them.
func (o *Object) Kind() Kind {
	kind := None
	var newest causal.Dot
	take := func(k Kind, dot causal.Dot) {
		if kind == None || newest.Compare(dot) < 0 {
			kind, newest = k, dot
		}
	}
	for i := range o.Cells {
		if c := &o.Cells[i]; c.Name.Kind() != None {
			take(c.Name.Kind(), c.Newest().Dot)
		}
	}
	if o.Outline != nil {
		o.Outline.newest(take)
	}
	return kind
}

// Size estimates the bytes of memory that the object takes, or of a store in memory what its rows do.
func (o *Object) Size() int {
	size := objectOverhead + len(o.Context)*contextEntrySize + o.Cut
	for i := range o.Cells {
		size += o.Cells[i].Size()
	}
	if o.Outline != nil {
		size += int(o.Outline.Bytes)
	}
	return size
}

// Size is the part of the cell in the size of its object.
func (c *Cell) Size() int {
	size := cellOverhead + len(c.Name)
	for i := range c.Versions {
		size += versionOverhead + c.Versions[i].Len()
	}
	return size
}

// What the Go heap holds for each part, size classes included.
const (
	objectOverhead   = 64
	contextEntrySize = 24
	cellOverhead     = 48
	versionOverhead  = 56
)

// LatestWrite is the Unix millisecond of the newest write that the object has seen, removals of a part of it included.
func (o *Object) LatestWrite() int64 { return o.Context.Newest().Milliseconds() }
