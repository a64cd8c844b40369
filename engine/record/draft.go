package record

import (
	"maps"
	"slices"

	"github.com/kindredkv/kindred/engine/btree"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
)

// draft is the object.Tree of a collection with the uncommitted changes of a transaction. These go to a private fork,
// which copies each page that they touch. Lookups by name do not need that, so until the first read that depends on the
// order of cells, the changes are only kept in a map.
type draft struct {
	fork     Cells
	deferred map[object.CellName][]causal.Version // nil after that read
	folder   folder                               // has the draft's object
}

// draftCells is the number of cells up to which a draft keeps them inline.
const draftCells = 128

// Draft returns an object with changed cells applied, for the later commands of a transaction to read: see
// object.Edit.Fold. Each command then costs only what it touches. If o is a draft, it becomes invalid.
func Draft(o *object.Object, changed []object.Cell, arena *object.Arena) *object.Object {
	if !o.Outline.External() {
		if o = arena.With(o, changed); len(o.Cells) <= draftCells {
			return o
		}
		o, changed = withTree(o, &Cells{tree: btree.Cursor{Tree: btree.New()}}), nil
	}
	d, ok := o.Outline.Tree.(*draft)
	if !ok {
		d = newDraft(o, arena)
	}
	o = &d.folder.object
	inline, inTree := object.Part(changed)
	if len(inline) > 0 {
		o.Cells = arena.With(o, inline).Cells
	}
	d.apply(inTree)
	if len(o.Outline.Counts) == 0 {
		o.Outline = nil
	} else {
		o.Outline.Settle(o.HasInlineElements())
	}
	return o
}

func newDraft(o *object.Object, arena *object.Arena) *draft {
	base, d := CellsOf(o), &draft{deferred: make(map[object.CellName][]causal.Version, 32)}
	d.fork.tree.Tree, d.fork.actors = base.tree.Fork(), slices.Clip(base.actors)
	d.fork.limit, d.fork.arena = base.limit, arena
	d.folder.object = object.Object{Context: o.Context, Cells: o.Cells, Outline: &d.folder.outline}
	d.folder.outline = object.Outline{
		Counts: append(d.fork.countBuf[:0], o.Outline.Counts...), Bytes: o.Outline.Bytes, Tree: d, Arena: arena,
	}
	d.apply(o.Outline.Changed)
	return d
}

func (d *draft) apply(changed []object.Cell) {
	for i := range changed {
		c := &changed[i]
		before := object.Cell{Name: c.Name, Versions: d.Versions(c.Name)}
		d.folder.outline.Replace(&before, c)
		if d.deferred != nil {
			d.deferred[c.Name] = c.Versions
		} else {
			d.write(&before, c)
		}
	}
}

func (d *draft) write(before, after *object.Cell) {
	d.folder.write(&d.fork.tree, &d.fork.tree, &d.fork.actors, before, after)
	d.fork.lastName = ""
}

// ordered returns the fork, with all changes.
func (d *draft) ordered() *Cells {
	if d.deferred != nil {
		for _, name := range slices.Sorted(maps.Keys(d.deferred)) {
			d.write(&object.Cell{Name: name, Versions: d.fork.Versions(name)},
				&object.Cell{Name: name, Versions: d.deferred[name]})
		}
		d.deferred = nil
	}
	return &d.fork
}

// Versions implements object.Tree.
func (d *draft) Versions(name object.CellName) []causal.Version {
	if versions, changed := d.deferred[name]; changed {
		return versions
	}
	return d.fork.Versions(name)
}

// Each implements object.Tree.
func (d *draft) Each(from object.CellName, visit func(*object.Cell) bool) {
	d.ordered().Each(from, visit)
}

// EachValue implements object.Tree.
func (d *draft) EachValue(from object.CellName, n int64, visit func([]byte) bool) {
	d.ordered().EachValue(from, n, visit)
}

// Back implements object.Tree.
func (d *draft) Back(before object.CellName, visit func(*object.Cell) bool) {
	d.ordered().Back(before, visit)
}

// Rank implements object.Tree.
func (d *draft) Rank(name object.CellName) int64 { return d.ordered().Rank(name) }

// At implements object.Tree.
func (d *draft) At(rank int64) *object.Cell { return d.ordered().At(rank) }
