package serial

import (
	"errors"
	"fmt"
	"slices"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// maxChanges bounds the bytes that a request or transaction changes. A takeover must be able to commit any entry.
// Ordinary keys have a lower limit, because a large entry delays its whole group, and they have another way.
const maxChanges, maxOrdinaryChanges = 32 << 20, 4 << 20

func (s *Service) maxChanges() int {
	if s.ordinary {
		return maxOrdinaryChanges
	}
	return maxChanges
}

var errTooLarge = errors.New("a serial write may change at most 32 MiB")

// errTooLargeTogether ends an attempt of several transactions. They are then run in halves, if there is still time.
var errTooLargeTogether = fmt.Errorf("%w: too many large transactions use these slots", coordinator.ErrClusterDown)

// oversized returns the key that makes the outcome of Store.Propose too large for an entry, if there is one.
func (s *Service) oversized(changes []engine.Proposal, err error) (key object.Key, found bool) {
	if large, is := errors.AsType[engine.OversizedError](err); is {
		return large.Key, true
	}
	if sizeOf(changes) <= s.maxChanges() {
		return key, false
	}
	largest := slices.MaxFunc(changes, func(a, b engine.Proposal) int { return len(a.Encoding) - len(b.Encoding) })
	return largest.Key, true
}

// largeEntry is the size above which an entry, a request or a reply gets a goroutine, so that no event loop waits.
const largeEntry = 256 << 10

func sizeOf(changes []engine.Proposal) (bytes int) {
	for i := range changes {
		bytes += len(changes[i].Encoding)
	}
	return bytes
}

// size returns the bytes of an entry's changes. It accepts nil.
func (e *entry) size() int {
	if e == nil {
		return 0
	}
	bytes := sizeOf(e.previous) + sizeOf(e.changes)
	for _, i := range e.intents {
		bytes += sizeOf(i.changes)
	}
	return bytes
}

// size returns the bytes of a request's arguments and changes.
func (q *request) size() int {
	bytes := sizeOf(q.changes)
	for _, c := range q.commands {
		bytes += c.Size()
	}
	return bytes
}
