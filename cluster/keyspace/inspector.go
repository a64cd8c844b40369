package keyspace

import (
	"github.com/kindredkv/kindred/cluster/peers"
	"github.com/kindredkv/kindred/engine"
)

// Inspector reports what each node of a key's preference list holds, for operators investigating a stale read. It is
// safe for concurrent use.
type Inspector struct {
	peers *peers.Peers
	store *engine.Store
}

// NewInspector returns an Inspector.
func NewInspector(p *peers.Peers, store *engine.Store) *Inspector {
	return &Inspector{peers: p, store: store}
}
