package storage

import (
	"cmp"

	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/internal/wire"
)

// replayQueue delays the changes of records and of trees during recovery, so that their misses of the CPU cache and
// their reads from disk overlap. No other operation of the log depends on them.
type replayQueue struct {
	db   *DB
	end  disk.Position // of the entries that are being replayed
	keys []Key         // of puts; both refer to the log's buffer
	puts []queuedPut
	last []byte // the result of a patch

	trees    []*tree // those with a redo, or dropped since
	redoSize int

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

// apply replays entries of the log.
func (q *replayQueue) apply(ops []byte) error {
	q.end += disk.Position(len(ops))
	if err := cmp.Or(q.db.apply(ops, nil, 1), q.flushPuts()); err != nil {
		return err
	}
	q.db.data.Load().mergeIndex(int64(q.redoLimit()))
	if q.redoSize >= q.redoLimit() {
		return q.redoAll()
	}
	return q.spillIfFull()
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
