package kind

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/kindredkv/kindred/engine/object"
)

// held are the members of a sorted set in their order.
type held []SortKey

func (h held) object() *object.Object {
	return at(nil, 1, 10, func(e *object.Edit) {
		for _, s := range h {
			SetScore(e, []byte(s.Member()), s.Score())
		}
	})
}

func drawHeld(t *rapid.T, scores []float64) held {
	members := rapid.SliceOfNDistinct(rapid.StringMatching("[ab\x00]{0,3}"), 1, 12, rapid.ID).Draw(t, "members")
	var h held
	for _, m := range members {
		h = append(h, ScoreSortKey(rapid.SampledFrom(scores).Draw(t, "score"), m))
	}
	slices.Sort(h)
	return h
}

var fewScores = []float64{-2.5, -1, 0, 1, 1e300}

func drawScoreReach(t *rapid.T) Reach[float64] {
	return Reach[float64]{At: rapid.SampledFrom(fewScores).Draw(t, "reach"), Excluded: rapid.Bool().Draw(t, "excluded")}
}

func drawMemberReach(t *rapid.T) Reach[string] {
	return Reach[string]{
		At: rapid.StringMatching("[ab\x00]{0,3}").Draw(t, "reach"), Excluded: rapid.Bool().Draw(t, "excluded"),
		Beyond: rapid.SampledFrom([]int{0, 0, 0, -1, 1}).Draw(t, "beyond"),
	}
}

// compare checks what a range of h gives against the members that are to be in it.
func (h held) compare(t *rapid.T, o *object.Object, r SortKeyRange, within func(SortKey) bool) {
	var want []SortKey
	for _, s := range h {
		if within(s) {
			want = append(want, s)
		}
	}
	if n := CountBetween(o, object.ZSet, r); n != int64(len(want)) {
		t.Fatalf("%d between %q, want %q of %q", n, r, want, h)
	}
	skip, limit := rapid.Int64Range(0, 4).Draw(t, "skip"), rapid.Int64Range(-1, 20).Draw(t, "limit")
	for _, reverse := range []bool{false, true} {
		rest := want[min(int(skip), len(want)):]
		if limit >= 0 {
			rest = rest[:min(int(limit), len(rest))]
		}
		if got := slices.Collect(Between(o, object.ZSet, r, reverse, skip, limit)); !slices.Equal(got, rest) {
			t.Fatalf("%q from %d on, reverse %v, of %q, want %q", got, skip, reverse, h, rest)
		}
		slices.Reverse(want)
	}
}

func TestRangesOfScores(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		h := drawHeld(t, fewScores)
		low, high := drawScoreReach(t), drawScoreReach(t)
		h.compare(t, h.object(), RangeOfScores(low, high), func(s SortKey) bool {
			x := s.Score()
			return (x > low.At || x == low.At && !low.Excluded) && (x < high.At || x == high.At && !high.Excluded)
		})
	})
}

func TestRangesOfMembers(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		h := drawHeld(t, []float64{rapid.SampledFrom(fewScores).Draw(t, "the score")})
		r := MemberRange{drawMemberReach(t), drawMemberReach(t)}
		o := h.object()
		h.compare(t, o, RangeOfMembers(o, r, false),
			func(s SortKey) bool { return r.reaches(s.Member()) && r.stays(s.Member()) })
	})
}

func TestRangesOfRanks(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		h := drawHeld(t, fewScores)
		first, last := rapid.Int64Range(-15, 15).Draw(t, "first"), rapid.Int64Range(-15, 15).Draw(t, "last")
		o := h.object()
		n := int64(len(h))
		from, to := first, last
		if from < 0 {
			from += n
		}
		if to < 0 {
			to += n
		}
		want := slices.DeleteFunc(slices.Clone(h), func(s SortKey) bool {
			rank := int64(slices.Index(h, s))
			return rank < from || rank > to
		})
		skip, count := RankWindow(n, first, last)
		if got := slices.Collect(Between(o, object.ZSet, AllSortKeys, false, skip, count)); !slices.Equal(got, want) {
			t.Fatalf("%q, want %q of %q", got, want, h)
		}
	})
}

func TestEveryWindowOfAnInlineSortedSet(t *testing.T) {
	var h held
	for i := range 2*usualInline + 3 {
		h = append(h, ScoreSortKey(float64(i/3-5), fmt.Sprint(100+i)))
	}
	o, n := h.object(), int64(len(h))
	for rank, want := range h {
		if got, _ := SortKeyAt(o, object.ZSet, int64(rank)); got != want || RankOf(o, object.ZSet, got) != int64(rank) {
			t.Fatalf("rank %d has %q, want %q", rank, got, want)
		}
	}
	for _, reverse := range []bool{false, true} {
		for skip := range n + 1 {
			for limit := range n + 2 {
				got := slices.Collect(Between(o, object.ZSet, AllSortKeys, reverse, skip, limit))
				if want := h[skip:min(skip+limit, n)]; !slices.Equal(got, want) {
					t.Fatalf("%d from %d on, reverse %v: %q, want %q", limit, skip, reverse, got, want)
				}
			}
		}
		slices.Reverse(h)
	}
}

// With several scores a range of members is a run that ends at the first member beyond it.
func TestRangeOfMembersWithSeveralScores(t *testing.T) {
	h := held{
		ScoreSortKey(0, "b"), ScoreSortKey(1, "d"), ScoreSortKey(2, "a"), ScoreSortKey(3, "c"),
		ScoreSortKey(4, "e"), ScoreSortKey(5, "f"),
	}
	o := h.object()
	for _, c := range []struct {
		low, high string
		reverse   bool
		want      string
	}{
		{"a", "c", false, "[b]"}, {"b", "f", false, "[b d a c e f]"}, {"c", "e", false, "[d a c e]"},
		{"c", "e", true, "[e c]"},
		{"x", "z", false, "[]"}, {"0", "9", true, "[]"}, {"bb", "c", false, "[]"}, {"b", "bb", true, "[]"},
	} {
		r := RangeOfMembers(o, MemberRange{Reach[string]{At: c.low}, Reach[string]{At: c.high}}, c.reverse)
		var got []string
		for s := range Between(o, object.ZSet, r, c.reverse, 0, -1) {
			got = append(got, s.Member())
		}
		if fmt.Sprint(got) != c.want {
			t.Errorf("from %s to %s, reverse %v: %v, want %s", c.low, c.high, c.reverse, got, c.want)
		}
	}
}
