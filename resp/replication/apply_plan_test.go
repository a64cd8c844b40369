package replication

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/kindredkv/kindred/engine/object"
)

func drawEntries(r *rand.Rand, slots int) (queue []*entry) {
	for i := range 300 {
		e := &entry{unit: &Unit{End: int64(i)}, bytes: r.IntN(groupBytes / 8)}
		for _, slot := range r.Perm(slots)[:max(1, r.IntN(6)-2)] {
			e.checkpoints = append(e.checkpoints, Checkpoint{Slot: object.Slot(slot)})
		}
		switch e.keys = len(e.checkpoints); {
		case r.IntN(30) == 0:
			e.keys += r.IntN(2 * groupKeys)
		case r.IntN(30) == 0 && e.keys == 1:
			e.value = &largeValue{}
		}
		queue = append(queue, e)
	}
	return queue
}

func TestRoundsKeepTheOrderOfEachSlot(t *testing.T) {
	for seed := range uint64(200) {
		queue, latest := drawEntries(rand.New(rand.NewPCG(seed, 0)), 3+int(seed)), map[Checkpoint]int64{}
		for first := 0; first >= 0; first = slices.IndexFunc(queue, func(e *entry) bool { return !e.done }) {
			owners := map[Checkpoint]*group{}
			for _, g := range planRound(queue) {
				keys, bytes := 0, 0
				for _, e := range g.entries {
					keys, bytes = keys+e.keys, bytes+e.bytes
					if e.done || (len(g.entries) > 1 && (keys > groupKeys || bytes > groupBytes || e.value != nil)) {
						t.Fatalf("seed %d: unit %d does not belong in its group", seed, e.unit.End)
					}
					for _, at := range e.checkpoints {
						if owner := owners[at]; (owner != nil && owner != g) || latest[at] > e.unit.End {
							t.Fatalf("seed %d: unit %d is out of order in slot %d", seed, e.unit.End, at.Slot)
						}
						owners[at], latest[at] = g, e.unit.End
					}
					e.done = true
				}
			}
			if !queue[first].done {
				t.Fatalf("seed %d: a round has left out its first unit", seed)
			}
		}
	}
}
