package object

import (
	"slices"
	"strings"

	"github.com/kindredkv/kindred/engine/causal"
)

// Edit is the change that one command makes to one object: one dot, whatever number of cells it touches, but for what
// comes after Later. Its methods see the effect of those before them. It is used by one goroutine.
//
// It holds the touched cells alone, so that a change costs what it touches, whether the others are in the object or in
// rows of their own.
type Edit struct {
	base    *Object
	arena   *Arena // of all that the edit makes
	dot     causal.Dot
	cleared bool // nothing is left of the base but what changed says
	// the touched cells as they are now, in the order of the first touch; one without versions is gone
	changed []Cell
	places  map[CellName]int // where each is in changed, once there are many
	context causal.Context   // what the command has seen besides the base, by a context token
	touches int              // how often something was changed
	patch   *Patch           // how the value of a string came about, where that can be told in parts
	// attributes has the bit 1<<kind for each type that a touched cell belongs to without making the key exist.
	attributes uint8

	redundant, unwatched int  // how many of touches were marked so: see Revision
	signalled            bool // see Signal
	counted              bool // Count was called
	count                int  // the sum of its arguments

	folded *Object // what Object shows, but for the touches since; nil where nothing was folded: see Fold
	since  []int   // places in changed of what was touched after the last Fold

	// Room for the commonest change, so that it takes no allocation. Results are copied out of it.
	changeRoom  [2]Cell
	versionRoom [1]causal.Version
	inRoom      bool // versionRoom is taken
}

// manyChanges is the number of touched cells from which on they are found by a map.
const manyChanges = 8

// NewEdit begins a change of base, nil for a key without an object, under the dot minted for it.
func NewEdit(base *Object, dot causal.Dot) *Edit {
	e := &Edit{}
	e.Reset(base, dot)
	return e
}

// nothing is the base of a key without an object.
var nothing Object

// Reset makes e a new change, as NewEdit does. What earlier results hold stays as it is.
func (e *Edit) Reset(base *Object, dot causal.Dot) {
	if base == nil {
		base = &nothing
	}
	*e = Edit{base: base, dot: dot}
	e.changed = e.changeRoom[:0]
}

// In has all that the edit makes live in an arena, until Reset.
func (e *Edit) In(a *Arena) { e.arena = a }

// Buffer returns an empty slice with capacity n, for a name or payload. It is valid as long as the edit's results.
func (e *Edit) Buffer(n int) []byte { return e.arena.Bytes(n) }

// Dot is the name of this change.
func (e *Edit) Dot() causal.Dot { return e.dot }

// BaseContext is what the replica had seen of the key before this change.
func (e *Edit) BaseContext() causal.Context { return e.base.Context }

// BaseCount is the number of cells of a type that the edit started from, 0 after Clear.
func (e *Edit) BaseCount(kind Kind) int64 {
	if e.cleared {
		return 0
	}
	return e.base.Count(kind)
}

// MayHave reports false if the key has no cell of a type. It may report true after the edit has removed the last.
func (e *Edit) MayHave(kind Kind) bool {
	return e.BaseCount(kind) > 0 || slices.ContainsFunc(e.changed, func(c Cell) bool { return c.Name.Kind() == kind })
}

// Later gives what follows a dot of the same actor at a later time, minted for it. What was put before stays as it is,
// and can be a sibling of what follows.
func (e *Edit) Later(t causal.Time) { e.dot.Time = t }

// Cell is the cell of that name as the edit has left it so far, nil when it has no live version. It is valid until the
// next change.
func (e *Edit) Cell(name CellName) *Cell {
	if i, ok := e.find(name); ok {
		if len(e.changed[i].Versions) == 0 {
			return nil
		}
		return &e.changed[i]
	}
	if e.cleared {
		return nil
	}
	return e.base.Cell(name)
}

// Touched reports whether the edit has changed the cell of that name, by a removal too.
func (e *Edit) Touched(name CellName) bool {
	_, ok := e.find(name)
	return ok
}

