package cluster

import (
	"time"

	"github.com/kindredkv/kindred/cluster/feed"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine/object"
)

// Caches are what clients of this node keep of what they have read: see feed.KeysOptions.
type Caches struct {
	Changed func([]feed.Change)
	Lost    func()
}

func (n *Node) newFeed(c Caches) *feed.Keys {
	if c.Changed == nil {
		c.Changed, c.Lost = func([]feed.Change) {}, func() {}
	}
	return feed.NewKeys(feed.KeysOptions{
		Changed: c.Changed, Lost: c.Lost, Store: n.store, Logger: n.logger,
		Self: n.peers.Self, Route: n.routeOf,
		// The transport is made later.
		Call: func(id ring.NodeID, kind uint8, payload []byte, timeout time.Duration, done func(transport.Reply)) {
			n.peers.Call(string(id), kind, payload, timeout, done)
		},
	})
}

// routeOf is the way that reads of a key take from this node.
func (n *Node) routeOf(name string) feed.Route {
	table := n.peers.Ring()
	if len(table.Nodes()) == 1 {
		return feed.Route{}
	}
	slot := object.Key{Name: name}.Slot()
	return feed.Route{Coordinator: n.peers.PrimaryOf(table, slot, nil), Detours: n.router.Detours(slot)}
}

// Changes has Caches told of keys that change, while they want to know.
func (n *Node) Changes() *feed.Keys { return n.feed }

// HearsOf reports whether Caches are told of every acknowledged write to a slot: fewer of its primaries than a write needs are not heard of.
func (n *Node) HearsOf(slot object.Slot) bool {
	if n.peers.Alone() {
		return true
	}
	table := n.peers.Ring()
	if table.Changing() && !n.hearsFrom(table.Next(slot)) {
		return false
	}
	return n.hearsFrom(table.Primaries(slot))
}

func (n *Node) hearsFrom(primaries []ring.NodeID) bool {
	deaf := 0
	for _, id := range primaries {
		if id != n.peers.Self && !n.feed.Hears(id) {
			deaf++
		}
	}
	return deaf < int(n.peers.Settings().Quorum.Within(len(primaries)).W)
}
