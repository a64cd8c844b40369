package transaction

import (
	"cmp"
	"errors"
	"slices"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/keyspace"
	"github.com/kindredkv/kindred/cluster/metadata"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
)

// FLUSHDB, FLUSHALL and SWAPDB work on all nodes, so the store's transaction cannot run them. A script or a
// transaction gets their effect in their place all the same:
//
//   - SWAPDB changes the mapping that the rest of the step uses. The cluster's mapping follows after the commit.
//   - A flush is pending at first. If no command on keys follows, the cluster runs it after the commit, on a database
//     of any size. Otherwise the step lists the keys and removes them itself, before that command.

// allDatabases stands for a database in FLUSHALL.
const allDatabases = -1

// maxFlushed bounds the keys that a step removes for a flush: it locks each of them.
const maxFlushed = 100_000

var errFlushTooLarge = errors.New("a script can use keys after FLUSHDB or FLUSHALL only if that removes at most " +
	"100000 keys, so nothing was changed: flush last, or outside the script")

// flushes are stored databases, or allDatabases.
type flushes []int

func (f flushes) cover(db uint8) bool {
	return slices.Contains(f, allDatabases) || slices.Contains(f, int(db))
}

func (f flushes) with(db int) flushes {
	if slices.Contains(f, db) {
		return f
	}
	return append(f, db)
}

// deferred is what the cluster does for a step after its commit.
type deferred struct {
	flushes flushes
	swaps   [][2]uint8
}

func (d deferred) empty() bool { return len(d.flushes)+len(d.swaps) == 0 }

// finishDeferred runs what a step has deferred, up to the first error. It waits for other nodes.
func finishDeferred(r *command.Request, d deferred) error {
	for _, db := range d.flushes {
		if err := r.Handler.Cluster.Flush(r.Ctx, db); err != nil {
			return inDoubt(err)
		}
	}
	for _, swap := range d.swaps {
		if err := r.Handler.Cluster.SwapDatabases(r.Ctx, swap[0], swap[1]); err != nil {
			return inDoubt(err)
		}
	}
	return nil
}

// inDoubt is the error of a request whose earlier parts have taken effect: CLUSTERDOWN would say that nothing was done.
func inDoubt(err error) error {
	if errors.Is(err, cluster.ErrClusterDown) {
		return cluster.ErrNoQuorum
	}
	return err
}

// Flush notes a flush of a stored database, or of all for a negative number.
func (s *Txn) Flush(db int) { s.last.flushes = s.last.flushes.with(max(db, allDatabases)) }

// SwapDatabases exchanges two databases.
func (s *Txn) SwapDatabases(a, b uint8) {
	s.swapped = s.databases().Exchange(a, b)
	s.last.swaps = append(s.last.swaps, [2]uint8{a, b})
	if s.record != nil {
		swapped := s.swapped
		s.record.addEffect(func(s *Txn) { s.swapped, s.last.swaps = swapped, append(s.last.swaps, [2]uint8{a, b}) })
	}
}

// databases is the mapping that the next command of the step uses.
func (s *Txn) databases() *metadata.Databases {
	if len(s.last.swaps) > 0 {
		return s.swapped
	}
	return s.h.Cluster.Databases()
}

// applyFlushes has the step remove the keys of its pending flushes. It reports false when the run has to end instead.
func (s *Txn) applyFlushes() bool {
	pending := s.last.flushes
	if s.behind {
		s.Access.Refuse(errSingly) // the list would lack the keys of the client's previous script
		return false
	}
	list, ok := s.answerTo("flush", func(s *Txn) answer { return s.listKeys(pending) })
	if !ok {
		return false
	}
	if list.err != nil {
		s.Abort(list.err)
		return false
	}
	remove := func(s *Txn) { s.removeAll(pending, list.keys) }
	remove(s)
	if s.record != nil {
		s.record.addEffect(remove)
	}
	s.last.flushes = nil
	for _, db := range pending {
		s.flushed = s.flushed.with(db)
	}
	return true
}

// removeAll removes the listed keys, and all other keys of the step in these databases. There are no events.
func (s *Txn) removeAll(of flushes, listed []object.Key) {
	for _, key := range listed {
		s.Note(key)
	}
	keys := slices.DeleteFunc(slices.Concat(s.known, s.missed), func(key object.Key) bool { return !of.cover(key.DB) })
	s.Access.Next()
	s.Access.Remove(keys)
}

// listKeys asks the cluster for the keys of some databases.
func (s *Txn) listKeys(of flushes) (list answer) {
	mapping := s.h.Cluster.Databases()
	for shown := range s.h.Settings().Databases {
		db := mapping.Stored(uint8(shown))
		if !of.cover(db) {
			continue
		}
		if list.keys, list.err = s.appendKeysOf(list.keys, db); list.err != nil {
			return answer{err: list.err}
		}
	}
	return list
}

// listStep is how many keys are asked for at a time.
const listStep = 1000

func (s *Txn) appendKeysOf(keys []object.Key, db uint8) ([]object.Key, error) {
	count, err := s.h.Cluster.Count(s.ctx, db, keyspace.Whole, 0, s.quorum)
	switch {
	case err != nil:
		return nil, err
	case int64(len(keys))+count.Keys > cmp.Or(s.flushLimit, maxFlushed):
		return nil, errFlushTooLarge
	case count.Keys == 0 && s.h.Cluster.Sole(): // in a cluster the replica that counts may lag
		return keys, nil
	}
	request := keyspace.ScanRequest{DB: db, Count: listStep, Quorum: s.quorum}
	for {
		page, err := s.h.Cluster.Scan(s.ctx, request)
		if err != nil {
			return nil, err
		}
		for _, name := range page.Keys {
			keys = append(keys, object.Key{DB: db, Name: name})
		}
		if page.Next == 0 {
			return keys, nil
		}
		request.Cursor = page.Next
	}
}
