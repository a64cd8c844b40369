package keyspace

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/peers"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// flushBatch is how many keys a page of a flush has. They are deleted in one quorum round trip.
const flushBatch = 512

// flushRequest asks a node to delete a page of the keys that it holds. The response is the cursor of the next page.
type flushRequest struct {
	slots *engine.SlotSet
	db    int // negative for all
	from  uint64
	// lease is for how long after the request was sent a delete may start. Below transport.VersionKeyspace it is 0,
	// which asks for all pages.
	lease time.Duration
	hints bool // it asks for the keys of the node's hints instead; from transport.VersionFlushHints on
}

func (q flushRequest) encode() []byte {
	b := append(wire.AppendBool(peers.AppendSlots(nil, q.slots), q.db < 0), byte(max(0, q.db)))
	if q.lease == 0 {
		return b
	}
	b = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b, q.from), uint64(q.lease))
	if q.hints {
		return wire.AppendBool(b, true)
	}
	return b
}

func decodeFlushRequest(payload []byte) (flushRequest, error) {
	slots, rest, err := peers.DecodeSlots(payload)
	r := wire.NewReader(rest)
	all, q := r.Byte(), flushRequest{slots: slots}
	if q.db = int(r.Byte()); all == 1 {
		q.db = -1
	}
	if r.Len() > 0 {
		q.from, q.lease = r.Uint64(), time.Duration(r.Uint64())
		q.hints = q.lease > 0 && r.Len() > 0 && r.Bool()
	}
	if err != nil || !r.Done() || q.from >= peers.EndOfKeys || q.lease < 0 || (q.lease == 0 && q.from > 0) {
		return q, coordinator.ErrMalformed
	}
	return q, nil
}

// ServeFlush handles a KindFlush that was sent no earlier than at a time.
func (k *Keyspace) ServeFlush(payload []byte, sent time.Time) ([]byte, error) {
	if k.Peers.NeedsBootstrap() {
		return nil, peers.ErrBootstrapping
	}
	q, err := decodeFlushRequest(payload)
	if err == nil && q.from == 0 && !q.hints && !k.Serial.CatchUp(q.slots) {
		err = coordinator.ErrNoQuorum // an acknowledged write might survive
	}
	for more := true; more && err == nil; more = q.lease == 0 && q.from < peers.EndOfKeys {
		q.from, err = k.flushPage(q, sent)
	}
	return binary.BigEndian.AppendUint64(nil, q.from), err
}

// flushPage returns where to continue, which is the same page if its lease has expired.
func (k *Keyspace) flushPage(q flushRequest, sent time.Time) (next uint64, err error) {
	keys, next, err := k.keysToFlush(q)
	if err != nil {
		return 0, err
	}

	// Any primary may coordinate a delete, and only a node that has the value has the context that covers it.
	batch := make([]*coordinator.Command, len(keys))
	for i, key := range keys {
		batch[i] = KeyCommand("DEL", key, coordinator.Write|coordinator.Idempotent)
		batch[i].Silent = true // as in Redis
		if q.lease > 0 {
			batch[i].Before = sent.Add(q.lease)
		}
		if q.hints { // the primaries delete their own versions later, so those are not fetched
			batch[i].Quorum = ring.Quorum{R: 1, Strict: ring.Sloppy}
		}
	}
	k.executeWhileReconnecting(batch, sent)
	for _, c := range batch {
		if errors.Is(c.Err, coordinator.ErrLate) {
			next = q.from
		} else if c.Err != nil {
			return 0, fmt.Errorf("delete: %w", c.Err)
		}
	}

	if next == peers.EndOfKeys {
		k.awaitReplicas(k.Peers.Context())
	}
	return next, k.Peers.Context().Err()
}

// executeWhileReconnecting is ExecuteHere, repeated for the commands that were refused while peers may yet return.
func (k *Keyspace) executeWhileReconnecting(batch []*coordinator.Command, began time.Time) {
	reconnecting := func(c *coordinator.Command) bool { return errors.Is(c.Err, coordinator.ErrReconnecting) }
	ran := func(c *coordinator.Command) bool { return !errors.Is(c.Err, coordinator.ErrClusterDown) }
	k.ExecuteHere(batch)
	for slices.ContainsFunc(batch, reconnecting) && k.Peers.AwaitReconnection(began) {
		batch = slices.DeleteFunc(slices.Clone(batch), ran)
		for _, c := range batch {
			c.Err = nil
		}
		k.ExecuteHere(batch)
	}
}

// keysToFlush returns the keys of a page. It leaves most of the lease for deleting them.
func (k *Keyspace) keysToFlush(q flushRequest) (keys []object.Key, next uint64, err error) {
	scan := k.Store.Scan
	if q.hints {
		scan = k.Store.ScanHintObjects
	} else if q.db >= 0 {
		q.slots = k.narrowToDB(q.slots, uint8(q.db))
	}
	next, last, began := peers.EndOfKeys, peers.PositionOf(q.from), time.Now()
	err = scan(q.slots, last, func(at engine.Cursor, key object.Key, o *object.Object) bool {
		if at != last && (len(keys) >= flushBatch || (q.lease > 0 && time.Since(began) > q.lease/4)) {
			next = peers.CursorAt(at)
			return false
		}
		if !o.Tombstone() && (q.db < 0 || int(key.DB) == q.db) {
			keys = append(keys, key)
		}
		last = at
		return k.Peers.Context().Err() == nil
	})
	return keys, next, err
}

// awaitReplicas waits until the reachable nodes have applied what this node has sent them. A delete's quorum need not
// include the key's coordinator, which DBSIZE reads from, and which may receive the deleted write only after its own
// scan.
func (k *Keyspace) awaitReplicas(ctx context.Context) {
	nodes := k.Peers.Ring().Nodes()
	applied, requested := make(chan struct{}, len(nodes)), 0
	for _, node := range nodes {
		if node.ID != k.Peers.Self && k.Peers.Up(string(node.ID)) {
			requested++
			k.Coordinator.Probe(node.ID, func(bool) { applied <- struct{}{} })
		}
	}
	for range requested {
		select {
		case <-applied:
		case <-ctx.Done():
			return
		}
	}
}
