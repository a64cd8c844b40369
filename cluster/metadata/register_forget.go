package metadata

import (
	"encoding/binary"
	"time"
)

// reapAfter is the minimum age of a tombstone that is reaped. No message is in flight for that long.
const forgetAfter = time.Hour

// reap erases old tombstones on all nodes, provided that all have the same table, so that none can resurrect a deleted
// name. ids are all other nodes. If a node misses the request, its tombstones spread back to the others and are reaped
// later.
func (r *Register) forget(ids []string) {
	t, upTo := r.known.Load(), r.options.Stamp()-uint64(forgetAfter.Milliseconds())<<16
	if t.marks == 0 || !t.hasMarks(upTo) {
		return
	}
	for _, id := range ids {
		answer, err := r.options.Peers.Ask(id, binary.BigEndian.AppendUint64([]byte{stepCompare}, t.sum))
		if err != nil || len(answer) != 8 || binary.BigEndian.Uint64(answer) != t.sum {
			return
		}
	}
	message := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64([]byte{stepForget}, t.sum), upTo)
	for _, id := range ids {
		if _, err := r.options.Peers.Ask(id, message); err != nil {
			return
		}
	}
	if err := r.forgetUpTo(t.sum, upTo); err != nil {
		r.options.Logger.Warn("what was deleted of the shared settings could not be forgotten", "error", err)
	}
}

// hasTombstones reports whether there are tombstones up to a version.
func (t *table) hasMarks(upTo uint64) (found bool) {
	t.items.Scan(func(_ string, i item) bool {
		found = !i.set && i.version <= upTo
		return !found
	})
	return found
}

// reapUpTo drops the tombstones up to a version, if the table's checksum is still sum.
func (r *Register) forgetUpTo(sum, version uint64) error {
	r.changes.Lock()
	defer r.changes.Unlock()
	if r.known.Load().sum != sum {
		return nil
	}
	next := r.known.Load().copy()
	gone := map[string]bool{}
	for _, key := range next.forget(version) {
		gone[key] = true
	}
	if err := r.save(nil, gone); err != nil {
		return err
	}
	r.known.Store(next)
	return nil
}
