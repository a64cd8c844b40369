// Package metadata has the databases of Redis: by which numbers clients know them, where their keys are stored, and SWAPDB, which
// exchanges two at all nodes.
package metadata

import (
	"sync"
	"sync/atomic"

	"github.com/kindredkv/kindred/cluster/membership"
	"github.com/kindredkv/kindred/cluster/peers"
)

// Swapper is a node's part in exchanges of databases. Its methods may be called from any goroutine.
type Swapper struct {
	peers *peers.Peers
	hooks SwapHooks

	mapping atomic.Pointer[Databases]
	turn    chan struct{} // holds one while this node makes an exchange

	mu       sync.Mutex // guards promised, and orders what is promised and accepted
	promised uint64
}

// SwapHooks are told when another mapping comes into force.
type SwapHooks struct {
	// Changed is told at once.
	Changed func()
	// Moved is told which databases, as clients know them, are stored elsewhere by it.
	Moved func(func(db uint8) bool)
}

// NewSwapper returns an Exchanger.
func NewSwapper(p *peers.Peers, h SwapHooks) *Swapper {
	return &Swapper{peers: p, hooks: h, turn: make(chan struct{}, 1)}
}

// Mapping is the one in force at this node.
func (e *Swapper) Mapping() *Databases { return e.mapping.Load() }

// Take puts a mapping in force. A client that waits for a key of a database that is stored elsewhere by it looks there.
func (e *Swapper) Take(d membership.Databases) {
	after := mappingOf(d.Stored)
	before := e.mapping.Swap(after)
	if !after.same(before) {
		e.hooks.Changed()
	}
	e.peers.Go(func() {
		e.hooks.Moved(func(db uint8) bool { return before.Stored(db) != after.Stored(db) })
	})
}
