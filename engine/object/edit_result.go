package object

import (
	"slices"

	"github.com/kindredkv/kindred/engine/causal"
)

// The outcome of an edit: the object after it, and its delta.

// Finish returns the resulting object, and the delta for other replicas.
func (e *Edit) Finish() (*Object, *Delta) {
	o := e.Result()
	return o, e.Delta(o)
}

// Result returns the object after the change. It shares nothing with the edit, which may be reset, but may share parts
// with the base.
func (e *Edit) Result() *Object { return e.ResultIn(&Room{}) }

// ResultIn is Result into room, which must not be reused while the object is in use.
func (e *Edit) ResultIn(room *Room) *Object {
	o := &room.object
	e.beginResult(o, room.context[:0])
	if !e.isSingle() {
		o.Cells, o.Outline = e.cells()
		return o
	}
	room.versions[0] = e.changed[0].Versions[0]
	room.cells[0].Name, room.cells[0].Versions = e.changed[0].Name, room.versions[:]
	o.Cells, o.Outline = room.cells[:], nil
	return o
}

// beginResult sets all fields of a result but its cells and outline. room is an empty buffer.
func (e *Edit) beginResult(o *Object, room causal.Context) {
	o.Birth, o.Cut = e.dot.Birth, 0
	base := e.base.Context
	superseded := len(base) == 0 || len(base) == 1 && base[0].Actor == e.dot.Actor && base[0].Time < e.dot.Time
	if superseded && e.context == nil {
		o.Context = append(room, causal.Entry(e.dot))
		return
	}
	base = base.Merge(e.context)
	o.Context = base.AppendWith(e.arena.context(room, len(base)+1), e.dot)
}

// isSingle reports whether the result is one cell of one version, which the edit has touched.
func (e *Edit) isSingle() bool {
	if len(e.changed) != 1 || len(e.changed[0].Versions) != 1 {
		return false
	}
	own := e.base.Cells
	return e.cleared || e.base.Outline == nil && (len(own) == 0 || len(own) == 1 && own[0].Name == e.changed[0].Name)
}

// OutlineRoom is the memory for an object with a tree and one changed cell.
type OutlineRoom struct {
	object   Object
	kept     Outline
	context  [2]causal.Entry
	changed  [1]Cell
	versions [1]causal.Version
}

// InTree reports whether the result keeps the base's external tree.
func (e *Edit) InTree() bool { return !e.cleared && e.base.Outline.External() }

// OnlyElements returns the touched cells, and reports whether the edit does nothing but set and remove elements of one
// type, without siblings.
func (e *Edit) OnlyElements(kind Kind) (changed []Cell, ok bool) {
	for i := range e.changed {
		if c := &e.changed[i]; c.Name.Kind() != kind || len(c.Versions) > 1 {
			return nil, false
		}
	}
	return e.changed, e.context == nil && !e.cleared
}

// ResultInTree is Result in a room, for an edit that is InTree. What does not fit is allocated.
func (e *Edit) ResultInTree(room *OutlineRoom) *Object {
	e.beginResult(&room.object, room.context[:0])
	room.object.Cells, room.object.Outline = e.base.Cells, &room.kept
	if len(e.changed) != 1 || !e.changed[0].Name.InTree() || len(e.base.Outline.Changed) > 0 {
		room.object.Cells, room.object.Outline = e.cells()
		return &room.object
	}
	room.kept = *e.base.Outline
	room.changed[0] = e.changed[0]
	if len(e.changed[0].Versions) == 1 {
		room.versions[0] = e.changed[0].Versions[0]
		room.changed[0].Versions = room.versions[:]
	}
	room.kept.Changed = room.changed[:]
	return &room.object
}

// Delta returns the edit's delta. o is the result of the edit.
func (e *Edit) Delta(o *Object) *Delta {
	d := e.delta(e.sorted(), o)
	return &d
}

// AppendDelta appends the encoding of Delta.
func (e *Edit) AppendDelta(b []byte, o *Object) []byte {
	if len(e.changed) != 1 || e.patch != nil {
		return AppendDelta(b, e.Delta(o))
	}
	touched := [1]Cell{e.changed[0]}
	d := e.delta(touched[:], o)
	size := causal.DotSize*(len(d.Base)+1) + len(touched[0].Name) + deltaRest
	for i := range touched[0].Versions {
		size += minVersion + len(touched[0].Versions[i].Payload)
	}
	return AppendDelta(slices.Grow(b, size), &d)
}

// deltaRest is the usual encoding overhead of a one-cell delta, beyond the parts that are counted.
const deltaRest = 16

// delta builds the delta from the sorted touched cells.
func (e *Edit) delta(touched []Cell, o *Object) Delta {
	for i := range touched {
		t := &touched[i]
		if len(t.Versions) == 0 {
			continue
		}
		t.Versions = nil
		if c := o.Cell(t.Name); c != nil {
			t.Versions = c.Versions
		}
	}
	return Delta{
		Base: e.base.Context.Merge(e.context), Dot: e.dot, Cleared: e.cleared, Touched: touched, Patch: e.patch,
	}
}
