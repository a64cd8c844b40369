package keyspace

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/peers"
	"github.com/kindredkv/kindred/cluster/quorum"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// Operations on many keys ask each node about the slots that the asker sees it coordinate. The asker names the slots,
// so nodes that see different peers alive neither miss a slot nor count one twice.

// each sends a request about their slots to several nodes, this one included, and collects the answers. body is what
// stands behind the slots.
func (k *Keyspace) each(ctx context.Context, asked parts, kind uint8, body []byte) (map[part][]byte, error) {
	type answer struct {
		of  part
		out []byte
		err error
	}
	answers := make(chan answer, len(asked))
	for of, set := range asked {
		payload, kind := append(peers.AppendSlots(nil, set), body...), kind
		if of.hints {
			kind += peers.ToHints
		}
		if of.id == k.peers.Self {
			k.peers.Go(func() {
				out, err := k.Local(kind, payload)
				answers <- answer{of, out, err}
			})
			continue
		}
		k.peers.Call(string(of.id), kind, payload, k.timeoutFor(kind), func(r transport.Reply) {
			err := r.Err
			if err == nil && r.Status != coordinator.StatusOK {
				err = errors.New(string(r.Payload))
			}
			answers <- answer{of, r.Payload, err}
		})
	}
	out := make(map[part][]byte, len(asked))
	for range asked {
		select {
		case a := <-answers:
			if a.err != nil {
				return nil, fmt.Errorf("node %.8s: %w", a.of.id, a.err)
			}
			out[a.of] = a.out
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return out, nil
}

// timeoutFor bounds an operation: a flush writes every key.
func (k *Keyspace) timeoutFor(kind uint8) time.Duration {
	if kind == peers.KindFlush {
		return flushTimeout
	}
	return k.peers.Settings().Timeout
}

func (k *Keyspace) Local(kind uint8, payload []byte) ([]byte, error) {
	if k.peers.Lacks() {
		return nil, peers.ErrLacks
	}
	switch kind {
	case peers.KindScan, peers.KindScanHints:
		return k.serveScan(kind == peers.KindScanHints, payload)
	case peers.KindCount, peers.KindCountHints:
		return k.serveCount(kind == peers.KindCountHints, payload)
	case peers.KindRandom, peers.KindRandomHints:
		return k.serveRandom(kind == peers.KindRandomHints, payload)
	default:
		return nil, k.serveFlush(payload)
	}
}

// walk is how the copies that this node holds are visited, or the hints that it keeps.
func (k *Keyspace) walk(hints bool) func(*engine.SlotSet, engine.Place, func(engine.Place, object.Key, *object.Object) bool) error {
	if hints {
		return k.store.WalkHints
	}
	return k.store.Scan
}

// KeyCount is numbers of keys. Those that have expired and are not yet removed count, as in Redis.
type KeyCount struct {
	Keys int64
	// Expiring is how many of them have a deadline. Nodes of the first versions count none.
	Expiring int64
	// ExpiringFields is how many have a field with a deadline. Nodes of earlier releases count none.
	ExpiringFields int64
}

// Count counts the keys of a database. Slot is that of OneSlot. The choice is completed by the node's own.
func (k *Keyspace) Count(ctx context.Context, db uint8, scope Scope, slot object.Slot, choice quorum.Choice) (sum KeyCount, err error) {
	asked, err := k.scope(scope, slot, choice.Or(k.peers.Settings().Quorum))
	if err != nil {
		return sum, err
	}
	answers, err := k.each(ctx, asked, peers.KindCount, []byte{db})
	if err != nil {
		return sum, err
	}
	for _, a := range answers {
		r := wire.NewReader(a) // counts that an older node does not send are read as 0
		sum.Keys += int64(r.Uvarint())
		sum.Expiring += int64(r.Uvarint())
		sum.ExpiringFields += int64(r.Uvarint())
	}
	return sum, nil
}

func (k *Keyspace) serveCount(hints bool, payload []byte) ([]byte, error) {
	set, rest, err := peers.TakeSlots(payload)
	if err != nil || len(rest) != 1 {
		return nil, coordinator.ErrMalformed
	}
	if hints {
		count, err := k.store.CountHints(set, rest[0])
		return binary.AppendUvarint(nil, uint64(count)), err
	}
	out := binary.AppendUvarint(nil, uint64(max(0, k.store.Count(set, rest[0]))))
	out = binary.AppendUvarint(out, uint64(k.store.Expiring(set, rest[0])))
	return binary.AppendUvarint(out, uint64(k.store.ExpiringFields(set, rest[0]))), nil
}

// keysCounted is the number of keys in a reply of serveCount.
func keysCounted(reply []byte) uint64 {
	r := wire.NewReader(reply)
	return r.Uvarint()
}

// RandomKey is some key of a database; false when there is none.
func (k *Keyspace) RandomKey(ctx context.Context, db uint8, choice quorum.Choice) (string, bool, error) {
	asked, err := k.scope(Whole, 0, choice.Or(k.peers.Settings().Quorum))
	if err != nil {
		return "", false, err
	}
	counts, err := k.each(ctx, asked, peers.KindCount, []byte{db})
	if err != nil {
		return "", false, err
	}
	var total uint64
	for _, a := range counts {
		total += keysCounted(a)
	}
	// Nodes in the order of a draw weighted by their number of keys: one whose keys have all expired has none to give.
	for len(counts) > 0 && total > 0 {
		draw := rand.Uint64N(total)
		for of, a := range counts {
			count := keysCounted(a)
			if draw >= count {
				draw -= count
				continue
			}
			answers, err := k.each(ctx, parts{of: asked[of]}, peers.KindRandom, []byte{db})
			if err != nil {
				return "", false, err
			}
			if key := answers[of]; len(key) > 0 {
				return string(key[1:]), true, nil
			}
			total -= count
			delete(counts, of)
			break
		}
	}
	return "", false, nil
}
