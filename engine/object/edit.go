package object

import (
	"runtime"
	"slices"
	"strings"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/internal/mem"
)

// Edit is one command's change to one object. All cells that it touches share one dot, unless Later is called. Its
// methods see the effects of earlier calls. It is not safe for concurrent use.
//
// It holds only the touched cells, so its cost is proportional to them, whether the others are inline or in a tree.
type Edit struct {
	base    *Object
	arena   *Arena // for all of the edit's allocations
	dot     causal.Dot
	cleared bool // all cells that are not in changed are removed
	// changed holds the touched cells, in order of first touch. A cell without versions is removed.
	changed   []Cell
	positions map[CellName]int // indexes into changed, once there are many
	context   causal.Context   // from a context token: writes seen in addition to the base
	touches   int              // the number of modifications
	patch     *Patch           // the partial writes to a string, if they describe its change
	// attributes has the bit 1<<kind for each type that a touched cell belongs to without making the key exist.
	attributes uint8

	redundant, unwatched int  // how many of touches were marked so: see Revision
	signalled            bool // see Signal
	counted              bool // Count was called
	count                int  // the sum of its arguments

	view   *Object // the result of Object until the next change, or nil
	folded *Object // the object as of the last Fold, or nil
	since  []int   // indexes into changed of the cells touched after the last Fold

	// Inline space that saves the most common change an allocation. Results are copied out of it.
	changeRoom  [2]Cell
	versionRoom [1]causal.Version
	inRoom      bool // versionRoom is taken
}

// manyChanges is the number of touched cells above which lookups use a map.
const manyChanges = 24

// NewEdit begins a change of base, nil for a key without an object, under the dot issued for it.
func NewEdit(base *Object, dot causal.Dot) *Edit {
	e := &Edit{}
	e.Reset(base, dot)
	return e
}

// nothing is the base of a key without an object.
var nothing Object

// Reset reinitializes e like NewEdit. Earlier results remain valid.
func (e *Edit) Reset(base *Object, dot causal.Dot) {
	if base == nil {
		base = &nothing
	}
	*e = Edit{}
	e.base, e.dot, e.changed = base, dot, e.changeRoom[:0]
}

// In makes the edit allocate from an arena until Reset.
func (e *Edit) In(a *Arena) { e.arena = a }

// Buffer returns an empty slice with capacity n, for a name or payload. It is valid as long as the edit's results.
func (e *Edit) Buffer(n int) []byte { return e.arena.Bytes(n) }

// Dot returns the dot of this change.
func (e *Edit) Dot() causal.Dot { return e.dot }

// BaseContext returns the key's context before this change.
func (e *Edit) BaseContext() causal.Context { return e.base.Context }

// BaseCount returns the number of cells of a type that the edit started from, 0 after Clear.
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

// Later gives subsequent writes a dot of the same actor with a later, newly issued time. Earlier writes keep their dot,
// and can become siblings of the later ones.
func (e *Edit) Later(t causal.Time) { e.dot.Time = t }

// Context returns the context that the edit leaves so far. Object has that of the base.
func (e *Edit) Context() causal.Context { return e.base.Context.Merge(e.context).With(e.dot) }

// BuildsOnBase reports whether the edit's delta needs nothing but its base. A client's token may have shown it more.
func (e *Edit) BuildsOnBase() bool { return e.base.Context.CoversAll(e.context) }

// Cell returns the current state of a cell, or nil if it has no live version. It is valid until the next change.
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

// Touched reports whether the edit has changed or removed a cell.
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

// Touches returns the number of modifications so far. Callers compare two results to detect a change.
func (e *Edit) Touches() int { return e.touches }

// Changed reports whether the edit has changed anything.
func (e *Edit) Changed() bool { return e.cleared || len(e.changed) > 0 }

// find returns the index in changed of a touched cell.
func (e *Edit) find(name CellName) (int, bool) {
	if e.positions != nil {
		i, ok := e.positions[name]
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
	case e.view != nil:
	case e.folded != nil:
		e.view = e.arena.With(e.folded, e.touchedSince())
	default:
		e.view = e.arena.newObject()
		e.view.Context = e.base.Context
		e.view.Cells, e.view.Outline = e.cells()
	}
	return e.view
}

// Put gives the cell one version that supersedes all that the base holds. The payload is kept, so the caller must not
// change it afterwards.
func (e *Edit) Put(name CellName, payload []byte) {
	if e.inRoom {
		e.set(name, append(e.arena.Versions(1), causal.Version{Dot: e.dot, Payload: payload}))
		return
	}
	e.inRoom = true
	e.versionRoom[0].Dot, e.versionRoom[0].Payload = e.dot, payload
	e.set(name, e.versionRoom[:1:1])
}

// PutSeen adds a version that supersedes only those that seen covers. The others stay beside it as siblings.
func (e *Edit) PutSeen(name CellName, payload []byte, seen causal.Context) {
	e.PutBeside(name, payload, func(v *causal.Version) bool { return !seen.Covers(v.Dot) })
}

