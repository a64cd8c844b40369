// Package keyspace tells what each replica holds of a key, for operators that ask why a read was stale.
package keyspace

import (
	"github.com/kindredkv/kindred/cluster/peers"
	"github.com/kindredkv/kindred/engine"
)

// Inspector looks at keys on all nodes of their preference lists. Its methods may be called from any goroutine.
type Inspector struct {
	peers *peers.Peers
	store *engine.Store
}

// NewInspector returns an Inspector.
func NewInspector(p *peers.Peers, store *engine.Store) *Inspector {
	return &Inspector{peers: p, store: store}
}
