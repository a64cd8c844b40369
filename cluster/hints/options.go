package hints

import (
	"log/slog"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
)

// Peers carries requests to other nodes.
type Peers interface {
	// Up reports whether there is a connection to the node.
	Up(id string) bool
	// CallBy sends a request that assumes a ring version, and calls done once, from any goroutine, with the reply or an
	// error.
	CallBy(id string, kind uint8, ring uint64, payload []byte, timeout time.Duration, done func(transport.Reply))
}

// Settings can change while the node runs.
type Settings struct {
	// Rate limits the replay in bytes per second, counting each hint as at least minCost. 0 pauses it.
	Rate int64
	// MaxAge is the age at which a hint is dropped, provided that other primaries have its contents.
	MaxAge time.Duration
	// Timeout is how long a message may be in flight. Older ones are refused.
	Timeout time.Duration
	// W is how many stores a write needs.
	W int
}

// Options are the dependencies of a Replayer.
type Options struct {
	Self     ring.NodeID
	Store    *engine.Store
	Peers    Peers
	Ring     func() *ring.Table
	Settings func() Settings
	// Checked reports whether a node has verified that this one's store is no old copy. Until then it gets no hints.
	Checked func(ring.NodeID) bool
	// Now is the wall clock that determines the age of hints.
	Now    func() time.Time
	Logger *slog.Logger
}

const (
	// pollInterval is how often the owners are checked. A reconnecting owner is checked at once.
	pollInterval = time.Second
	// expiryPasses limits the passes that drop expired hints, per Settings.MaxAge. Each reads all hints of the owner,
	// and under continuous writes some expire every second.
	expiryPasses = 16
	// retryMin and retryMax bound the exponential backoff after a failure.
	retryMin, retryMax = time.Second, time.Minute
	// The limit on hints per message varies between minBatch and maxBatch. A message is also full at maxBatchBytes,
	// which its last hint may exceed. One message is in flight per owner.
	minBatch, maxBatch, maxBatchBytes = 32, 128, 256 << 10
	// minCost is the minimum number of bytes that a hint is charged to the throttle. It accounts for the fixed cost of
	// reading, merging and deleting it.
	minCost = 4 << 10
)
