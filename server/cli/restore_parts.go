package cli

import (
	"cmp"
	"slices"

	"github.com/kindredkv/kindred/cluster/backup"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
)

// restJoiner passes on records with their whole encoding, which it collects from those of the form Rest.
type restJoiner struct {
	visit  func(backup.Record) error
	record backup.Record // incomplete so far
}

func (j *restJoiner) add(r backup.Record) error {
	missing := j.record.Size - len(j.record.Object)
	switch {
	case (r.Form == backup.Rest) != (missing > 0), missing > 0 && len(r.Object) > missing:
		return backup.ErrMalformed
	case missing > 0:
		j.record.Object = append(j.record.Object, r.Object...)
	case r.Form == backup.Range || len(r.Object) == r.Size:
		return j.visit(r)
	default:
		j.record = r
		j.record.Object = append(make([]byte, 0, min(r.Size, 8*maxArgument)), r.Object...)
	}
	if r = j.record; len(r.Object) < r.Size {
		return nil
	}
	j.record = backup.Record{}
	return j.visit(r)
}

// liveFilter drops deleted and expired keys. It also drops the leading parts of a key that have no live element: they
// would not create the key, and the later parts are only added to one that exists.
type liveFilter struct {
	visit func(backup.Record) error
	now   func() int64 // Unix milliseconds

	begun bool          // a part of the current key was passed on
	held  []object.Cell // of the dropped parts: those that belong to the whole key, such as its deadline
}

func (f *liveFilter) add(r backup.Record) error {
	first := r.Form == backup.Whole || r.Form == backup.First
	if first {
		f.begun, f.held = false, nil
	}
	switch {
	case f.begun:
		return f.visit(r)
	case r.Form == backup.Range:
		return nil
	}
	o, err := object.Decode(r.Object)
	if err != nil {
		return err
	}
	o.Cells = slices.Concat(f.held, o.Cells)
	slices.SortFunc(o.Cells, compareCells)
	if !kind.PartIsLive(o, f.now()) {
		f.held = cellsOfKey(o)
		return nil
	}
	if !first {
		r.Form, r.Object = formOf(false, r.Form == backup.More), object.Append(nil, o)
		r.Size = len(r.Object)
	}
	f.begun = true
	return f.visit(r)
}

// cellsOfKey returns copies of the cells that are neither elements nor attributes of fields.
func cellsOfKey(o *object.Object) (cells []object.Cell) {
	for i := range o.Cells {
		if c := &o.Cells[i]; c.Name.Kind() == object.None && c.Name.Owner() != object.Hash {
			cells = append(cells, c.Clone())
		}
	}
	return cells
}

func compareCells(a, b object.Cell) int { return cmp.Compare(a.Name, b.Name) }
