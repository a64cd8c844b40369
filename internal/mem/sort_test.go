package mem

import (
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func TestSortByPrefix(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		n := rapid.IntRange(0, 300).Draw(t, "length")
		got := rapid.SliceOfN(rapid.StringMatching(`(common)?[ab\x00]{0,6}`), n, n).Draw(t, "strings")
		// Strings that differ only in their last byte count as equal, and must keep their order.
		stem := func(s string) string { return s[:max(0, len(s)-1)] }
		compare := func(a, b string) int { return strings.Compare(stem(a), stem(b)) }
		want := slices.SortedStableFunc(slices.Values(got), compare)
		SortByPrefix(got, func(s string) uint64 { return PrefixOf(stem(s)) }, compare)
		if !slices.Equal(got, want) {
			t.Fatalf("%q, want %q", got, want)
		}
	})
}
