package kind

import (
	"iter"
	"slices"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
)

// SortKey is where an element stands in a type whose elements have an order: of a list the name of its position, of a
// sorted set the score and the member, of a stream the ID. Spots compare as byte strings.
type SortKey string

// MaxSortKey is above the spots of all elements.
const MaxSortKey SortKey = "\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff"

// spotOf is where the element of a cell stands. It is false of cells that are no elements of an ordered type.
func spotOf(name object.CellName, versions []causal.Version) (SortKey, bool) {
	if len(versions) == 0 || len(name) < 2 {
		return "", false
	}
	switch name.Kind() {
	case object.List, object.Stream:
		return SortKey(name[1:]), true
	case object.ZSet:
		if len(name) < elementAt {
			return "", false
		}
		return ScoreSortKey(scoreOf(versions), string(name[elementAt:])), true
	default:
		return "", false
	}
}

// spots are those of all elements, in order.
func spots(o *object.Object, kind object.Kind) (out []SortKey) {
	if o == nil {
		return nil
	}
	for c := range o.From(object.CellName([]byte{byte(kind)})) {
		if c.Name.Kind() != kind {
			break
		}
		if s, ok := spotOf(c.Name, c.Versions); ok {
			out = append(out, SortKey(string([]byte(s))))
		}
	}
	slices.Sort(out)
	return out
}

// orderOf is the order of an object's elements in rows; nil when it has none there.
func orderOf(o *object.Object, kind object.Kind) *order {
	if o == nil || o.Outline == nil {
		return nil
	}
	x := &order{index: index{o.Outline.Tree, kind}}
	for i := range o.Outline.Changed {
		c := &o.Outline.Changed[i]
		if c.Name.Kind() != kind {
			continue
		}
		from, was := spotOf(c.Name, o.Outline.Stored(c.Name))
		to, is := spotOf(c.Name, c.Versions)
		if was == is && from == to {
			continue
		}
		if was {
			x.gone = append(x.gone, from)
		}
		if is {
			x.added = append(x.added, to)
		}
	}
	slices.Sort(x.gone)
	slices.Sort(x.added)
	return x
}

// order is an index with changes that are not in the store.
type order struct {
	index
	gone, added []SortKey // in order
}

// ascend visits the spots from one on.
func (x *order) ascend(from SortKey, visit func(SortKey) bool) {
	next, _ := slices.BinarySearch(x.added, from)
	stopped := false
	addedBefore := func(s SortKey, all bool) {
		for ; next < len(x.added) && !stopped && (all || x.added[next] < s); next++ {
			stopped = !visit(x.added[next])
		}
	}
	x.walk(from, func(s SortKey) bool {
		if _, gone := slices.BinarySearch(x.gone, s); gone {
			return true
		}
		addedBefore(s, false)
		stopped = stopped || !visit(s)
		return !stopped
	})
	addedBefore("", true)
}

// descend visits the spots below one, downwards.
func (x *order) descend(before SortKey, visit func(SortKey) bool) {
	next, _ := slices.BinarySearch(x.added, before)
	stopped := false
	addedAbove := func(s SortKey) {
		for ; next > 0 && !stopped && x.added[next-1] >= s; next-- {
			stopped = !visit(x.added[next-1])
		}
	}
	x.back(before, func(s SortKey) bool {
		if _, gone := slices.BinarySearch(x.gone, s); gone {
			return true
		}
		addedAbove(s)
		stopped = stopped || !visit(s)
		return !stopped
	})
	addedAbove("")
}

// at is the spot of a rank, which is not negative and below the total.
func (x *order) at(rank int64) (found SortKey, ok bool) {
	if len(x.gone)+len(x.added) == 0 {
		return x.storedAt(rank)
	}
	// Changes move a rank by no more than their number.
	start := SortKey("")
	if before := rank - int64(len(x.added)); before > 0 {
		start, _ = x.storedAt(before)
	}
	left := rank - x.rank(start)
	x.ascend(start, func(s SortKey) bool {
		found, ok = s, left == 0
		left--
		return !ok
	})
	return found, ok
}

// rank is the number of elements below a spot.
func (x *order) rank(spot SortKey) int64 {
	gone, _ := slices.BinarySearch(x.gone, spot)
	added, _ := slices.BinarySearch(x.added, spot)
	return x.storedRank(spot) - int64(gone) + int64(added)
}

// Ascend yields the spots of a list or sorted set from one on, upwards.
func Ascend(o *object.Object, kind object.Kind, from SortKey) iter.Seq[SortKey] {
	if x := orderOf(o, kind); x != nil {
		return func(yield func(SortKey) bool) { x.ascend(from, yield) }
	}
	all := spots(o, kind)
	i, _ := slices.BinarySearch(all, from)
	return slices.Values(all[i:])
}

// Descend yields the spots of a list or sorted set below one, downwards.
func Descend(o *object.Object, kind object.Kind, before SortKey) iter.Seq[SortKey] {
	if x := orderOf(o, kind); x != nil {
		return func(yield func(SortKey) bool) { x.descend(before, yield) }
	}
	all := spots(o, kind)
	i, _ := slices.BinarySearch(all, before)
	return func(yield func(SortKey) bool) {
		for _, s := range slices.Backward(all[:i]) {
			if !yield(s) {
				return
			}
		}
	}
}

// SpotAt is the spot with so many others below it, false when there are no more than that. A negative rank counts from
// the end, -1 being the last.
func SpotAt(o *object.Object, kind object.Kind, rank int64) (SortKey, bool) {
	if o == nil {
		return "", false
	}
	total := o.Count(kind)
	if rank < 0 {
		rank += total
	}
	switch {
	case rank < 0 || rank >= total:
		return "", false
	case o.Outline == nil:
		return spots(o, kind)[rank], true
	case len(o.Outline.Changed) == 0:
		return index{o.Outline.Tree, kind}.storedAt(rank)
	}
	return orderOf(o, kind).at(rank)
}

// RankOf is the number of elements below a spot, whether or not an element stands there.
func RankOf(o *object.Object, kind object.Kind, spot SortKey) int64 {
	if x := orderOf(o, kind); x != nil {
		return x.rank(spot)
	}
	i, _ := slices.BinarySearch(spots(o, kind), spot)
	return int64(i)
}
