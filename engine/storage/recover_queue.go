package storage

import (
	"slices"

	"github.com/kindredkv/kindred/engine/btree"
	"github.com/kindredkv/kindred/internal/mem"
	"github.com/kindredkv/kindred/internal/wire"
)

// replayQueue delays the changes of records and of trees during recovery, so that their misses of the CPU cache and
// their reads from disk overlap. No other operation of the log depends on them.
type replayQueue struct {
	db   *DB
	keys []Key // of puts; both refer to the log's buffer
	puts []queuedPut
	last []byte // the result of a patch

	selected *tree // for Set and Delete
	changes  []queuedChange
	lookups  []btree.Lookup
	bytes    []byte // the keys and values

	spilled    bool
	afterSpill int64 // the memory that the latest spill has left in use
}

type queuedPut struct {
	data    *dataset
	value   []byte
	isPatch bool
	before  Flags
	leaf    uint64
}

func (q *replayQueue) flushPuts() error {
	for i, put := range q.puts {
		if i%MaxPrefetch == 0 {
			q.db.Prefetch(q.keys[i:min(i+MaxPrefetch, len(q.keys))], true)
		}
		key, value := &q.keys[i], put.value
		if put.isPatch {
			base, err := q.baseOf(put.data, key)
			if err != nil {
				return err
			}
			var ok bool
			if q.last, ok = wire.ApplyPatch(q.last[:0], base, value); !ok {
				return errMalformed
			}
			value = q.last
		}
		put.data.put(key, value, put.before, put.leaf, 1)
	}
	q.keys, q.puts = q.keys[:0], q.puts[:0]
	return nil
}

type queuedChange struct {
	tree    *tree
	key     string
	value   []byte
	deletes bool
}

// The pages of maxQueued changes keep a device busy, but only those of MaxPrefetch fit into the CPU cache.
const maxQueued, maxQueuedBytes = 256, 1 << 20

func (q *replayQueue) Set(key string, value []byte) { q.add(key, value, false) }
func (q *replayQueue) Delete(key string)            { q.add(key, nil, true) }

func (q *replayQueue) add(key string, value []byte, deletes bool) {
	q.bytes = append(append(q.bytes, key...), value...)
	own := q.bytes[len(q.bytes)-len(key)-len(value):]
	q.changes = append(q.changes, queuedChange{q.selected, mem.AsString(own[:len(key)]), own[len(key):], deletes})
	n := len(q.changes)
	if n >= maxQueued || (n == MaxPrefetch && !q.db.UsesDevice()) || len(q.bytes) >= maxQueuedBytes {
		q.flushChanges()
	}
}

func (q *replayQueue) flushChanges() {
	q.changes = slices.DeleteFunc(q.changes, func(c queuedChange) bool { return c.tree.dropped })
	for _, c := range q.changes {
		q.lookups = append(q.lookups, btree.Lookup{Tree: c.tree.Current(), Key: c.key})
	}
	btree.Prefetch(q.lookups)
	for _, c := range q.changes {
		version := c.tree.Writable()
		if c.deletes {
			version.Delete(c.key)
		} else {
			version.Set(c.key, c.value)
		}
		c.tree.Commit(version)
	}
	q.changes, q.lookups, q.bytes = q.changes[:0], q.lookups[:0], q.bytes[:0]
}