// HasAttributes reports whether there may be cells that belong to a type and do not make the key exist.
func (e *Edit) HasAttributes(kind Kind) bool {
	if !e.cleared && e.base.HasAttributes(kind) {
		return true
	}
	return e.attributes&(1<<kind) != 0
}

// Touches rises with every change that is made through the edit. So a caller that notes it knows whether there were any
// since.
func (e *Edit) Touches() int { return e.touches }

// Changed reports whether the edit has changed anything.
func (e *Edit) Changed() bool { return e.cleared || len(e.changed) > 0 }

// find returns the place in changed of a cell that the edit has touched.
func (e *Edit) find(name CellName) (int, bool) {
	if e.places != nil {
		i, ok := e.places[name]
		return i, ok
	}
	for i := range e.changed {
		if e.changed[i].Name == name {
			return i, true
		}
	}
	return 0, false
}

// Object returns the cells as the edit has left them so far, for reading within the command. The context is the base's.
func (e *Edit) Object() *Object {
	switch {
	case len(e.changed) == 0 && !e.cleared:
		return e.base
	case e.folded != nil && len(e.since) == 0:
		return e.folded
	case e.folded != nil:
		return e.folded.With(e.touchedSince())
	}
	o := e.arena.newObject()
	o.Context = e.base.Context
	o.Cells, o.Outline = e.cells()
	return o
}

// Put gives the cell one version that supersedes all that the base holds. The payload is kept, so the caller must not
// change it afterwards.
func (e *Edit) Put(name CellName, payload []byte) {
	version := causal.Version{Dot: e.dot, Payload: payload}
	if e.inRoom {
		e.set(name, append(e.arena.Versions(1), version))
		return
	}
	e.inRoom = true
	e.versionRoom[0] = version
	e.set(name, e.versionRoom[:1:1])
}

// PutSeen adds a version that supersedes only those that seen covers. The others stay beside it as siblings.
func (e *Edit) PutSeen(name CellName, payload []byte, seen causal.Context) {
	e.PutBeside(name, payload, func(v *causal.Version) bool { return !seen.Covers(v.Dot) })
}

// PutBeside adds a version that supersedes those of the cell that stay says false of. A version that this edit has put
// before goes in any case.
func (e *Edit) PutBeside(name CellName, payload []byte, stay func(*causal.Version) bool) {
	var versions []causal.Version
	if c := e.Cell(name); c != nil {
		for i := range c.Versions {
			if v := &c.Versions[i]; v.Dot != e.dot && stay(v) {
				versions = append(versions, *v)
			}
		}
	}
	versions = append(versions, causal.Version{Dot: e.dot, Payload: payload})
	slices.SortFunc(versions, func(a, b causal.Version) int { return a.Dot.Compare(b.Dot) })
	e.set(name, versions)
}

// RemoveSeen removes the versions of every cell that seen covers, and lets the object's context cover seen: writes
// that the client has seen and this replica has not are superseded too when they arrive. seen must be a context that a
// replica of this key had, and the edit must leave nothing that depends on what only seen covers.
//
// A replica may hold cells that seen covers and the base knows nothing of. They go too, so that equal contexts stay
// equal objects: the delta then tells of every cell.
func (e *Edit) RemoveSeen(seen causal.Context) {
	e.touches++
	e.context = e.context.Merge(seen)
	if seen.CoversAll(e.base.Context) && len(e.changed) == 0 {
		e.cleared = true
		return
	}
	tellsAll := !e.base.Context.CoversAll(seen)
	for c := range e.Object().From("") {
		left := c.Clone()
		left.Versions = slices.DeleteFunc(left.Versions, func(v causal.Version) bool {
			return v.Dot != e.dot && seen.Covers(v.Dot)
		})
		if tellsAll || len(left.Versions) < len(c.Versions) {
			e.set(left.Name, left.Versions)
		}
	}
	e.cleared = e.cleared || tellsAll
}

