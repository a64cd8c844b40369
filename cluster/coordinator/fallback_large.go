package coordinator

import (
	"time"

	"github.com/kindredkv/kindred/engine"
)

// A hint is a whole object, so each small write to a large collection or a long string would transfer all of it. Such
// hints are limited in size, and in rate unless a quorum needs them. Their owner gets the rest from the backlog or by
// anti-entropy.
const (
	// maxHinted bounds the bytes of cells of a collection that can be hinted. A longer string is hinted only if
	// that is required, and within the rate.
	maxHinted = 1 << 20
	// hintedPerSecond limits the bytes by which hints exceed their changes.
	hintedPerSecond = 4 << 20
)

// hintNeed is how much a write's quorum depends on a hint.
type hintNeed uint8

const (
	hintSpare    hintNeed = iota // enough other stores were asked
	hintAwaited                  // it replaces a store that is late or has failed
	hintRequired                 // too few primaries are reachable
)

// hintOf returns the encoded object for a change's hint, or nil if that is too expensive.
func (c *Coordinator) hintOf(change *engine.Change, need hintNeed) []byte {
	if encoding, ok := change.Encoding(); ok {
		return encoding
	}
	affordable := c.hintBudget.Owed() < time.Second
	if need == hintSpare && !affordable {
		return nil
	}
	own, _ := c.Store.Peek(change.Key) // an error recurs below
	if own != nil && own.Cut > maxHinted+len(change.Delta) && (need != hintRequired || !affordable) {
		return nil
	}
	encoding, _ := c.Store.WholeEncodingWithin(change.Key, maxHinted) // nil after an error
	// More debt would block spare hints long after a fault.
	if affordable {
		c.hintBudget.Spend(max(0, len(encoding)-len(change.Delta)))
	}
	return encoding
}
