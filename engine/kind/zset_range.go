package kind

import (
	"encoding/binary"
	"iter"
	"strings"

	"github.com/kindredkv/kindred/engine/object"
)

// SortKeyRange is the half-open range of sort keys [From, Below).
type SortKeyRange struct{ From, Below SortKey }

// empty reports whether no sort key can be in the range.
func (r SortKeyRange) empty() bool { return r.From >= r.Below }

// Reach is a bound of a range of scores or members.
type Reach[T any] struct {
	At T
	// Excluded makes the bound exclusive.
	Excluded bool
	// Beyond is -1 for a bound below all values, and 1 for one above all. At is then ignored.
	Beyond int
}

// RangeOfScores returns the range of the elements with scores from low to high.
func RangeOfScores(low, high Reach[float64]) SortKeyRange {
	return SortKeyRange{From: scoreBound(low.At, low.Excluded), Below: scoreBound(high.At, !high.Excluded)}
}

// scoreBound returns a sort key below all members with a score or, if above is set, between them and those of the next
// score.
func scoreBound(score float64, above bool) SortKey {
	key := scoreKey(score)
	if above {
		key++
	}
	return SortKey(binary.BigEndian.AppendUint64(nil, key))
}

// RangeOfRanks returns the range from rank first to rank last, inclusive. Negative ranks count from the end.
func RangeOfRanks(o *object.Object, kind object.Kind, first, last int64) SortKeyRange {
	n := o.Count(kind)
	if first < 0 {
		first = max(0, first+n)
	}
	if last < 0 {
		last += n
	}
	if last = min(last, n-1); first > last {
		return SortKeyRange{}
	}
	var from SortKey
	if first > 0 {
		if from, _ = SortKeyAt(o, kind, first); from == "" {
			return SortKeyRange{}
		}
	}
	below, ok := SortKeyAt(o, kind, last+1)
	if !ok {
		below = MaxSortKey
	}
	return SortKeyRange{from, below}
}

// Between yields the elements of a range in either direction, omitting the first skip of them.
func Between(o *object.Object, kind object.Kind, r SortKeyRange, reverse bool, skip int64) iter.Seq[SortKey] {
	if r.empty() {
		return func(func(SortKey) bool) {}
	}
	if skip > 0 {
		var ok bool
		if r, ok = r.without(o, kind, reverse, skip); !ok {
			return func(func(SortKey) bool) {}
		}
	}
	if o == nil || o.Outline == nil {
		return inOrder(sortKeys(o, kind, r), reverse)
	}
	return func(yield func(SortKey) bool) {
		if reverse {
			for s := range Descend(o, kind, r.Below) {
				if s < r.From || !yield(s) {
					return
				}
			}
			return
		}
		for s := range Ascend(o, kind, r.From) {
			if s >= r.Below || !yield(s) {
				return
			}
		}
	}
}

// without returns the range without its first elements, upwards or downwards.
func (r SortKeyRange) without(o *object.Object, kind object.Kind, reverse bool, skip int64) (SortKeyRange, bool) {
	if reverse {
		rank := RankOf(o, kind, r.Below) - skip
		if rank <= 0 {
			return r, false
		}
		s, ok := SortKeyAt(o, kind, rank)
		if !ok {
			return r, false
		}
		r.Below = s
		return r, !r.empty()
	}
	rank := RankOf(o, kind, r.From)
	if skip >= o.Count(kind)-rank {
		return r, false
	}
	s, ok := SortKeyAt(o, kind, rank+skip)
	r.From = s
	return r, ok && !r.empty()
}

// CountBetween returns the number of elements in a range.
func CountBetween(o *object.Object, kind object.Kind, r SortKeyRange) int64 {
	if o == nil || o.Outline == nil {
		return int64(len(sortKeys(o, kind, r)))
	}
	return max(0, RankOf(o, kind, r.Below)-RankOf(o, kind, r.From))
}

// MemberRange is a lexicographic range of members.
type MemberRange struct{ Low, High Reach[string] }

// reaches reports whether a member is not below the range.
func (r *MemberRange) reaches(member string) bool {
	if r.Low.Beyond != 0 {
		return r.Low.Beyond < 0
	}
	c := strings.Compare(member, r.Low.At)
	return c > 0 || c == 0 && !r.Low.Excluded
}

// stays reports whether a member is not above the range.
func (r *MemberRange) stays(member string) bool {
	if r.High.Beyond != 0 {
		return r.High.Beyond > 0
	}
	c := strings.Compare(member, r.High.At)
	return c < 0 || c == 0 && !r.High.Excluded
}

// among returns the range of the members of one score.
func (r *MemberRange) among(score float64) SortKeyRange {
	var out SortKeyRange
	switch {
	case r.Low.Beyond != 0:
		out.From = scoreBound(score, r.Low.Beyond > 0)
	case r.Low.Excluded:
		out.From = ScoreSortKey(score, r.Low.At+"\x00")
	default:
		out.From = ScoreSortKey(score, r.Low.At)
	}
	switch {
	case r.High.Beyond != 0:
		out.Below = scoreBound(score, r.High.Beyond > 0)
	case r.High.Excluded:
		out.Below = ScoreSortKey(score, r.High.At)
	default:
		out.Below = ScoreSortKey(score, r.High.At+"\x00")
	}
	return out
}

// RangeOfMembers returns the sort keys of a lexicographic range, which is meant for sorted sets whose members all have
// the same score. With several scores it matches Redis: in the direction of the scan, it starts at the first member
// that reaches the range, and ends at the first beyond it.
func RangeOfMembers(o *object.Object, r MemberRange, reverse bool) SortKeyRange {
	first, ok := SortKeyAt(o, object.ZSet, 0)
	if !ok {
		return SortKeyRange{}
	}
	last, ok := SortKeyAt(o, object.ZSet, -1)
	if !ok {
		return SortKeyRange{}
	}
	if first.Score() == last.Score() {
		return r.among(first.Score())
	}
	if !r.reaches(last.Member()) || !r.stays(first.Member()) {
		return SortKeyRange{}
	}
	if reverse {
		return r.runDown(o)
	}
	return r.runUp(o)
}

func (r *MemberRange) runUp(o *object.Object) SortKeyRange {
	run := SortKeyRange{Below: MaxSortKey}
	for s := range Ascend(o, object.ZSet, "") {
		switch member := s.Member(); {
		case run.From == "" && !r.reaches(member):
		case !r.stays(member):
			run.Below = s
			if run.From == "" {
				run.Below = ""
			}
			return run
		case r.High.Beyond > 0:
			return SortKeyRange{s, MaxSortKey}
		case run.From == "":
			run.From = s
		}
	}
	if run.From == "" {
		return SortKeyRange{}
	}
	return run
}

func (r *MemberRange) runDown(o *object.Object) SortKeyRange {
	var run SortKeyRange
	for s := range Descend(o, object.ZSet, MaxSortKey) {
		switch member := s.Member(); {
		case run.Below == "" && !r.stays(member):
		case !r.reaches(member):
			return run
		case r.Low.Beyond < 0:
			return SortKeyRange{Below: s + "\x00"}
		default:
			if run.Below == "" {
				run.Below = s + "\x00"
			}
			run.From = s
		}
	}
	return run
}
