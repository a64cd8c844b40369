package runs

import (
	"math"
	"math/rand/v2"

	"github.com/tidwall/btree"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

// Random elements are drawn from runs. That of a small collection has all its elements. Of a large one a run begins at
// a random place and goes round at the end, as if the first element came behind the last; after some draws there is
// another. Elements are in the order of a hash, so neighbors have nothing to do with each other.
const (
	drawRows = 512
	// drawRowsLeast and drawBytes bound runs of large elements. All runs of one collection have about the same number
	// of rows.
	drawRowsLeast = 32
	drawBytes     = 256 << 10
	// drawsOf is how many rows there are in a run for each draw from it: the last have half of them to choose from.
	drawsOf = 2
	// drawTries is how often an element is drawn that the batch has changed, before the others are looked at one by
	// one.
	drawTries = 16
)

// Draw is a random element among those that are not in changes, nil when none was found so.
func (s *Applier) Draw(
	g row.Generation, k object.Kind, of *object.Outline, changes *btree.Map[object.CellName, []causal.Version],
) *object.Cell {
	n := s.noted(g)
	from := n.drawn(k)
	if from == nil {
		if from = s.drawFrom(n, g, k, of, changes.Len()); from == nil {
			return nil
		}
	}
	from.idle = 0
	rows := from.rows.Len()
	for i, at := 0, 0; rows > 0 && i < drawTries+rows; i++ {
		if at = (at + 1) % rows; i < drawTries {
			at = rand.IntN(rows)
		}
		name, versions, _ := from.rows.GetAt(at)
		if _, changed := changes.Get(name); !changed {
			if from.draws--; from.draws <= 0 {
				s.give(n, from)
			}
			return &object.Cell{Name: name, Versions: versions}
		}
	}
	s.give(n, from)
	return nil
}

// drawn is the run from which elements of a type are to be drawn.
func (n *nearRows) drawn(k object.Kind) *Run {
	for _, r := range n.runs {
		if r.draws > 0 && r.low.Kind() == k {
			return r
		}
	}
	return nil
}

// drawFrom makes a run to draw from, nil when there is nothing.
func (s *Applier) drawFrom(n *nearRows, g row.Generation, k object.Kind, of *object.Outline, changed int) *Run {
	total := of.Count(k).Elements
	most := int(min(drawRows, max(drawRowsLeast, drawBytes/(rowCost+of.Bytes/max(1, of.Rest())))))
	if total <= int64(most) {
		out := s.read(n, g, k, 0, most+changed) // those that the batch has removed are still in the store
		if out != nil && out.high == endOfKind(k) {
			out.draws = math.MaxInt // all are in it
		}
		return out
	}
	if n.round == 0 {
		out := s.read(n, g, k, kind.ElementHash(rand.Uint32()), most)
		switch {
		case out == nil:
			n.round = most
		case out.high == endOfKind(k):
			n.round = most - out.rows.Len()
		}
		if out != nil && out.draws > 0 {
			return out
		}
	}
	rows := max(1, n.round)
	n.round = 0
	return s.read(n, g, k, 0, rows)
}

// read reads a run, and has as many elements drawn from it as are due to its length.
func (s *Applier) read(n *nearRows, g row.Generation, k object.Kind, from kind.ElementHash, rows int) *Run {
	out := s.fill(n, g, &Run{low: kind.PlaceName(k, from), high: endOfKind(k), most: 2 * rows, mostBytes: math.MaxInt},
		rows)
	if out != nil {
		out.draws = (out.rows.Len() + rand.IntN(drawsOf)) / drawsOf
	}
	return out
}

// endOfKind is above the names of the elements of a type.
func endOfKind(k object.Kind) object.CellName { return object.CellName([]byte{byte(k) + 1}) }
