package kind

import (
	"cmp"
	"iter"
	"slices"
	"sort"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mem"
	"github.com/kindredkv/kindred/internal/wire"
)

// All yields all elements of a collection: a small one in the order of Compact, a large one in hash order.
func All(o *object.Object, kind object.Kind) iter.Seq[Element] {
	return func(yield func(Element) bool) {
		if all, ok := Compact(o, kind); ok {
			slices.Values(all)(yield)
		} else {
			Elements(o, kind, 0)(yield)
		}
	}
}

// Compact returns the elements of a small collection in the order in which Redis returns them: see insertion.go. It
// reports false for a collection that is kept in a tree and exceeds the limits of Redis's compact encodings.
func Compact(o *object.Object, kind object.Kind) (all []Element, ok bool) {
	if !o.Outline.External() {
		cells := o.Prefixed(kindNames[kind : kind+1])
		if k := o.Outline; k != nil && k.Known(kind) != nil {
			cells = k.Page.Cells()[k.Known(kind).Attributes:]
		}
		all = make([]Element, 0, len(cells))
		for i := range cells {
			if el, ok := elementOf(&cells[i]); ok {
				all = append(all, el)
			}
		}
	} else if all, ok = readCompact(o, kind); !ok {
		return nil, false
	}
	switch {
	case len(all) < 2:
	case kind == object.ZSet:
		mem.SortByPrefix(all, func(el Element) uint64 { return ScoreKey(el.Score()) },
			func(a, b Element) int { return cmp.Or(cmp.Compare(a.Score(), b.Score()), cmp.Compare(a.Name, b.Name)) })
	case kind == object.Set && !slices.ContainsFunc(all, func(el Element) bool { return !isInteger([]byte(el.Name)) }):
		sortIntegers(all)
	default:
		name, _ := orderCell(kind)
		all = inInsertionOrder(all, kind, insertionList(o.Cell(name)))
	}
	return all, true
}

// readCompact copies the elements of a collection in a tree. It stops at the first that rules out a compact encoding.
func readCompact(o *object.Object, kind object.Kind) (all []Element, ok bool) {
	n, limit := o.Count(kind), int64(MaxListpack)
	if kind == object.Hash {
		limit = MaxHashListpack
	}
	onlyIntegers := n > limit
	if onlyIntegers && (kind != object.Set || n > MaxIntset) {
		return nil, false
	}
	var cells []object.Cell
	var versions []causal.Version
	for el := range Elements(o, kind, 0) {
		if len(el.Name) > MaxListpackValue || onlyIntegers && !isInteger([]byte(el.Name)) {
			return nil, false
		}
		if all == nil { // most large sets are ruled out by their first member
			all, cells, versions = make([]Element, 0, n), make([]object.Cell, 0, n), make([]causal.Version, 0, n)
		}
		first := len(versions)
		versions = append(versions, el.cell.Versions...)
		cells = append(cells, object.Cell{Name: el.cell.Name, Versions: versions[first:]})
		if el.cell = &cells[len(cells)-1]; kind == object.Hash && len(el.Value(o)) > MaxListpackValue {
			return nil, false
		}
		all = append(all, el)
	}
	return all, true
}

// CompareIntegers orders the members of an integer set by value. It needs no parsing, since they are canonical.
func CompareIntegers(a, b string) int {
	switch {
	case a[0] == '-' && b[0] == '-':
		a, b = b, a
	case a[0] == '-':
		return -1
	case b[0] == '-':
		return 1
	}
	return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b))
}

func sortIntegers(all []Element) {
	prefix := func(el Element) uint64 {
		n, _ := wire.ParseInt([]byte(el.Name))
		return ScoreKey(float64(n))
	}
	mem.SortByPrefix(all, prefix, func(a, b Element) int { return CompareIntegers(a.Name, b.Name) })
}

// inInsertionOrder reorders elements from hash order to that of an insertion list. If a hash is listed twice, the last
// entry counts. Unlisted elements come first: a set's integers by value, others by the time of their write.
func inInsertionOrder(all []Element, kind object.Kind, list []byte) []Element {
	out := make([]Element, len(all))
	unlisted := len(all)
	for at := len(list) - hashSize; at >= 0; at -= hashSize {
		hash := readHash(list[at:])
		i := sort.Search(len(all), func(i int) bool { return all[i].Hash >= hash })
		for ; i < len(all) && all[i].Hash == hash && all[i].cell != nil; i++ {
			unlisted--
			out[unlisted], all[i].cell = all[i], nil
		}
	}
	var integers, others []Element
	for _, el := range all {
		switch {
		case el.cell == nil:
		case kind == object.Set && isInteger([]byte(el.Name)):
			integers = append(integers, el)
		default:
			others = append(others, el)
		}
	}
	sortIntegers(integers)
	slices.SortStableFunc(others, func(a, b Element) int {
		return a.cell.Versions[0].Dot.Compare(b.cell.Versions[0].Dot)
	})
	copy(out[copy(out, integers):], others)
	return out
}
