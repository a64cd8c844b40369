package txn

import (
	"sync"

	"github.com/kindredkv/kindred/engine/causal"
)

// A transaction writes hints for the keys of which its node is no replica, and those are delivered within a second. If
// each hint began an actor epoch, every such write would add to the context. So a write continues the epoch of the
// previous hint if it has merged a version with that hint's last dot: it then knows all that was written under it.

// hintDots remembers the time of this process's latest write to the hints of recent keys.
type hintDots struct {
	mu             sync.Mutex
	recent, before map[uint64]causal.Time // by the hash of the key
}

// recentHints is the size at which hintDots forgets its older half.
const recentHints = 1 << 17

func (h *hintDots) set(hash uint64, at causal.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.recent == nil || len(h.recent) >= recentHints {
		h.recent, h.before = map[uint64]causal.Time{}, h.recent
	}
	h.recent[hash] = at
}

// get returns 0 for an unknown key.
func (h *hintDots) get(hash uint64) causal.Time {
	h.mu.Lock()
	defer h.mu.Unlock()
	return max(h.recent[hash], h.before[hash])
}

// continueEpoch returns the dot for an edit of a hint that has no actor epoch: under the previous one if possible.
func (access *Access) continueEpoch(e *entry, dot causal.Dot) causal.Dot {
	latest := access.base.hintDots.get(e.Key.Hash)
	for _, seen := range e.current.Context {
		if seen.Node == dot.Node && seen.Time == latest {
			e.continues, dot.Actor = latest, seen.Actor
		}
	}
	return dot
}

// epochUnchanged reports whether no other hint has continued the same epoch, and been delivered, since the edit began.
func (access *Access) epochUnchanged(e *entry) bool {
	return e.continues == 0 || e.continues == access.base.hintDots.get(e.Key.Hash)
}
