package cluster

import (
	"math"
	"time"

	"github.com/kindredkv/kindred/cluster/blocking"
	"github.com/kindredkv/kindred/cluster/peers"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine/object"
)

// Waiter is a client that waits for keys, or is about to.
type Waiter = blocking.Waiter

// Wait has a client attempt its keys, and wait when they have nothing: see package watch.
func (n *Node) Wait(w *Waiter) { n.waiting.Wait(w) }

// Leave has a client leave without a reply, unless it is too late for that.
func (n *Node) Leave(w *Waiter) { n.waiting.Leave(w) }

// WaitedKeys is the number of keys that clients of this node wait for.
func (n *Node) WaitedKeys() int { return n.waiting.Keys() }

func (n *Node) newWaiting() *blocking.Service {
	s := blocking.New(blocking.Options{
		Self: n.peers.Self, Store: waitingStore{n}, Logger: n.logger, Coordinator: func(key object.Key) ring.NodeID { return n.writtenAt(key.Slot()) },
		Timeout: func() time.Duration { return n.peers.Settings().Timeout },
		Stored:  func(db uint8) uint8 { return n.Databases().Stored(db) },
		Shown:   func(db uint8) uint8 { return n.Databases().Shown(db) },

		Standalone: func() bool { return n.store.Sole() },
		// The transport is made later.
		Call: func(id ring.NodeID, kind uint8, payload []byte, timeout time.Duration, done func(transport.Reply)) {
			n.peers.Call(string(id), kind, payload, timeout, done)
		},
	})
	n.store.SetWatcher(s.Changed)
	return s
}

// writtenAt is the node that this one has writes of a slot coordinated by; empty when there is none.
func (n *Node) writtenAt(slot object.Slot) ring.NodeID {
	table := n.peers.Ring()
	if id := n.peers.FirstOf(table.Primaries(slot), nil, (peers.WritePatience-1)*n.peers.Settings().HedgeDelay); id != "" {
		return id
	}
	return n.peers.FirstOf(table.Fallbacks(slot), nil, math.MaxInt64)
}

// waitingStore is the store as waiting clients see it.
type waitingStore struct{ n *Node }

func (s waitingStore) Watch(key object.Key) { s.n.store.Watch(key) }

func (s waitingStore) Unwatch(key object.Key) { s.n.store.Unwatch(key) }

// Elements looks at the hint of a key that this node holds no object of: it may stand in for a primary.
func (s waitingStore) Elements(key object.Key) (object.Kind, int64) {
	o, err := s.n.store.Get(key)
	if o == nil && err == nil && s.n.store.HintsOf(key.Slot()) > 0 {
		o, err = s.n.store.Hint(key)
	}
	if err != nil || o == nil || o.Tombstone() || o.Expired(s.n.now().UnixMilli()) {
		return object.None, 0 // a store that fails stops the node
	}
	kind := o.Kind()
	return kind, o.Count(kind)
}

var _ blocking.Store = waitingStore{}
