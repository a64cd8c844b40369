package engine

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/object"
)

// Replicas whose bounds on siblings differ, as they do while a new one is set node by node, are equal when they have
// seen the same.
func TestBoundsOnSiblingsLeaveReplicasEqual(t *testing.T) {
	key := object.Key{Name: "k"}
	for seed := range uint64(40) {
		rng := rand.New(rand.NewPCG(seed, 3))
		replicas := make([]*Store, 3)
		for i := range replicas {
			o := testOptions(t, disktest.New())
			o.Random = rand.New(rand.NewPCG(seed, uint64(i)))
			o.MaxSiblings = 1 + i
			replicas[i] = open(t, o)
		}
		bring := func(from, to *Store) {
			if o := raw(t, from, key); o != nil {
				do(t, to, key, func(access *Access) { access.Merge(key, o) })
			}
		}
		seen := []causal.Context{nil} // what clients know
		for tx := range 60 {
			at := replicas[rng.IntN(len(replicas))]
			know := seen[rng.IntN(len(seen))]
			switch rng.IntN(5) {
			case 0, 1:
				do(t, at, key,
					func(access *Access) { access.Edit(key).PutSeen(object.ValueCell, fmt.Append(nil, tx), know) })
			case 2:
				do(t, at, key, func(access *Access) {
					if o := access.Object(key); o != nil {
						access.Edit(key).Clear()
					}
				})
			case 3:
				if o := raw(t, at, key); o != nil {
					seen = append(seen, o.Context)
				}
			default:
				bring(at, replicas[rng.IntN(len(replicas))])
			}
		}
		for range 2 {
			for _, from := range replicas {
				for _, to := range replicas {
					bring(from, to)
				}
			}
		}
		want := raw(t, replicas[0], key)
		for i, s := range replicas {
			if got := raw(t, s, key); !bytes.Equal(object.Append(nil, got), object.Append(nil, want)) {
				t.Fatalf("seed %d: replica %d has\n%+v\nand not\n%+v", seed, i, got, want)
			}
			closeStore(t, s)
		}
	}
}
