package serial

import (
	"errors"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// maxChanges bounds the bytes of one entry's changes. A takeover must be able to fetch and commit any entry.
const maxChanges = 32 << 20

var errTooLarge = errors.New("a serial write may change at most 32 MiB of one slot")

// oversized returns the key of the largest change in a slot whose changes exceed maxChanges.
func oversized(changes []engine.Proposal) (key object.Key, found bool) {
	if sizeOf(changes) <= maxChanges {
		return key, false
	}
	sizes, largest := map[object.Slot]int{}, 0
	for _, change := range changes {
		sizes[change.Key.Slot()] += len(change.Encoding)
	}
	for _, change := range changes {
		if len(change.Encoding) > largest && sizes[change.Key.Slot()] > maxChanges {
			key, largest = change.Key, len(change.Encoding)
		}
	}
	return key, largest > 0
}

// largeEntry is the size above which an entry, a request or a reply gets a goroutine, so that it delays no other slot.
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
	return sizeOf(e.previous) + sizeOf(e.uncommitted())
}

// size returns the bytes of a request's arguments and changes.
func (q *request) size() int {
	bytes := sizeOf(q.changes)
	for _, c := range q.commands {
		for _, arg := range c.Args {
			bytes += len(arg)
		}
	}
	return bytes
}
