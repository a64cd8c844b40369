package keyspace

import (
	"math/rand/v2"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/peers"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/merkle"
	"github.com/kindredkv/kindred/engine/object"
)

// serveRandom answers with 1 and the name of a key, or with nothing. Slots are drawn by how many keys they have.
func (k *Keyspace) serveRandom(hints bool, payload []byte) ([]byte, error) {
	set, rest, err := peers.TakeSlots(payload)
	if err != nil || len(rest) != 1 {
		return nil, coordinator.ErrMalformed
	}
	db := rest[0]
	if n := k.store.Count(set, db); n > 0 && !hints {
		if slot, ok := k.store.SlotAt(set, db, rand.Int64N(n)); ok {
			one := &engine.SlotSet{}
			one.Add(slot)
			if out, err := k.draw(hints, one, slot, db); out != nil || err != nil {
				return out, err
			}
		}
	}
	// All keys there have expired.
	return k.draw(hints, set, object.Slot(rand.IntN(object.Slots)), db)
}

// drawnFrom is how many keys one is drawn from. The next one behind a random place would more often be one behind a gap.
const drawnFrom = 32

// draw draws a key among the next behind a random place of a slot. It is nil when there is none in the whole set.
func (k *Keyspace) draw(hints bool, set *engine.SlotSet, slot object.Slot, db uint8) ([]byte, error) {
	start := engine.Place{Slot: slot, At: merkle.Position(rand.Uint64N(1 << merkle.PositionBits))}
	now, around := k.now().UnixMilli(), false
	var out []byte
	seen := 0
	visit := func(at engine.Place, key object.Key, o *object.Object) bool {
		if around && (at.Slot > start.Slot || at.Slot == start.Slot && at.At >= start.At) {
			return false
		}
		if key.DB != db || isGone(o, now) {
			return true
		}
		if seen++; rand.IntN(seen) == 0 {
			out = append(append(out[:0], 1), key.Name...)
		}
		return seen < drawnFrom
	}
	walk := k.walk(hints)
	err := walk(set, start, visit)
	if around = true; err == nil && seen < drawnFrom {
		err = walk(set, engine.Place{}, visit)
	}
	return out, err
}
