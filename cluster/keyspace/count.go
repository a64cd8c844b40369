package keyspace

import (
	"context"
	"encoding/binary"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/peers"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// KeyCount holds key counts. As in Redis, they include expired keys that have not been removed yet.
type KeyCount struct {
	Keys int64
	// Expiring is how many of them have a deadline. The oldest nodes report 0.
	Expiring int64
	// ExpiringFields is how many have a field with a deadline. Older nodes report 0.
	ExpiringFields int64
}

// Count counts the keys of a database. slot applies to scope OneSlot. Unset parts of choice default to the node's
// settings.
func (k *Keyspace) Count(
	ctx context.Context, db uint8, scope Scope, slot object.Slot, choice ring.Quorum,
) (sum KeyCount, err error) {
	var responses map[target][]byte
	err = k.withFailover(func() error {
		requested, err := k.scope(scope, slot, choice.Or(k.peers.Settings().Quorum))
		if err == nil {
			_, responses, err = k.gather(ctx, requested, peers.KindCount, []byte{db})
		}
		return err
	})
	for _, a := range responses {
		r := wire.NewReader(a) // counts that an older node does not send are read as 0
		sum.Keys += int64(r.Uvarint())
		sum.Expiring += int64(r.Uvarint())
		sum.ExpiringFields += int64(r.Uvarint())
	}
	return sum, err
}

func (k *Keyspace) serveCount(hints bool, payload []byte) ([]byte, error) {
	set, remainder, err := peers.DecodeSlots(payload)
	if err != nil || len(remainder) != 1 {
		return nil, coordinator.ErrMalformed
	}
	if hints {
		count, err := k.store.CountHints(set, remainder[0])
		return binary.AppendUvarint(nil, uint64(count)), err
	}
	out := binary.AppendUvarint(nil, uint64(max(0, k.store.Count(set, remainder[0]))))
	out = binary.AppendUvarint(out, uint64(k.store.Expiring(set, remainder[0])))
	return binary.AppendUvarint(out, uint64(k.store.ExpiringFields(set, remainder[0]))), nil
}

// keysCounted returns the number of keys in a response from serveCount.
func keysCounted(reply []byte) uint64 {
	r := wire.NewReader(reply)
	return r.Uvarint()
}
