package metadata

import (
	"encoding/binary"
	"time"
)

// forgetAfter is the least age of a mark that is forgotten. No message is under way for so long.
const forgetAfter = time.Hour

// forget has all nodes forget what was deleted long ago, if all have the same table: then none can bring it back. ids are all others. A node that does
// not get to it gives the marks back to the others, and all try again.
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

// hasMarks reports whether there are marks up to a version.
func (t *table) hasMarks(upTo uint64) (found bool) {
	t.items.Scan(func(_ string, i item) bool {
		found = !i.set && i.version <= upTo
		return !found
	})
	return found
}

// forgetUpTo drops the marks up to a version, if the table has still the sum.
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