// RemoveVersions removes those versions of the cell that goes says true of.
func (e *Edit) RemoveVersions(name CellName, goes func(*causal.Version) bool) {
	if c := e.Cell(name); c != nil {
		e.set(name, slices.DeleteFunc(slices.Clone(c.Versions), func(v causal.Version) bool { return goes(&v) }))
	}
}

// Remove removes all versions of the cell.
func (e *Edit) Remove(name CellName) { e.set(name, nil) }

// Expect makes room for changes of so many more cells, where they are most of all.
func (e *Edit) Expect(cells int) {
	if cells <= manyChanges || cells < len(e.changed) {
		return
	}
	e.changed = slices.Grow(e.changed, cells)
	places := make(map[CellName]int, len(e.changed)+cells)
	for i := range e.changed {
		places[e.changed[i].Name] = i
	}
	e.places = places
}

// Clear removes every cell.
func (e *Edit) Clear() {
	e.touches++
	e.cleared, e.changed, e.places, e.attributes, e.patch = true, e.changed[:0], nil, 0, nil
	e.folded, e.since = nil, nil
}

// Keep puts back the versions that the base holds of a cell, after a Clear that was meant for the others.
func (e *Edit) Keep(name CellName) {
	if c := e.base.Cell(name); c != nil {
		e.set(name, c.Versions)
	}
}

// KeepNewest leaves at most n versions of each touched cell among those that bounded says true of, the newest, and
// returns how many went. They are removed as by any change: a bound on what is joined would make replicas differ, for a
// context then covers versions that others hold.
func (e *Edit) KeepNewest(n int, bounded func(CellName, *causal.Version) bool) (dropped int) {
	for i := range e.changed {
		c := &e.changed[i]
		surplus := -n
		if len(c.Versions) <= n {
			continue
		}
		for j := range c.Versions {
			if bounded(c.Name, &c.Versions[j]) {
				surplus++
			}
		}
		if surplus <= 0 {
			continue
		}
		dropped += surplus
		e.folded = nil
		c.Versions = slices.DeleteFunc(slices.Clone(c.Versions), func(v causal.Version) bool {
			goes := surplus > 0 && bounded(c.Name, &v)
			if goes {
				surplus--
			}
			return goes
		})
	}
	return dropped
}

func (e *Edit) set(name CellName, versions []causal.Version) {
	e.touches++
	if e.patch != nil && name == ValueCell {
		e.patch = nil
	}
	i, ok := e.find(name)
	if !ok {
		i = len(e.changed)
	}
	if e.folded != nil {
		e.since = append(e.since, i)
	}
	if ok {
		e.changed[i].Versions = versions
		return
	}
	if i == cap(e.changed) && i < manyChanges {
		e.changed = append(e.arena.Cells(manyChanges), e.changed...)
	}
	e.changed = append(e.changed, Cell{Name: name, Versions: versions})
	if name.Kind() == None {
		e.attributes |= 1 << name.Owner()
	}
	switch {
	case e.places != nil:
		e.places[name] = len(e.changed) - 1
	case len(e.changed) > manyChanges:
		e.places = make(map[CellName]int, 4*manyChanges)
		for i := range e.changed {
			e.places[e.changed[i].Name] = i
		}
	}
}

// sorted is a copy of the touched cells in the order of their names, which shares nothing with the edit.
func (e *Edit) sorted() []Cell {
	return e.arranged(append(e.arena.Cells(len(e.changed)), e.changed...))
}

// arranged puts copies of touched cells in order, and has them share nothing with the edit.
func (e *Edit) arranged(out []Cell) []Cell {
	slices.SortFunc(out, func(a, b Cell) int { return strings.Compare(string(a.Name), string(b.Name)) })
	for i := range out {
		if v := out[i].Versions; e.inRoom && len(v) == 1 && &v[0] == &e.versionRoom[0] {
			out[i].Versions = append(e.arena.Versions(1), v[0])
			break
		}
	}
	return out
}

