package replication

import (
	"math/rand/v2"
	"testing"

	"github.com/kindredkv/kindred/cluster/keyspace"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/changelog"
)

// marker logs a marker of a flush at a store. A flush's deletes are writes like any other in the model.
func (m *model) marker(store int, marker keyspace.FlushMarker) {
	m.writes++ // its own time
	m.logs[store] = append(m.logs[store], changelog.Record{
		Kind: changelog.Message, Time: causal.Time(m.writes), Changes: []changelog.Change{{Effect: marker.Encode()}},
	})
}

// Whatever is written during flushes, which may overlap, the replica ends with what the stores have.
func TestMirrorIsExactAcrossFlushes(t *testing.T) {
	for seed := range uint64(6000) {
		r, m := rand.New(rand.NewPCG(seed, 0)), &model{t: t, mirror: newMirror(), slow: seed&1 != 0}
		var running [2]*keyspace.FlushMarker // by the store that began it
		toggle := func(store int) {
			if running[store] == nil {
				running[store] = &keyspace.FlushMarker{ID: r.Uint64(), DB: r.IntN(3) - 1}
				m.marker(store, *running[store])
				return
			}
			running[store].End = true
			m.marker(store, *running[store])
			running[store] = nil
		}
		for limit := 1 + r.IntN(50); m.writes < limit; {
			m.round(r, func() {
				if r.IntN(4) == 0 {
					toggle(r.IntN(2))
				} else {
					m.write(r.IntN(3), r.IntN(2))
				}
				for range r.IntN(5) {
					m.merge(r.IntN(3), r.IntN(3), r.IntN(2))
				}
			})
		}
		for store := range running {
			if running[store] != nil {
				toggle(store)
			}
		}
		m.finish(r)
	}
}
