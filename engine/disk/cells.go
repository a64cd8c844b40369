package disk

import (
	"bytes"
	"errors"
	"fmt"
	"unsafe"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/rank"
	"github.com/kindredkv/kindred/engine/row"
)

// Cell reads one cell, no versions when it is not there.
func (d *Disk) Cell(g row.Generation, name object.CellName) ([]causal.Version, error) {
	points := Points{Disk: d}
	versions, err := points.Cell(g, name)
	return versions, errors.Join(err, points.Close())
}

// Cell reads one cell, no versions when it is not there.
func (p *Points) Cell(g row.Generation, name object.CellName) ([]causal.Version, error) {
	var buf [96]byte
	iter, err := p.For(g.AppendCell(buf[:0], name))
	if err != nil {
		return nil, fmt.Errorf("read cell: %w", err)
	}
	return iter.Cell(g, name)
}

// Cell reads one cell, no versions when it is not there. The iterator is a finder.
func (i *Iterator) Cell(g row.Generation, name object.CellName) ([]causal.Version, error) {
	var buf [96]byte
	if i.Find(g.AppendCell(buf[:0], name)) {
		return i.versions(name)
	}
	if err := i.Error(); err != nil {
		return nil, fmt.Errorf("read cell: %w", err)
	}
	return nil, nil
}

// versions decodes the row that the iterator stands at, for it to outlive the iterator's next step.
func (i *Iterator) versions(name object.CellName) ([]causal.Version, error) {
	value, err := i.Row()
	if err != nil {
		return nil, err
	}
	if name.Local() {
		return row.Derived, nil
	}
	return object.DecodeVersions(bytes.Clone(value))
}

// Walk is Iterator.Cells or Iterator.CellsBack.
type Walk func(*Iterator, row.Bounds, func(*object.Cell) bool) error

// Cells visits the cells from where a walk begins, in the order of their names. The iterator has the bounds.
func (i *Iterator) Cells(b row.Bounds, visit func(*object.Cell) bool) error {
	return i.walk(i.Seek(b.At), i.Next, visit)
}

// CellsBack is Cells in falling order.
func (i *Iterator) CellsBack(b row.Bounds, visit func(*object.Cell) bool) error {
	return i.walk(i.SeekBelow(b.At), i.Prev, visit)
}

func (i *Iterator) walk(ok bool, step func() bool, visit func(*object.Cell) bool) error {
	var cell object.Cell
	var room []causal.Version
	var names names
	for ; ok; ok = step() {
		cell = object.Cell{Name: names.add(i.Key()[row.CellPrefix:]), Versions: row.Derived}
		if !cell.Name.Local() {
			value, err := i.Row()
			if err != nil {
				return err
			}
			if room, err = object.DecodeVersionsIn(room, value); err != nil {
				return err
			}
			cell.Versions = room
		}
		if !visit(&cell) {
			return nil
		}
	}
	return i.Error()
}

// sift visits the cells that a sieve is for, each with how many the walk has passed before. A row ends with the payload
// of its newest version.
func (i *Iterator) sift(s object.Sieve, at []byte, visit func(int64, *object.Cell) bool) error {
	begin, step := i.Seek, i.Next
	if s.Back {
		begin, step = i.SeekBelow, i.Prev
	}
	for passed, ok := int64(0), begin(at); ok && passed < s.Most; passed, ok = passed+1, step() {
		value, err := i.Row()
		if err != nil {
			return err
		}
		if !bytes.HasSuffix(value, s.Payload) {
			continue
		}
		cell := object.Cell{Name: object.CellName(i.Key()[row.CellPrefix:])}
		if cell.Versions, err = object.DecodeVersions(value); err != nil {
			return err
		}
		if bytes.Equal(cell.Newest().Payload, s.Payload) && !visit(passed, &cell) {
			return nil
		}
	}
	return i.Error()
}

