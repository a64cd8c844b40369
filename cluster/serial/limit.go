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
