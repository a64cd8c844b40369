package record

import (
	"bytes"
	"reflect"
	"testing"

	"pgregory.net/rapid"

	"github.com/kindredkv/kindred/engine/btree"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
)

// inTree returns an object with its cells in a new tree.
func inTree(o *object.Object) *object.Object {
	tree := btree.New()
	return new(folder).fold(tree, withTree(o, &Cells{tree: btree.Cursor{Tree: tree}}))
}

// A draft reads like a tree that was built from its cells, before and after its first read in order, and leaves its
// base unchanged.
func TestADraftEqualsItsResult(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		of := rapid.SampledFrom([]object.Kind{object.Hash, object.ZSet}).Draw(t, "type")
		start := new(object.Object).With(drawChange(t, nil, of, 100).Touched)
		base, arena := inTree(start), new(object.Arena)
		got, want := base, start
		for step := range rapid.IntRange(1, 8).Draw(t, "commands") {
			changed := drawChange(t, want, of, causal.Time(101+step)).Touched
			got, want = Draft(got, changed, arena), want.With(changed)
			if got.Count(of) != want.Count(of) || got.NumCells() != want.NumCells() || got.Size() != want.Size() {
				t.Fatalf("%d elements, %d bytes; want %d, %d", got.Count(of), got.Size(), want.Count(of), want.Size())
			}
			names := []object.CellName{object.CellsEnd, "\xf1", "\xff"}
			for _, c := range changed {
				names = append(names, c.Name)
				if !bytes.Equal(encodeCell(got.Cell(c.Name)), encodeCell(want.Cell(c.Name))) {
					t.Fatalf("cell %q differs", c.Name)
				}
			}
			read := func(o *object.Object) any { return observations(o.Outline.Tree, names) }
			if got.Outline != nil && rapid.IntRange(0, 3).Draw(t, "reads in order") == 0 &&
				!reflect.DeepEqual(read(got), read(inTree(want))) {
				t.Fatal("the order of the cells differs")
			}
		}
		if !reflect.DeepEqual(encodeCells(base), encodeCells(start)) {
			t.Fatal("the base has changed")
		}
	})
}

func encodeCell(c *object.Cell) []byte {
	if c == nil {
		return nil
	}
	return object.AppendCell(nil, c)
}

func encodeCells(o *object.Object) (all [][]byte) {
	for c := range o.From("") {
		all = append(all, encodeCell(c))
	}
	return all
}
