package metadata

import (
	"sync"
	"sync/atomic"

	"github.com/kindredkv/kindred/cluster/membership"
	"github.com/kindredkv/kindred/cluster/peers"
)

// Swapper implements SWAPDB across the cluster. It is safe for concurrent use.
type Swapper struct {
	peers *peers.Peers
	hooks SwapHooks

	mapping  atomic.Pointer[Databases]
	swaps    [256]atomic.Uint32 // by database: see Swaps
	accepted atomic.Uint64      // the version of the latest swap in which this node has taken part
	lock     chan struct{}      // held while this node coordinates a swap

	mu       sync.Mutex // guards promised, and serializes promise and accept
	promised uint64
}

// SwapHooks are called when a new mapping takes effect.
type SwapHooks struct {
	// Changed is called synchronously.
	Changed func()
	// Moved is called in the background, with a predicate for the client-visible databases that were remapped.
	Moved func(func(db uint8) bool)
}

// NewSwapper returns a Swapper.
func NewSwapper(p *peers.Peers, h SwapHooks) *Swapper {
	return &Swapper{peers: p, hooks: h, lock: make(chan struct{}, 1)}
}

// Mapping returns this node's current mapping.
func (e *Swapper) Mapping() *Databases { return e.mapping.Load() }

// Swaps returns how often a database has been remapped since this node started.
func (e *Swapper) Swaps(db uint8) uint32 { return e.swaps[db].Load() }

// Install makes a mapping current. Clients blocked on a key of a remapped database check its new location.
func (e *Swapper) Install(d membership.Databases) {
	after := mappingOf(d.Stored)
	before := e.mapping.Swap(after)
	for db := range e.swaps {
		if before.Stored(uint8(db)) != after.Stored(uint8(db)) {
			e.swaps[db].Add(1)
		}
	}
	if !after.same(before) {
		if d.Version != e.accepted.Load() {
			e.peers.NoteMissedSwap()
		}
		e.hooks.Changed()
	}
	e.peers.Go(func() {
		e.hooks.Moved(func(db uint8) bool { return before.Stored(db) != after.Stored(db) })
	})
}
