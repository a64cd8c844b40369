package engine

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/testkit"
)

// TestRanksDuringWrites reads ranks while the elements of a sorted set and a list change.
func TestRanksDuringWrites(t *testing.T) {
	const members, rounds = 4000, 12
	s := openOrdered(t)
	keys := map[object.Kind]object.Key{object.ZSet: {Name: "{k}zset"}, object.List: {Name: "{k}list"}}
	var mu sync.Mutex // guards held, and pauses the writer
	held := map[object.Kind]map[string]bool{object.ZSet: {}, object.List: {}}
	toggle := func(access *Access, n int) {
		sortKey := kind.ScoreSortKey(float64(n%100), fmt.Sprint(n))
		there := held[object.ZSet][string(sortKey)]
		held[object.ZSet][string(sortKey)] = !there
		position := fmt.Sprintf("%018d", n)
		held[object.List][position] = !there
		name := object.CellName([]byte{byte(object.List)}) + object.CellName(position)
		e, l := access.Edit(keys[object.ZSet]), access.Edit(keys[object.List])
		if there {
			kind.RemoveScored(e, []byte(sortKey.Member()))
			l.Remove(name)
		} else {
			kind.SetScore(e, []byte(sortKey.Member()), sortKey.Score())
			l.Put(name, []byte("v"))
		}
	}
	do(t, s, keys[object.ZSet], func(access *Access) {
		for n := range members {
			toggle(access, 2*n)
		}
	})
	stop := make(chan struct{})
	var writer sync.WaitGroup
	writer.Go(func() {
		rng := rand.New(rand.NewPCG(testkit.Seed, 1))
		for {
			select {
			case <-stop:
				return
			default:
			}
			mu.Lock()
			do(t, s, keys[object.ZSet], func(access *Access) {
				for range 1 + rng.IntN(3) {
					toggle(access, rng.IntN(2*members))
				}
			})
			mu.Unlock()
		}
	})
	for range rounds {
		for k, key := range keys {
			inView(t, s, key, func(access *Access) {
				o := access.Object(key)
				if got := kind.RankOf(o, k, kind.MaxSortKey); got != o.Count(k) {
					t.Errorf("%v: the end has rank %d of %d", k, got, o.Count(k))
				}
			})
			mu.Lock()
			var sortKeys []string
			for sortKey, there := range held[k] {
				if there {
					sortKeys = append(sortKeys, sortKey)
				}
			}
			slices.Sort(sortKeys)
			inView(t, s, key, func(access *Access) {
				o := access.Object(key)
				for i := 0; i < len(sortKeys); i += 1 + len(sortKeys)/40 {
					if got := kind.RankOf(o, k, kind.SortKey(sortKeys[i])); got != int64(i) {
						t.Errorf("%v: the rank of %q is %d, want %d", k, sortKeys[i], got, i)
					}
				}
			})
			mu.Unlock()
		}
	}
	close(stop)
	writer.Wait()
}
