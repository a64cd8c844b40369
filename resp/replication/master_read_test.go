package replication

import (
	"slices"
	"testing"
)

func TestBatchesFollowTheSizeOfValues(t *testing.T) {
	var r reader
	for _, c := range []struct {
		valueBytes int
		want       []int
	}{
		{100, []int{8, 16, 32, 64, 128, 256, 512, 512}},
		{1 << 20, []int{512, 8, 8}},
		{100 << 20, []int{8, 1, 1}},
		{0, []int{1, 2, 4}},
	} {
		var got []int
		for range c.want {
			n := r.limit()
			r.adapt(n, n*c.valueBytes)
			got = append(got, n)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("values of %d bytes: batches of %v, want %v", c.valueBytes, got, c.want)
		}
	}
}
