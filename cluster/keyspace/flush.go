package keyspace

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/peers"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

const (
	// flushTimeout bounds a flush of a large cluster.
	flushTimeout = 10 * time.Minute
	// flushBatch is how many keys a flush deletes in one quorum round trip.
	flushBatch = 512
)

// Flush removes all keys of a database, or of all databases if db is negative. A standalone node clears its store,
// unless other databases have keys. Otherwise each reachable primary, coordinators first, deletes the keys it holds
// with ordinary deletes. A write that none of them has seen, such as one across a partition, survives.
func (k *Keyspace) Flush(ctx context.Context, db int) error {
	if len(k.peers.Ring().Nodes()) == 1 && !k.coordinator.Journal.On() {
		if db < 0 {
			return k.store.Clear()
		}
		if cleared, err := k.store.ClearOnly(uint8(db)); cleared || err != nil {
			return err
		}
	}
	k.flushing() // once, rather than per key
	id := rand.Uint64()
	k.store.LogMessage(FlushMarker{ID: id, DB: db}.Encode())
	defer k.store.LogMessage(FlushMarker{ID: id, DB: db, End: true}.Encode())
	// Use a strict quorum: a fallback could delete only its hints, yet OK would mean that every key is gone.
	requested, err := k.scope(Whole, 0, ring.Quorum{Strict: ring.Strict})
	if err != nil {
		return err
	}
	body := []byte{1, 0} // the all-databases flag, then the database
	if db >= 0 {
		body = []byte{0, byte(db)}
	}
	if _, err = k.gather(ctx, requested, peers.KindFlush, body); err != nil {
		return err
	}
	// A node that was down may coordinate its slots before it has the writes it missed, so the other primaries then
	// delete what remains.
	others := k.chooseReaders(requested, math.MaxInt)
	for to, set := range requested {
		others[to] = others[to].Without(set)
	}
	_, err = k.gather(ctx, others, peers.KindFlush, body)
	return err
}

// serveFlush deletes this node's keys in the requested slots.
func (k *Keyspace) serveFlush(payload []byte) error {
	set, remainder, err := peers.DecodeSlots(payload)
	if err != nil || len(remainder) != 2 {
		return coordinator.ErrMalformed
	}
	var keys []object.Key
	from, more := engine.Cursor{}, true
	for more {
		keys, more = keys[:0], false
		err := k.store.Scan(set, from, func(p engine.Cursor, key object.Key, o *object.Object) bool {
			if len(keys) >= flushBatch && p != from {
				from, more = p, true
				return false
			}
			if !o.Tombstone() && (remainder[0] == 1 || key.DB == remainder[1]) {
				keys = append(keys, key)
			}
			from = p
			return k.peers.Context().Err() == nil
		})
		if err == nil {
			err = k.deleteAll(keys)
		}
		if err != nil {
			return err
		}
	}
	k.awaitReplicas()
	return k.peers.Context().Err()
}

// awaitReplicas waits until the reachable nodes have applied what this node has sent them. A delete's quorum need not
// include the key's coordinator, which DBSIZE reads from, and which may receive the deleted write only after its own
// scan.
func (k *Keyspace) awaitReplicas() {
	nodes := k.peers.Ring().Nodes()
	applied, requested := make(chan struct{}, len(nodes)), 0
	for _, node := range nodes {
		if node.ID != k.peers.Self && k.peers.Up(string(node.ID)) {
			requested++
			k.coordinator.Probe(node.ID, func(bool) { applied <- struct{}{} })
		}
	}
	for range requested {
		select {
		case <-applied:
		case <-k.peers.Context().Done():
			return
		}
	}
}

// KeyCommand builds an internal command on one key.
func KeyCommand(name string, key object.Key, mode coordinator.Mode) *coordinator.Command {
	return &coordinator.Command{
		Args:     [][]byte{[]byte(name), []byte(key.Name)},
		FirstKey: 1, LastKey: 1, KeyStep: 1,
		Slot: key.Slot(), DB: key.DB, Proto: 2, Mode: mode,
	}
}

// ExecuteHere runs commands on one key each with this node as their coordinator, and waits for them. Those on serial
// keys go to their leaders instead.
func (k *Keyspace) ExecuteHere(batch []*coordinator.Command) {
	var ordinary, serial []*coordinator.Command
	for _, c := range batch {
		if !k.store.Standalone() && k.storesSerial(c.Key(1)) {
			serial = append(serial, c)
		} else {
			ordinary = append(ordinary, c)
		}
	}
	ended := make(chan struct{}, 1)
	done := func() { ended <- struct{}{} }
	if len(ordinary) > 0 {
		if finished := k.coordinator.Execute(ordinary, done); !finished {
			<-ended
		}
	}
	if len(serial) > 0 {
		k.serial.Execute(serial, done)
		<-ended
	}
}

// isSerial reports whether a key is under a pattern, or has been written serially.
func (k *Keyspace) isSerial(key object.Key, o *object.Object) bool {
	return k.serial.Matches(key) || engine.WrittenSerially(o)
}

// deleteAll deletes keys that this node holds, as DEL does. Any primary may coordinate a delete, and only a node that
// has the value has the context that covers it.
func (k *Keyspace) deleteAll(keys []object.Key) error {
	if len(keys) == 0 {
		return nil
	}
	batch := make([]*coordinator.Command, len(keys))
	for i, key := range keys {
		batch[i] = KeyCommand("DEL", key, coordinator.Write|coordinator.Idempotent)
		batch[i].Silent = true // as in Redis
	}
	k.ExecuteHere(batch)
	for _, c := range batch {
		if c.Err != nil {
			return fmt.Errorf("delete: %w", c.Err)
		}
	}
	return nil
}

// storesSerial is isSerial for the stored object.
func (k *Keyspace) storesSerial(key object.Key) bool {
	o, _ := k.store.Peek(key) // if the store has failed, so will what follows
	return k.isSerial(key, o)
}
