package server

import (
	"slices"
	"testing"
)

func TestMemoryIsReturnedWhenDataShrinks(t *testing.T) {
	for _, c := range []struct {
		name      string
		megabytes []int64 // the last value repeats
		want      []int
	}{
		{"flushed", []int64{100, 200, 0}, []int{2, 3, 5, 9, 17, 33, 65}},
		{"steady", []int64{200, 150, 200, 120}, nil},
		{"small", []int64{20, 0}, nil},
	} {
		var s shrinking
		var got []int
		for i := range 300 {
			if s.observe(c.megabytes[min(i, len(c.megabytes)-1)] << 20) {
				got = append(got, i)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: returned at samples %v, want %v", c.name, got, c.want)
		}
	}
}
