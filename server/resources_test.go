package server

import (
	"runtime"
	"testing"
)

func TestSpareProcessor(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	for _, test := range []struct {
		variable     string
		before, want int
	}{{"", 2, 3}, {"", 1, 2}, {"", 4, 4}, {"2", 2, 2}} {
		t.Setenv("GOMAXPROCS", test.variable)
		runtime.GOMAXPROCS(test.before)
		var spare spareProcessor
		spare.set(true)
		spare.set(true)
		if got := runtime.GOMAXPROCS(0); got != test.want {
			t.Errorf("%+v: got %d", test, got)
		}
	}
}
