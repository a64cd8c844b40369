package keyspace

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/peers"
	"github.com/kindredkv/kindred/cluster/quorum"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

const (
	// flushTimeout bounds a flush of a large cluster.
	flushTimeout = 10 * time.Minute
	// flushBatch is how many keys a flush removes under one round of quorums.
	flushBatch = 512
)

// Flush removes all keys of a database, or of all databases when db is negative. A node that is alone empties its
// store, unless other databases have keys. Otherwise each primary that can be reached deletes what it holds, the coordinators first, like any other delete:
// what nobody here has seen, such as a write on the other side of a partition, stays.
func (k *Keyspace) Flush(ctx context.Context, db int) error {
	if len(k.peers.Ring().Nodes()) == 1 {
		if db < 0 {
			return k.store.Clear()
		}
		if cleared, err := k.store.ClearOnly(uint8(db)); cleared || err != nil {
			return err
		}
	}
	k.flushing() // at once, rather than key by key
	// A fallback could only remove what it keeps, and an OK would say that all is gone.
	asked, err := k.scope(Whole, 0, quorum.Choice{Strict: quorum.Strict})
	if err != nil {
		return err
	}
	body := []byte{1, 0} // every database?, which one
	if db >= 0 {
		body = []byte{0, byte(db)}
	}
	if _, err = k.each(ctx, asked, peers.KindFlush, body); err != nil {
		return err
	}
	// A node that was away coordinates its slots as soon as it is back, and lacks what was written meanwhile. So the other
	// primaries then look for what is left.
	others := k.chooseReaders(asked, math.MaxInt)
	for of, set := range asked {
		others[of] = others[of].Without(set)
	}
	_, err = k.each(ctx, others, peers.KindFlush, body)
	return err
}

// serveFlush deletes the keys that this node holds of some slots.
func (k *Keyspace) serveFlush(payload []byte) error {
	set, rest, err := peers.TakeSlots(payload)
	if err != nil || len(rest) != 2 {
		return coordinator.ErrMalformed
	}
	var keys []object.Key
	from, more := engine.Place{}, true
	for more {
		keys, more = keys[:0], false
		err := k.store.Scan(set, from, func(p engine.Place, key object.Key, o *object.Object) bool {
			if len(keys) >= flushBatch && p != from {
				from, more = p, true
				return false
			}
			if !o.Tombstone() && (rest[0] == 1 || key.DB == rest[1]) {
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

// awaitReplicas returns when the reachable nodes have applied what this one has sent them. The quorum of a delete need
// not include the key's coordinator, which DBSIZE asks, and which may get the deleted write only after its own scan.
func (k *Keyspace) awaitReplicas() {
	nodes := k.peers.Ring().Nodes()
	applied, asked := make(chan struct{}, len(nodes)), 0
	for _, node := range nodes {
		if node.ID != k.peers.Self && k.peers.Up(string(node.ID)) {
			asked++
			k.coordinator.Probe(node.ID, func(bool) { applied <- struct{}{} })
		}
	}
	for range asked {
		select {
		case <-applied:
		case <-k.peers.Context().Done():
			return
		}
	}
}

// KeyCommand is a command on one key that the node gives itself.
func KeyCommand(name string, key object.Key, mode coordinator.Mode) *coordinator.Command {
	return &coordinator.Command{
		Args:     [][]byte{[]byte(name), []byte(key.Name)},
		FirstKey: 1, LastKey: 1, Step: 1,
		Slot: key.Slot(), DB: key.DB, Proto: 2, Mode: mode,
	}
}

// ExecuteHere runs commands with this node as their coordinator, and waits for them.
func (k *Keyspace) ExecuteHere(batch []*coordinator.Command) {
	done := make(chan struct{})
	if !k.coordinator.Execute(batch, func() { close(done) }) {
		<-done
	}
}

// deleteAll deletes keys that this node holds, as DEL does. Any primary may coordinate a delete, and only a node with the value has the context
// that covers it.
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
