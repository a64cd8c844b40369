package view

import (
	"github.com/kindredkv/kindred/engine/cache"
	"github.com/kindredkv/kindred/engine/object"
)

// ahead is what a view has found of the keys that its next bodies will read, in order.
type ahead struct {
	found []cache.Sought
	next  int
}

// add adds one more key.
func (a *ahead) add(key object.Key) bool {
	a.found = append(a.found, cache.Sought{Key: key})
	return true
}

// take returns the record of a key if it is the next that was expected, and cached.
func (a *ahead) take(key object.Key) cache.Record {
	if a.next == len(a.found) || a.found[a.next].Key != key {
		return nil
	}
	a.next++
	return a.found[a.next-1].Record
}

func (a *ahead) clear() {
	clear(a.found)
	a.found, a.next = a.found[:0], 0
}
