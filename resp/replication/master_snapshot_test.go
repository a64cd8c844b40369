package replication

import (
	"slices"
	"strconv"
	"strings"
	"testing"
)

// The slots of the hash tags b, c and a ascend. Keys that the readers disagree on come last in their page.
func TestScanDedupKeepsOnlyTheLastSlot(t *testing.T) {
	seen := scanDedup{}
	for _, page := range []struct{ names, want string }{
		{"{b}1 {b}2", "{b}1 {b}2"},
		{"", ""},
		{"{b}2 {c}1 {b}1 {b}3", "{c}1 {b}3"},
		{"{c}1 {c}2", "{c}2"},
		{"{c}1 {a}1 {a}1", "{a}1"},
	} {
		var got []string
		for _, key := range seen.of(0, strings.Fields(page.names)) {
			got = append(got, key.Name)
		}
		if !slices.Equal(got, strings.Fields(page.want)) {
			t.Errorf("of %q, %q are new, want %q", page.names, got, page.want)
		}
	}
	if len(seen) != 1 {
		t.Errorf("%v is kept", seen)
	}
}

// The time per key should not depend on the number of keys.
func BenchmarkScanDedupOfOneSlot(b *testing.B) {
	for _, keys := range []int{1 << 14, 1 << 18} {
		names := make([]string, keys)
		for i := range names {
			names[i] = "{tag}" + strconv.Itoa(i)
		}
		b.Run(strconv.Itoa(keys), func(b *testing.B) {
			for b.Loop() {
				seen := scanDedup{}
				for page := range slices.Chunk(names, readBatch) {
					seen.of(0, page)
				}
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*keys), "ns/key")
		})
	}
}
