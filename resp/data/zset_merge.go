package data

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
	"github.com/kindredkv/kindred/resp/command"
)

// scoredMember is a member of a sorted set, or of the result of combining some.
type scoredMember struct {
	member string
	score  float64
}

// inOrder sorts members as a sorted set has them.
func inOrder(list []scoredMember) []scoredMember {
	slices.SortFunc(list, func(a, b scoredMember) int {
		return cmp.Or(cmp.Compare(a.score, b.score), strings.Compare(a.member, b.member))
	})
	return list
}

// scores is a sorted set that is read for a combination, or a set, whose members all have the score 1.
type scores interface {
	size() int64
	score(member string) (float64, bool)
	each(visit func(member string, score float64) bool)
}

// localScores is a sorted set in the store. Its object is nil if the key does not exist.
type localScores struct {
	*object.Object
	kind object.Kind
}

func (s localScores) size() int64 { return count(s.Object, s.kind) }

func (s localScores) score(member string) (float64, bool) {
	if s.kind == object.Set {
		return 1, kind.HasMember(s.Object, []byte(member))
	}
	return kind.Score(s.Object, []byte(member))
}

func (s localScores) each(visit func(string, float64) bool) {
	if s.Object == nil {
		return
	}
	for el := range kind.Elements(s.Object, s.kind, 0) {
		score := 1.0
		if s.kind == object.ZSet {
			score = el.Score()
		}
		if !visit(el.Name, score) {
			return
		}
	}
}

// merger is a way to combine sorted sets.
type merger uint8

const (
	mergeUnion merger = iota
	mergeInter
	mergeDiff
)

// mergeQuery describes a union, intersection or difference of sorted sets.
type mergeQuery struct {
	how       merger
	weights   []float64 // nil: all 1
	aggregate func(a, b float64) float64
	counts    bool // AGGREGATE COUNT: every score is taken for 1
	scores    bool
	limit     int64 // of a count
}

// plus adds as Redis does: opposite infinities give 0.
func plus(a, b float64) float64 { return orZero(a + b) }

// lesser and greater return a if b is NaN.
func lesser(a, b float64) float64 {
	if b < a {
		return b
	}
	return a
}

func greater(a, b float64) float64 {
	if b > a {
		return b
	}
	return a
}

func orZero(score float64) float64 {
	if math.IsNaN(score) {
		return 0
	}
	return score
}

// parseMerge parses the options after the keys. counts is set for ZINTERCARD.
func parseMerge(args [][]byte, how merger, keys int, stores, counts bool) (q mergeQuery, failure string) {
	q = mergeQuery{how: how, aggregate: plus, limit: math.MaxInt64}
	weighs := how != mergeDiff && !counts
	for len(args) > 0 {
		used := 0
		switch {
		case weighs && len(args) > keys && command.EqualFold(args[0], "weights"):
			q.weights, used = nil, 1+keys
			for _, arg := range args[1 : 1+keys] {
				weight, ok := kind.ParseScore(arg)
				if !ok {
					return q, "ERR weight value is not a float"
				}
				q.weights = append(q.weights, weight)
			}
		case weighs && len(args) > 1 && command.EqualFold(args[0], "aggregate"):
			q.counts, used = command.EqualFold(args[1], "count"), 2
			switch {
			case q.counts || command.EqualFold(args[1], "sum"):
				q.aggregate = plus
			case command.EqualFold(args[1], "min"):
				q.aggregate = lesser
			case command.EqualFold(args[1], "max"):
				q.aggregate = greater
			default:
				return q, command.ErrSyntax
			}
		case !stores && !counts && command.EqualFold(args[0], "withscores"):
			q.scores, used = true, 1
		case counts && len(args) > 1 && command.EqualFold(args[0], "limit"):
			n, ok := wire.ParseInt(args[1])
			if !ok || n < 0 {
				return q, "ERR LIMIT can't be negative"
			}
			q.limit, used = n, 2
			if n == 0 {
				q.limit = math.MaxInt64
			}
		default:
			return q, command.ErrSyntax
		}
		args = args[used:]
	}
	return q, ""
}

// unitScores is a sorted set whose members all have the score 1.
type unitScores struct{ scores }

func (s unitScores) score(member string) (float64, bool) {
	_, ok := s.scores.score(member)
	return 1, ok
}

func (s unitScores) each(visit func(string, float64) bool) {
	s.scores.each(func(member string, _ float64) bool { return visit(member, 1) })
}

// weighted is a sorted set with what its scores are multiplied by.
type weighted struct {
	scores
	weight float64
}

func (w *weighted) of(score float64) float64 { return orZero(w.weight * score) }

// of is the combination of sorted sets, in no order.
func (q *mergeQuery) of(sets []scores) []scoredMember {
	list := make([]weighted, len(sets))
	for i, s := range sets {
		if q.counts {
			s = unitScores{s}
		}
		list[i] = weighted{s, 1}
		if q.weights != nil {
			list[i].weight = q.weights[i]
		}
	}
	if q.how != mergeDiff {
		// The smallest first: it bounds an intersection. Sums are taken in this order, for they may be inexact.
		slices.SortStableFunc(list, func(a, b weighted) int { return cmp.Compare(a.size(), b.size()) })
	}
	switch q.how {
	case mergeUnion:
		return q.union(list)
	case mergeInter:
		var out []scoredMember
		q.inter(list, func(m scoredMember) bool {
			out = append(out, m)
			return true
		})
		return out
	default:
		return diff(list)
	}
}

func (q *mergeQuery) union(list []weighted) []scoredMember {
	var out []scoredMember
	indexes := map[string]int{}
	for i := range list {
		w := &list[i]
		w.each(func(member string, score float64) bool {
			if at, ok := indexes[member]; ok {
				out[at].score = q.aggregate(out[at].score, w.of(score))
				return true
			}
			member = strings.Clone(member)
			indexes[member] = len(out)
			out = append(out, scoredMember{member, w.of(score)})
			return true
		})
	}
	return out
}

// inter yields an intersection of sets, of which the smallest comes first.
func (q *mergeQuery) inter(list []weighted, yield func(scoredMember) bool) {
	list[0].each(func(member string, score float64) bool {
		sum := list[0].of(score)
		for i := range list[1:] {
			w := &list[1+i]
			other, ok := w.score(member)
			if !ok {
				return true
			}
			sum = q.aggregate(sum, w.weight*other) // not w.of: Redis makes 0 of infinity times 0 only in the first
		}
		return yield(scoredMember{strings.Clone(member), sum})
	})
}

func diff(list []weighted) (out []scoredMember) {
	list[0].each(func(member string, score float64) bool {
		for i := range list[1:] {
			if _, ok := list[1+i].score(member); ok {
				return true
			}
		}
		out = append(out, scoredMember{strings.Clone(member), score})
		return true
	})
	return out
}

// count is the size of the intersection, up to the limit.
func (q *mergeQuery) count(sets []scores) (n int64) {
	list := make([]weighted, len(sets))
	for i, s := range sets {
		list[i] = weighted{s, 1}
	}
	slices.SortStableFunc(list, func(a, b weighted) int { return cmp.Compare(a.size(), b.size()) })
	q.inter(list, func(scoredMember) bool {
		n++
		return n < q.limit
	})
	return n
}
