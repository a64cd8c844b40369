package coordinator

import (
	"math"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/kindredkv/kindred/engine/object"
)

// Lookups agree with a search of all entries, whenever the index is built and dropped.
func TestInDoubtLookups(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		u := inDoubtSet{begun: time.Now().Add(-time.Second)}
		keys := rapid.SampledFrom([]object.Key{{Name: "a"}, {Name: "b"}, {Name: "c"}, {DB: 1, Name: "a"}})
		var open []*inDoubtEntry
		pick := func(t *rapid.T) int {
			if len(open) == 0 {
				t.Skip() // rapid picks another action
			}
			return rapid.IntRange(0, len(open)-1).Draw(t, "entry")
		}
		t.Repeat(map[string]func(*rapid.T){
			"add": func(t *rapid.T) {
				d := u.alloc()
				d.before, d.keys = math.MaxInt64, rapid.SliceOfN(keys, 1, 4).Draw(t, "keys")
				u.add(d)
				open = append(open, d)
			},
			"expire": func(t *rapid.T) { u.expire(open[pick(t)]) },
			"end": func(t *rapid.T) {
				i := pick(t)
				u.end(open[i])
				open = slices.Delete(open, i, i+1)
			},
			"look up": func(t *rapid.T) {
				key, contains, blocked := keys.Draw(t, "key"), false, false
				for _, d := range open {
					if slices.Contains(d.keys, key) {
						contains, blocked = true, blocked || d.before == 0
					}
				}
				if u.contains(key) != contains || u.blocked(key) != blocked {
					t.Fatalf("want contains %t and blocked %t", contains, blocked)
				}
			},
		})
	})
}
