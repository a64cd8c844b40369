package eval

import (
	"testing"

	"github.com/kindredkv/kindred/resp/script"
)

func TestFindingAFunctionAllocatesNothing(t *testing.T) {
	x, name := newLibraryIndex(), []byte("take_lock")
	x.add(&script.Library{Name: "locks", Functions: []script.Function{{Name: string(name)}}})
	allocations := testing.AllocsPerRun(100, func() {
		if _, ok := x.function(name); !ok {
			t.Error("the function was not found")
		}
	})
	if allocations > 0 {
		t.Errorf("%v allocations", allocations)
	}
}
