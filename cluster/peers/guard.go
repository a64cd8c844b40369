package peers

import (
	"log/slog"
	"time"

	"github.com/kindredkv/kindred/engine"
)

// GuardOptions configures a Guard.
type GuardOptions struct {
	Peers *Peers
	Store *engine.Store
	// MaxDrift is the maximum tolerated clock offset between nodes.
	MaxDrift time.Duration
	// Duplicate, if not nil, is called when a majority of the other nodes refuse this process because another one has
	// its id.
	Duplicate func(error)
	Logger    *slog.Logger
}

// Guard checks this node against what its peers know of it: that no second process has its id (guard_duplicate.go),
// that its store was not restored from an old copy (guard_lineage.go), and that its clock is not behind
// (guard_clock.go). It is safe for concurrent use.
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
		lineages: lineages{startTime: time.Now()},
	}
}