// PutBeside adds a version that supersedes those for which stay returns false. It always replaces a version that this
// edit wrote earlier.
func (e *Edit) PutBeside(name CellName, payload []byte, stay func(*causal.Version) bool) {
	var old []causal.Version
	if c := e.Cell(name); c != nil {
		old = c.Versions
	}
	versions := e.arena.Versions(len(old) + 1)
	for i := range old {
		if v := &old[i]; v.Dot != e.dot && stay(v) {
			versions = append(versions, *v)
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
// Another replica may hold cells that seen covers and the base lacks. Those must be removed too, so that equal contexts
// still imply equal objects. The delta therefore lists every cell.
func (e *Edit) RemoveSeen(seen causal.Context) {
	e.touch()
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
	e.cleared, e.view = e.cleared || tellsAll, nil
}

// RemoveVersions removes the versions of a cell for which goes returns true.
func (e *Edit) RemoveVersions(name CellName, goes func(*causal.Version) bool) {
	if c := e.Cell(name); c != nil {
		e.set(name, slices.DeleteFunc(slices.Clone(c.Versions), func(v causal.Version) bool { return goes(&v) }))
	}
}

// Remove removes all versions of the cell.
func (e *Edit) Remove(name CellName) { e.set(name, nil) }

// RemoveIfLive is Remove for a cell that has a live version. It reports false and touches nothing otherwise.
func (e *Edit) RemoveIfLive(name CellName) bool {
	if e.Cell(name) == nil {
		return false
	}
	e.Remove(name)
	return true
}

// Expect preallocates for the given number of additional cells, if they will be the majority of the touched cells.
func (e *Edit) Expect(cells int) {
	if cells > manyChanges && cells >= len(e.changed) {
		e.reserve(cells + 1) // for an insertion list or a deadline
	}
}

func (e *Edit) reserve(cells int) {
	e.changed = slices.Grow(e.changed, cells)
	positions := make(map[CellName]int, len(e.changed)+cells)
	for i := range e.changed {
		positions[e.changed[i].Name] = i
	}
	e.positions = positions
}

// copyCells is the number of cells that grow copies at a time.
const copyCells = 16 << 10

// grow makes room for more changed cells where append would do so badly: a few fit into the arena, and Go cannot
// preempt a copy of millions (see mem.Copy).
func (e *Edit) grow() {
	switch n := len(e.changed); {
	case n < manyChanges:
		e.changed = append(e.arena.Cells(min(4*n+4, manyChanges)), e.changed...)
	case n > copyCells:
		grown := make([]Cell, 0, n+n/2)
		for part := range slices.Chunk(e.changed, copyCells) {
			grown = append(grown, part...)
			runtime.Gosched()
		}
		e.changed = grown
	}
}

// Clear removes every cell.
func (e *Edit) Clear() {
	e.touch()
	e.cleared, e.changed, e.positions, e.attributes, e.patch = true, e.changed[:0], nil, 0, nil
	e.folded, e.since = nil, nil
}

// Retain removes every cell but some, which keep their versions. Unlike after Clear, touched cells stay touched.
func (e *Edit) Retain(cells []Cell) {
	for i := range e.changed {
		e.changed[i].Versions = nil
	}
	e.touch()
	e.cleared, e.patch, e.folded, e.since = true, nil, nil, nil
	e.Expect(len(cells))
	for _, c := range cells {
		e.set(c.Name, c.Versions)
	}
}

// KeepNewest limits each touched cell to the n newest of the versions for which bounded returns true, and returns the
// number removed. This is an ordinary removal. Applying the limit in Join would make replicas diverge, because a
// context would cover versions that other replicas still hold.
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
		e.folded, e.view = nil, nil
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

func (e *Edit) touch() { e.touches, e.view = e.touches+1, nil }

func (e *Edit) set(name CellName, versions []causal.Version) {
	e.touch()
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
	if i == cap(e.changed) {
		e.grow()
	}
	e.changed = append(e.changed, Cell{})
	e.changed[i].Name, e.changed[i].Versions = name, versions
	if name.Kind() == None {
		e.attributes |= 1 << name.Owner()
	}
	switch {
	case e.positions != nil:
		e.positions[name] = len(e.changed) - 1
	case len(e.changed) > manyChanges:
		e.reserve(manyChanges)
	}
}

// sorted returns a copy of the touched cells in name order, which shares no memory with the edit.
func (e *Edit) sorted() []Cell { return e.arranged(e.copied()) }

// copied returns a shallow copy of the touched cells, which may be too many for append: see mem.Copy.
func (e *Edit) copied() []Cell {
	out := e.arena.Cells(len(e.changed))[:len(e.changed)]
	mem.CopyValues(out, e.changed)
	return out
}

// arranged sorts copies of touched cells, and detaches them from the edit's memory.
func (e *Edit) arranged(out []Cell) []Cell {
	mem.SortByPrefix(out, func(c Cell) uint64 { return mem.PrefixOf(string(c.Name)) },
		func(a, b Cell) int { return strings.Compare(string(a.Name), string(b.Name)) })
	for i := range out {
		if v := out[i].Versions; e.inRoom && len(v) == 1 && &v[0] == &e.versionRoom[0] {
			out[i].Versions = append(e.arena.Versions(1), v[0])
			break
		}
	}
	return out
}

// cells returns the cells after the edit.
func (e *Edit) cells() ([]Cell, *Outline) {
	if e.cleared || (len(e.base.Cells) == 0 && e.base.Outline == nil) {
		return e.arranged(live(e.copied())), nil
	}
	return e.arena.cellsWith(e.base, e.sorted())
}
