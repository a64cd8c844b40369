package kind

import (
	"cmp"
	"iter"
	"slices"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mem"
	"github.com/kindredkv/kindred/internal/wire"
)

// All yields all elements of a collection: a small one in the order of Compact, a large one in hash order.
func All(o *object.Object, kind object.Kind) iter.Seq[Element] {
	return func(yield func(Element) bool) {
		if !Compact(o, kind, yield) {
			Elements(o, kind, 0)(yield)
		}
	}
}

// Compact visits the elements of a small collection in the order in which Redis returns them: see insertion.go. It
// visits none and reports false if the collection is in a tree and exceeds the limits of Redis's compact encodings.
func Compact(o *object.Object, kind object.Kind, visit func(Element) bool) bool {
	cells, ok := compactCells(o, kind)
	if !ok {
		return false
	}
	order := slices.Grow(make([]elementRef, 0, MaxHashListpack), len(cells))
	for i := range cells {
		if el, ok := elementOf(&cells[i]); ok {
			order = append(order, elementRef{el.Hash, int32(i)})
		}
	}
	switch {
	case len(order) < 2:
	case kind == object.ZSet:
		mem.SortByPrefix(order, func(r elementRef) uint64 { return ScoreKey(cells.score(r)) }, cells.compareScored)
	case kind == object.Set && !slices.ContainsFunc(order, func(r elementRef) bool { return !cells.isInteger(r) }):
		cells.sortIntegers(order)
	default:
		name, _ := orderCell(kind)
		cells.sortUnlisted(moveListed(order, insertionList(o.Cell(name))), kind)
	}
	for _, r := range order {
		if !visit(Element{r.hash, cells.name(r), &cells[r.at]}) {
			break
		}
	}
	return true
}

// elementCells is the cells of one type in name order. They may belong to an object, so references are sorted instead.
type elementCells []object.Cell

type elementRef struct {
	hash ElementHash
	at   int32 // in elementCells
}

func (c elementCells) name(r elementRef) string    { return string(c[r.at].Name[elementAt:]) }
func (c elementCells) score(r elementRef) float64  { return scoreOf(c[r.at].Versions) }
func (c elementCells) isInteger(r elementRef) bool { return isInteger([]byte(c.name(r))) }

func (c elementCells) compareScored(a, b elementRef) int {
	return cmp.Or(cmp.Compare(c.score(a), c.score(b)), cmp.Compare(c.name(a), c.name(b)))
}

// compactCells returns the cells of a collection. In a tree it stops at the first that rules out a compact encoding.
func compactCells(o *object.Object, kind object.Kind) (elementCells, bool) {
	k := o.Outline
	if !k.External() {
		if k != nil && k.Known(kind) != nil {
			return k.Page.Cells()[k.Known(kind).Attributes:], true
		}
		return o.Prefixed(kindNames[kind : kind+1]), true
	}
	n, limit := k.Count(kind).Elements, int64(MaxListpack) // as in Redis, expired fields count until they are removed
	if kind == object.Hash {
		limit = MaxHashListpack
	}
	onlyIntegers := n > limit
	if onlyIntegers && (kind != object.Set || n > MaxIntset) {
		return nil, false
	}
	cells, versions, ok := elementCells(nil), []causal.Version(nil), true
	Elements(o, kind, 0)(func(el Element) bool {
		ok = len(el.Name) <= MaxListpackValue && (!onlyIntegers || isInteger([]byte(el.Name))) &&
			(kind != object.Hash || len(el.Value(o)) <= MaxListpackValue)
		if !ok {
			return false
		}
		if cells == nil { // most large sets are ruled out by their first member
			cells, versions = k.Arena.Cells(int(n)), k.Arena.Versions(int(n))
		}
		first := len(versions)
		versions = append(versions, el.cell.Versions...)
		cells = append(cells, object.Cell{Name: el.cell.Name, Versions: versions[first:]})
		return true
	})
	return cells, ok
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

func (c elementCells) sortIntegers(order []elementRef) {
	prefix := func(r elementRef) uint64 {
		n, _ := wire.ParseInt([]byte(c.name(r)))
		return ScoreKey(float64(n))
	}
	mem.SortByPrefix(order, prefix, func(a, b elementRef) int { return CompareIntegers(c.name(a), c.name(b)) })
}

// moveListed takes elements in hash order, moves those of an insertion list to the end in the list's order, and returns
// the others. If a hash is listed twice, the last entry counts.
func moveListed(order []elementRef, list []byte) (unlisted []elementRef) {
	const moved = -1
	byHash, end := append(make([]elementRef, 0, MaxHashListpack), order...), len(order)
	for at := len(list) - hashSize; at >= 0; at -= hashSize {
		hash, i := readHash(list[at:]), 0
		for n := len(byHash); n > 1; n -= n / 2 { // a binary search without branches, which would be unpredictable
			i += n / 2 & int((int64(byHash[i+n/2-1].hash)-int64(hash))>>63)
		}
		for ; i < len(byHash) && byHash[i].hash == hash && byHash[i].at != moved; i++ {
			end--
			order[end], byHash[i].at = byHash[i], moved
		}
	}
	return append(order[:0], slices.DeleteFunc(byHash, func(r elementRef) bool { return r.at == moved })...)
}

// sortUnlisted puts a set's integers first, by value, and sorts other elements by the time of their write.
func (c elementCells) sortUnlisted(order []elementRef, kind object.Kind) {
	integers := 0
	for i, r := range order {
		if kind == object.Set && c.isInteger(r) {
			order[i], order[integers] = order[integers], r
			integers++
		}
	}
	c.sortIntegers(order[:integers])
	slices.SortFunc(order[integers:], func(a, b elementRef) int {
		return cmp.Or(c[a.at].Versions[0].Dot.Compare(c[b.at].Versions[0].Dot), cmp.Compare(a.at, b.at))
	})
}
