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

// FLUSHDB, FLUSHALL and SWAPDB act on all nodes, so a store transaction cannot run them. Scripts and MULTI still
// observe their effects in command order:
//
//   - SWAPDB changes the mapping for the remainder of the transaction. The cluster's mapping changes after the commit.
//   - A flush is first left pending. If no keyed command follows, the cluster runs it after the commit, on a database
//     of any size. Otherwise the transaction lists and deletes the keys itself, before that command.

// allDatabases is the database number of FLUSHALL.
const allDatabases = -1

// maxFlushed limits the keys that a transaction deletes for a flush, since it locks each of them.
const maxFlushed = 100_000

var errFlushTooLarge = errors.New("a script can use keys after FLUSHDB or FLUSHALL only if that removes at most " +
	"100000 keys, so nothing was changed: flush last, or outside the script")

// flushes lists stored database numbers, or allDatabases.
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

// deferred is the cluster-wide work that follows a transaction's commit.
type deferred struct {
	flushes flushes
	swaps   [][2]uint8
}

func (d deferred) empty() bool { return len(d.flushes)+len(d.swaps) == 0 }

// finishDeferred runs deferred work up to the first error. It blocks on other nodes.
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

// inDoubt converts the error of a request that has partly taken effect: CLUSTERDOWN would claim that nothing was done.
func inDoubt(err error) error {
	if errors.Is(err, cluster.ErrClusterDown) {
		return cluster.ErrNoQuorum
	}
	return err
}

// Flush records a pending flush of a stored database, or of all if db is negative.
func (s *Txn) Flush(db int) {
	s.deferredOps.flushes = s.deferredOps.flushes.with(max(db, allDatabases))
}

// SwapDatabases exchanges two databases.
func (s *Txn) SwapDatabases(a, b uint8) {
	s.swapped = s.databases().Swap(a, b)
	s.deferredOps.swaps = append(s.deferredOps.swaps, [2]uint8{a, b})
	if s.record != nil {
		swapped := s.swapped
		s.record.addEffect(func(s *Txn) {
			s.swapped, s.deferredOps.swaps = swapped, append(s.deferredOps.swaps, [2]uint8{a, b})
		})
	}
}

// databases returns the database mapping for the transaction's next command.
func (s *Txn) databases() *metadata.Databases {
	if len(s.deferredOps.swaps) > 0 {
		return s.swapped
	}
	return s.h.Cluster.Databases()
}

// applyFlushes deletes the keys of the pending flushes within the transaction. It reports false if the run must end.
func (s *Txn) applyFlushes() bool {
	pending := s.deferredOps.flushes
	if s.followsScript {
		s.Access.Refuse(errUnbatch) // the list would miss the keys of the client's previous script
		return false
	}
	list, ok := s.cachedQuery("flush", func(s *Txn) queryResult { return s.listKeys(pending) })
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
	s.deferredOps.flushes = nil
	for _, db := range pending {
		s.flushed = s.flushed.with(db)
	}
	return true
}

// removeAll deletes the listed keys and the transaction's other keys in the flushed databases. It emits no events.
func (s *Txn) removeAll(of flushes, listed []object.Key) {
	for _, key := range listed {
		s.UseKey(key)
	}
	keys := slices.DeleteFunc(slices.Concat(s.known, s.missed), func(key object.Key) bool { return !of.cover(key.DB) })
	s.Access.NextCommand()
	s.Access.Remove(keys)
}

// listKeys scans the cluster for the keys of the given databases.
func (s *Txn) listKeys(of flushes) (list queryResult) {
	mapping := s.h.Cluster.Databases()
	for shown := range s.h.Settings().Databases {
		db := mapping.Stored(uint8(shown))
		if !of.cover(db) {
			continue
		}
		list.keys, list.err = s.appendKeysOf(list.keys, db)
		if list.err != nil {
			return queryResult{err: list.err}
		}
	}
	return list
}

// listPageSize is the number of keys requested per scan.
const listPageSize = 1000

func (s *Txn) appendKeysOf(keys []object.Key, db uint8) ([]object.Key, error) {
	count, err := s.h.Cluster.Count(s.ctx, db, keyspace.Whole, 0, s.quorum)
	switch {
	case err != nil:
		return nil, err
	case int64(len(keys))+count.Keys > cmp.Or(s.flushLimit, maxFlushed):
		return nil, errFlushTooLarge
	case count.Keys == 0 && s.h.Cluster.Standalone(): // in a cluster the replica that counts may lag
		return keys, nil
	}
	request := keyspace.ScanRequest{DB: db, Count: listPageSize, Quorum: s.quorum}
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
