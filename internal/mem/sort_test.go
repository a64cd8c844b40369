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
		want := slices.Sorted(slices.Values(got))
		SortByPrefix(got, PrefixOf, strings.Compare)
		if !slices.Equal(got, want) {
			t.Fatalf("%q, want %q", got, want)
		}
	})
}