// cells are the cells after the edit.
func (e *Edit) cells() ([]Cell, *Outline) {
	changed := e.sorted()
	switch {
	case e.cleared:
		return live(changed), nil
	case e.base.Outline == nil:
		return live(appendMerged(e.arena.Cells(len(e.base.Cells)+len(changed)), e.base.Cells, changed)), nil
	case !slices.ContainsFunc(changed, func(c Cell) bool { return !c.Name.InTree() }):
		return e.base.Cells, e.base.Outline.with(changed)
	default:
		inline, inTree := Part(changed)
		return overlay(e.base.Cells, inline), e.base.Outline.with(inTree)
	}
}

// Finish returns the object after the change, and the delta that brings other replicas there.
func (e *Edit) Finish() (*Object, *Delta) {
	o := e.Result()
	return o, e.Delta(o)
}

// Result returns the object after the change. It shares nothing with the edit, which may be reset, but may share parts
// with the base.
func (e *Edit) Result() *Object { return e.ResultIn(&Room{}) }

// ResultIn is Result in a room, which the object occupies for as long as anybody looks at it.
func (e *Edit) ResultIn(room *Room) *Object {
	base := e.base.Context.Merge(e.context)
	if e.isSingle() {
		room.versions[0] = e.changed[0].Versions[0]
		room.cells[0] = Cell{Name: e.changed[0].Name, Versions: room.versions[:]}
		room.object = Object{
			Context: base.AppendWith(room.context[:0], e.dot), Cells: room.cells[:], Birth: e.dot.Birth,
		}
		return &room.object
	}
	o := &room.object
	*o = Object{Context: base.AppendWith(room.context[:0], e.dot), Birth: e.dot.Birth}
	o.Cells, o.Outline = e.cells()
	return o
}

// isSingle reports whether the result is one cell of one version, which the edit has touched.
func (e *Edit) isSingle() bool {
	if len(e.changed) != 1 || len(e.changed[0].Versions) != 1 {
		return false
	}
	own := e.base.Cells
	return e.cleared || e.base.Outline == nil && (len(own) == 0 || len(own) == 1 && own[0].Name == e.changed[0].Name)
}

// OutlineRoom is the memory of an object whose cells are in rows, of which one has changed.
type OutlineRoom struct {
	object   Object
	kept     Outline
	context  [2]causal.Entry
	changed  [1]Cell
	versions [1]causal.Version
}

// InTree reports whether the cells of the result that can be in rows are there.
func (e *Edit) InTree() bool { return !e.cleared && e.base.Outline != nil }

// ResultInTree is Result in a room, for an edit that is InTree. What does not fit is allocated.
func (e *Edit) ResultInTree(room *OutlineRoom) *Object {
	base := e.base.Context.Merge(e.context)
	room.object = Object{
		Context: base.AppendWith(room.context[:0], e.dot), Cells: e.base.Cells, Outline: &room.kept, Birth: e.dot.Birth,
	}
	if len(e.changed) != 1 || !e.changed[0].Name.InTree() || len(e.base.Outline.Changed) > 0 {
		room.object.Cells, room.object.Outline = e.cells()
		return &room.object
	}
	room.kept, room.changed[0] = *e.base.Outline, e.changed[0]
	if len(e.changed[0].Versions) == 1 {
		room.versions[0] = e.changed[0].Versions[0]
		room.changed[0].Versions = room.versions[:]
	}
	room.kept.Changed = room.changed[:]
	return &room.object
}

// Delta returns the change alone. o is the result of the edit.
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
	size := dotSize*(len(d.Base)+1) + len(touched[0].Name) + deltaRest
	for i := range touched[0].Versions {
		size += minVersion + len(touched[0].Versions[i].Payload)
	}
	return AppendDelta(slices.Grow(b, size), &d)
}

// deltaRest is what the encoding of a delta of one cell takes besides the parts that are counted, in most cases.
const deltaRest = 16

// delta is the change alone, with the touched cells sorted.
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
