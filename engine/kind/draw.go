package kind

import (
	"iter"
	"math/rand/v2"
	"slices"

	"github.com/kindredkv/kindred/engine/object"
)

const (
	// wholeDraw is the collection size up to which Draw may hold all elements in memory.
	wholeDraw = 512
	// window is the number of neighbors that Draw chooses among in a large collection. Always taking the first element
	// after a random hash would favor those that follow large gaps.
	window = 32
)

// Draw yields up to n distinct random elements. As in Redis, their order need not be random. If again is set, elements
// may repeat, and it yields exactly n.
func Draw(r *rand.Rand, o *object.Object, kind object.Kind, n int64, again bool) iter.Seq[Element] {
	if o.Outline != nil && o.Outline.Hidden != nil && n <= wholeDraw {
		return drawUncounted(r, o, kind, n, again)
	}
	total := o.Count(kind)
	switch {
	case n == 0 || total == 0:
		return func(func(Element) bool) {}
	case !again && n >= total:
		return All(o, kind)
	}
	if n == 1 {
		if el, ok := drawOne(r, o, kind); ok {
			return func(yield func(Element) bool) { yield(el) }
		}
	}
	small := total <= wholeDraw
	switch scans := n > total/4 || (small && !hasRanks(o)); {
	case scans && !again:
		return drawInOrder(r, o, kind, n, total)
	case scans && small:
		return drawFromAll(r, o, kind, n)
	default:
		return drawFromWindows(r, o, kind, n, again)
	}
}

// drawUncounted is Draw for a view whose count would visit all hidden elements. It reads only enough of the others to
// know that windows will find n. If there are fewer, it draws from a copy of them.
func drawUncounted(r *rand.Rand, o *object.Object, kind object.Kind, n int64, again bool) iter.Seq[Element] {
	few := &object.Object{Cells: slices.Clone(o.Cells)} // with the insertion order
	for el := range Elements(o, kind, 0) {
		if int64(len(few.Cells)-len(o.Cells)) == window+4*n {
			return drawFromWindows(r, o, kind, n, again)
		}
		few.Cells = append(few.Cells, el.cell.Clone())
	}
	return Draw(r, few, kind, n, again)
}

// drawOne draws an element by its rank. It reports false unless the object hasRanks.
func drawOne(r *rand.Rand, o *object.Object, kind object.Kind) (el Element, ok bool) {
	if hasRanks(o) {
		if c := cellAt(o, kind, r.Int64N(o.Count(kind))); c != nil {
			return elementOf(c)
		}
	}
	return el, false
}

func (el Element) clone() Element {
	c := el.cell.Clone()
	return Element{el.Hash, string(c.Name[elementAt:]), &c}
}

// drawInOrder takes n of total elements in one pass, and keeps none in memory: Knuth's selection sampling.
func drawInOrder(r *rand.Rand, o *object.Object, kind object.Kind, n, total int64) iter.Seq[Element] {
	return func(yield func(Element) bool) {
		wanted, left := n, total
		for el := range Elements(o, kind, 0) {
			if r.Int64N(left) < wanted {
				wanted--
				if !yield(el) || wanted == 0 {
					return
				}
			}
			left--
		}
	}
}

// drawFromAll draws elements of a small collection, which may repeat.
func drawFromAll(r *rand.Rand, o *object.Object, kind object.Kind, n int64) iter.Seq[Element] {
	var all []Element
	for el := range Elements(o, kind, 0) {
		all = append(all, el.clone())
	}
	return func(yield func(Element) bool) {
		for left := n; left > 0 && len(all) > 0; left-- {
			if !yield(all[r.IntN(len(all))]) {
				return
			}
		}
	}
}

func drawFromWindows(r *rand.Rand, o *object.Object, kind object.Kind, n int64, again bool) iter.Seq[Element] {
	return func(yield func(Element) bool) {
		drawn := map[string]bool{}
		for left := n; left > 0; {
			el, ok := drawOne(r, o, kind)
			if !ok {
				el, ok = drawNear(r, o, kind, ElementHash(r.Uint32()))
			}
			if !ok {
				return
			}
			if !again && drawn[el.Name] {
				continue
			}
			if !again {
				drawn[el.Name] = true
			}
			if left--; !yield(el) {
				return
			}
		}
	}
}

// drawNear picks one of the elements that follow a hash, wrapping around at the end.
func drawNear(r *rand.Rand, o *object.Object, kind object.Kind, from ElementHash) (near Element, ok bool) {
	ahead := r.IntN(window)
	for range 2 {
		for el := range Elements(o, kind, from) {
			if ahead == 0 {
				return el.clone(), true
			}
			ahead--
		}
		from = 0
	}
	return near, false
}
