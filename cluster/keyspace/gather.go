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
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// A keyspace operation sends each node a request for the slots that the sender believes it coordinates. The request
// names the slots, so nodes that disagree on who is up neither miss a slot nor count one twice.

// gather sends a request to each target, possibly including this node, and collects the responses. body follows the
// slot set in the payload.
func (k *Keyspace) gather(ctx context.Context, requested targets, kind uint8, body []byte) (map[target][]byte, error) {
	type response struct {
		of  target
		out []byte
		err error
	}
	responses := make(chan response, len(requested))
	for to, set := range requested {
		payload, kind := append(peers.AppendSlots(nil, set), body...), kind
		if to.hints {
			kind += peers.ToHints
		}
		if to.id == k.peers.Self {
			k.peers.Go(func() {
				out, err := k.Local(kind, payload)
				responses <- response{to, out, err}
			})
			continue
		}
		k.peers.Call(string(to.id), kind, payload, k.timeoutFor(kind), func(r transport.Reply) {
			err := r.Err
			if err == nil && r.Status != coordinator.StatusOK {
				err = errors.New(string(r.Payload))
			}
			responses <- response{to, r.Payload, err}
		})
	}
	out := make(map[target][]byte, len(requested))
	for range requested {
		select {
		case a := <-responses:
			if a.err != nil {
				return nil, nodeError{a.of.id, a.err}
			}
			out[a.of] = a.out
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return out, nil
}

// nodeError is the failure of one node's part of an operation.
type nodeError struct {
	node ring.NodeID
	err  error
}

func (e nodeError) Error() string { return fmt.Sprintf("node %.8s: %v", e.node, e.err) }
func (e nodeError) Unwrap() error { return e.err }

// maxFailovers bounds the repeats of a read while links flap.
const maxFailovers = 3

// withFailover repeats a read if a node has failed it and the assignment has changed. A flush must not use it: the lost
// node may still be deleting keys after the reply.
func (k *Keyspace) withFailover(read func() error) error {
	for failovers := 0; ; failovers++ {
		generation := k.peers.Generation()
		err := read()
		if _, ofNode := errors.AsType[nodeError](err); !ofNode || failovers == maxFailovers {
			return err
		}
		if k.peers.Generation() == generation { // a request can fail just before its node counts as lost
			k.peers.Sleep(k.peers.Settings().HedgeDelay)
		}
		if k.peers.Generation() == generation {
			return err
		}
	}
}

// timeoutFor returns the timeout of a request. A flush needs longer, since it writes every key.
func (k *Keyspace) timeoutFor(kind uint8) time.Duration {
	if kind == peers.KindFlush {
		return flushTimeout
	}
	return k.peers.Settings().Timeout
}

// Local serves a keyspace request from this node's store.
func (k *Keyspace) Local(kind uint8, payload []byte) ([]byte, error) {
	if k.peers.NeedsBootstrap() {
		return nil, peers.ErrBootstrapping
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

// scanFunc visits the objects of a set of slots, from a position on, until the visitor returns false.
type scanFunc func(*engine.SlotSet, engine.Cursor, func(engine.Cursor, object.Key, *object.Object) bool) error

// scanner returns the function that scans this node's replicas, or its hints.
func (k *Keyspace) scanner(hints bool) scanFunc {
	if hints {
		return k.store.ScanHintObjects
	}
	return k.store.Scan
}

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
			responses, err = k.gather(ctx, requested, peers.KindCount, []byte{db})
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

// RandomKey returns a random key of a database, or false if there is none.
func (k *Keyspace) RandomKey(ctx context.Context, db uint8, choice ring.Quorum) (key string, found bool, err error) {
	err = k.withFailover(func() (err error) {
		key, found, err = k.drawKey(ctx, db, choice)
		return err
	})
	return key, found, err
}

func (k *Keyspace) drawKey(ctx context.Context, db uint8, choice ring.Quorum) (string, bool, error) {
	requested, err := k.scope(Whole, 0, choice.Or(k.peers.Settings().Quorum))
	if err != nil {
		return "", false, err
	}
	counts, err := k.gather(ctx, requested, peers.KindCount, []byte{db})
	if err != nil {
		return "", false, err
	}
	var total uint64
	for _, a := range counts {
		total += keysCounted(a)
	}
	// Try the nodes in random order, weighted by key count: a node whose keys have all expired returns none.
	for len(counts) > 0 && total > 0 {
		draw := rand.Uint64N(total)
		for to, a := range counts {
			count := keysCounted(a)
			if draw >= count {
				draw -= count
				continue
			}
			responses, err := k.gather(ctx, targets{to: requested[to]}, peers.KindRandom, []byte{db})
			if err != nil {
				return "", false, err
			}
			if key := responses[to]; len(key) > 0 {
				return string(key[1:]), true, nil
			}
			total -= count
			delete(counts, to)
			break
		}
	}
	return "", false, nil
}
