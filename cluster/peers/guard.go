// Package peers watches that the others know a node for what it is: no second process has its id, its store is not an old copy, its
// clock goes with those of the others, and nobody else is known at its address.
package peers

import (
	"log/slog"
	"time"

	"github.com/kindredkv/kindred/engine"
)

// GuardOptions are the parts of a Guard.
type GuardOptions struct {
	Peers *Peers
	Store *engine.Store
	// MaxDrift is by how much the clocks of nodes may differ.
	MaxDrift time.Duration
	// Duplicate is told that most others refuse this node, for another process with its id answers them; nil: nobody is.
	Duplicate func(error)
	Logger    *slog.Logger
}

// Guard watches over this node's identity. Its methods may be called from any goroutine.
type Guard struct {
	peers     *Peers
	store     *engine.Store
	maxDrift  time.Duration
	duplicate func(error)
	logger    *slog.Logger
	lineages  lineages
	refusers  refusers
}

// NewGuard returns a Guard.
func NewGuard(o GuardOptions) *Guard {
	return &Guard{
		peers: o.Peers, store: o.Store, maxDrift: o.MaxDrift, duplicate: o.Duplicate, logger: o.Logger,
		lineages: lineages{begun: time.Now()},
	}
}
