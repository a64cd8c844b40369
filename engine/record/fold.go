package record

import (
	"bytes"
	"strings"

	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/storage"
	"github.com/kindredkv/kindred/internal/mem"
)

// folder turns changed cells into changed entries of a tree. It holds the memory of its latest result.
type folder struct {
	object             object.Object
	outline            object.Outline
	value              []byte
	oldIndex, newIndex []byte
	indexes            unsorted
}

// fold writes the pending changes of an object's outline, and returns the object with updated counts and none pending.
// That has no outline if the tree has become empty.
func (f *folder) fold(to storage.Entries, o *object.Object) *object.Object {
	k, out, cells := o.Outline, &f.outline, CellsOf(o)
	out.Counts, out.Bytes, out.Tree, out.Changed = append(out.Counts[:0], k.Counts...), k.Bytes, cells, nil
	indexes := to
	if len(k.Changed) >= manyCells || len(k.Counts) == 0 {
		indexes = &f.indexes
	}
	for i := range k.Changed {
		c := &k.Changed[i]
		f.replace(to, indexes, out, &object.Cell{Name: c.Name, Versions: k.Stored(c.Name)}, c)
	}
	if len(f.indexes.changes) > 0 {
		f.indexes.writeSorted(to)
	}
	f.object.Context, f.object.Cells, f.object.Birth, f.object.Outline = o.Context, o.Cells, o.Birth, nil
	if len(out.Counts) > 0 {
		out.Changed = k.Changed
		out.Settle(!f.object.Tombstone())
		out.Changed, f.object.Outline = nil, out
	}
	return &f.object
}

// replace writes one cell, and to indexes what is derived from it. It counts the cell in the outline.
func (f *folder) replace(to, indexes storage.Entries, k *object.Outline, before, after *object.Cell) {
	k.Replace(before, after)
	f.write(to, indexes, &k.Tree.(*Cells).actors, before, after)
}

func (f *folder) write(to, indexes storage.Entries, dictionary *actors, before, after *object.Cell) {
	switch {
	case len(after.Versions) > 0:
		f.value = dictionary.encode(f.value[:0], after.Versions)
		to.Set(string(after.Name), f.value)
	case len(before.Versions) > 0:
		to.Delete(string(after.Name))
	}
	for i := range kind.Indexes(after.Name) {
		f.oldIndex = kind.AppendIndexName(f.oldIndex[:0], before, i)
		f.newIndex = kind.AppendIndexName(f.newIndex[:0], after, i)
		if bytes.Equal(f.oldIndex, f.newIndex) {
			continue
		}
		if len(f.oldIndex) > 0 {
			indexes.Delete(mem.AsString(f.oldIndex))
		}
		if len(f.newIndex) > 0 {
			indexes.Set(mem.AsString(f.newIndex), nil)
		}
	}
}

// manyCells is the number of changed cells from which the changes of their indexes are sorted. In the order of the
// cells each goes to a random leaf, which may be on disk. Those of a new tree are always sorted, which fills its pages.
const manyCells = 1024

// unsorted collects changes of index entries, which have distinct keys and no values.
type unsorted struct {
	changes []indexChange
	keys    mem.Arena[byte]
}

type indexChange struct {
	key     string
	deleted bool
}

func (u *unsorted) Set(key string, _ []byte) { u.add(key, false) }
func (u *unsorted) Delete(key string)        { u.add(key, true) }

func (u *unsorted) add(key string, deleted bool) {
	u.changes = mem.Push(u.changes, indexChange{mem.AsString(append(u.keys.Take(len(key))[:0], key...)), deleted})
}

// writeSorted writes the changes, and forgets them.
func (u *unsorted) writeSorted(to storage.Entries) {
	mem.SortByPrefix(u.changes, func(c indexChange) uint64 { return mem.PrefixOf(c.key) },
		func(a, b indexChange) int { return strings.Compare(a.key, b.key) })
	for _, c := range u.changes {
		if c.deleted {
			to.Delete(c.key)
		} else {
			to.Set(c.key, nil)
		}
	}
	clear(u.changes)
	u.keys.Clear()
	if u.changes = u.changes[:0]; cap(u.changes) > manyCells {
		u.changes = nil
	}
}

// withTree returns an object that has no tree with its collection cells as the pending changes of an empty tree.
func withTree(o *object.Object, cells *Cells) *object.Object {
	inline, rest := object.Part(o.Whole().Cells)
	return &object.Object{
		Context: o.Context, Cells: inline, Birth: o.Birth, Outline: &object.Outline{Tree: cells, Changed: rest},
	}
}
