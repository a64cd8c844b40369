package transaction

import (
	"strconv"
	"testing"

	"github.com/kindredkv/kindred/resp/frontend"
)

func TestWatchingAgainKeepsTheFirstVersionAndNoMore(t *testing.T) {
	for _, keys := range []int{1, 10, 1000} {
		var all []frontend.Watched
		for round := range 50 {
			for i := range keys {
				all = addWatched(all, []frontend.Watched{{Name: strconv.Itoa(i), Version: []byte{byte(round)}}})
			}
		}
		if len(all) > 3*keys || (keys <= 10 && len(all) != keys) {
			t.Errorf("%d keys have %d entries", keys, len(all))
		}
		for i, w := range all[:keys] {
			if w.Name != strconv.Itoa(i) || w.Version[0] != 0 {
				t.Fatalf("entry %d of %d is %v", i, keys, w)
			}
		}
	}
}