// Rows are the cells of an object as they are in the store at each look.
type Rows struct {
	Disk *Disk
	row.Generation
	Fail func(error) // takes the error of a row that cannot be read
}

// Versions reads a cell.
func (r Rows) Versions(name object.CellName) []causal.Version {
	versions, err := r.Disk.Cell(r.Generation, name)
	if err != nil {
		r.Fail(err)
	}
	return versions
}

// Each visits the cells as they are at one moment.
func (r Rows) Each(from object.CellName, visit func(*object.Cell) bool) {
	bounds := r.WalkAt(from)
	iter, err := r.Disk.Iter(bounds.First, bounds.End)
	if err == nil {
		err = errors.Join(iter.Cells(bounds, visit), iter.Close())
	}
	if err != nil {
		r.Fail(fmt.Errorf("read cells: %w", err))
	}
}

// Back visits the cells as they are at one moment, in falling order.
func (r Rows) Back(before object.CellName, visit func(*object.Cell) bool) {
	bounds := r.WalkAt(before)
	iter, err := r.Disk.Iter(bounds.First, bounds.End)
	if err == nil {
		err = errors.Join(iter.CellsBack(bounds, visit), iter.Close())
	}
	if err != nil {
		r.Fail(fmt.Errorf("read cells: %w", err))
	}
}

// Frozen are the cells of an object as of the moment of an iterator over all rows.
type Frozen struct {
	Of *Iterator
	row.Generation
	Fail func(error) // takes the error of a row that cannot be read
}

// Versions reads a cell.
func (r Frozen) Versions(name object.CellName) (versions []causal.Version) {
	r.Each(name, func(c *object.Cell) bool {
		if c.Name == name {
			versions = c.Clone().Versions
		}
		return false
	})
	return versions
}

// Each visits the cells.
func (r Frozen) Each(from object.CellName, visit func(*object.Cell) bool) {
	r.walk(r.WalkAt(from), (*Iterator).Cells, visit)
}

// Back visits the cells in falling order.
func (r Frozen) Back(before object.CellName, visit func(*object.Cell) bool) {
	r.walk(r.WalkAt(before), (*Iterator).CellsBack, visit)
}

// Sift visits the cells that a sieve is for, each with how many the walk has passed before.
func (r Frozen) Sift(s object.Sieve, at object.CellName, visit func(int64, *object.Cell) bool) {
	kind := byte(s.Kind)
	iter, err := r.Of.Iter(r.AppendCell(nil, object.CellName([]byte{kind})),
		r.AppendCell(nil, object.CellName([]byte{kind + 1})))
	if err == nil {
		err = errors.Join(iter.sift(s, r.AppendCell(nil, at), visit), iter.Close())
	}
	if err != nil {
		r.Fail(fmt.Errorf("read cells: %w", err))
	}
}

// Ranks counts the rows.
func (r Frozen) Ranks(k object.Kind) (*rank.Widths, object.Rows, func()) {
	return kind.Ranks(r, k), r, func() {}
}

func (r Frozen) walk(bounds row.Bounds, walk Walk, visit func(*object.Cell) bool) {
	iter, err := r.Of.Iter(bounds.First, bounds.End)
	if err == nil {
		err = errors.Join(walk(iter, bounds, visit), iter.Close())
	}
	if err != nil {
		r.Fail(fmt.Errorf("read cells: %w", err))
	}
}

// names are those that a walk has come to. Many have one piece of memory, since most are not kept.
type names struct {
	chunk []byte
}

const (
	firstNames = 64
	mostNames  = 4 << 10
)

func (n *names) add(name []byte) object.CellName {
	if cap(n.chunk)-len(n.chunk) < len(name) {
		n.chunk = make([]byte, 0, max(len(name), min(max(firstNames, 2*cap(n.chunk)), mostNames)))
	}
	at := len(n.chunk)
	n.chunk = append(n.chunk, name...)
	return object.CellName(unsafe.String(unsafe.SliceData(n.chunk[at:]), len(name)))
}
