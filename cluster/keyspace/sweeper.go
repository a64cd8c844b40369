// Package keyspace removes keys that nobody has asked to remove: those whose deadline has passed, and those for which a store in memory has no
// room.
package keyspace

import (
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/events"
	"github.com/kindredkv/kindred/cluster/peers"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/usage"
)

// SweeperOptions are the parts of a Sweeper.
type SweeperOptions struct {
	Peers    *peers.Peers
	Store    *engine.Store
	Keyspace *Keyspace
	Events   *events.Announcer
	// Eviction is what happens when a store in memory holds too much; nil: nothing.
	Eviction func() Eviction
	// Usage is what is known of the uses of keys; nil: nothing.
	Usage *usage.Tracker
	// Paused reports that keys are not to expire, because clients are paused; nil: never.
	Paused func() bool
	Now    func() time.Time
	Logger *slog.Logger
}

// Sweeper removes keys of the slots that this node coordinates.
type Sweeper struct {
	// Expired and Evicted count the keys that were removed.
	Expired, Evicted atomic.Uint64

	peers    *peers.Peers
	store    *engine.Store
	keyspace *Keyspace
	events   *events.Announcer
	policy   func() Eviction
	usage    *usage.Tracker
	paused   func() bool
	now      func() time.Time
	logger   *slog.Logger

	held   atomic.Pointer[func() bool] // see HoldWhile
	barren atomic.Bool                 // the store holds too much, and samples have shown nothing that may go
}

// NewSweeper returns a Sweeper. Expire and Evict do its work.
func NewSweeper(o SweeperOptions) *Sweeper {
	s := &Sweeper{
		peers: o.Peers, store: o.Store, keyspace: o.Keyspace, events: o.Events, policy: o.Eviction, usage: o.Usage, now: o.Now, logger: o.Logger,
		paused: o.Paused,
	}
	if s.paused == nil {
		s.paused = func() bool { return false }
	}
	if s.policy == nil {
		s.policy = func() Eviction { return Eviction{} }
	}
	if s.usage == nil {
		s.usage = &usage.Tracker{}
	}
	return s
}
