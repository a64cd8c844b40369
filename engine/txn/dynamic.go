package txn

import (
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/storage"
)

// Shards lets a transaction use keys that it has not declared.
type Shards interface {
	// Acquire adds the shard of a slot to the transaction. It reports false if that would mean waiting.
	Acquire(object.Slot) bool
}

// Dynamic reports whether the function is a transaction that may read and change any key.
func (access *Access) Dynamic() bool { return access.opts.Shards != nil }

// acquire reports whether a dynamic transaction may read another key. If not, it is stopped.
func (access *Access) acquire(key *storage.Key) bool {
	access.named += len(key.Name)
	if acquired := access.opts.Shards.Acquire(storage.SlotOf(key.Group)); !acquired {
		access.fail(ErrNeedsShard)
	}
	return access.mayContinue(len(access.entries) >= LargeKeys)
}

// Keys yields the keys that a dynamic transaction has used so far.
func (access *Access) Keys(yield func(object.Key) bool) {
	for _, e := range access.entries {
		if !yield(e.Key.Key) {
			return
		}
	}
}

// Acquired returns the number of those keys, and the bytes of their names.
func (access *Access) Acquired() (keys, names int) { return len(access.entries), access.named }
