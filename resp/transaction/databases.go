package transaction

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/keyspace"
	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
)

// FLUSHDB, FLUSHALL and SWAPDB act on all nodes, so a store transaction cannot run them. Scripts and MULTI still
// observe their effects in command order:
//
//   - SWAPDB changes the mapping for the remainder of the transaction. The cluster's mapping changes after the commit,
//     so the transaction first verifies that the cluster can swap at all.
//   - A flush is left pending until the next keyed command or the end of the run. The transaction then lists and
//     deletes the keys itself, or is refused. If it uses no key at all, it has nothing to commit, and the cluster runs
//     the flush like the plain command, on a database of any size.

// allDatabases is the database number of FLUSHALL.
const allDatabases = -1

// maxFlushed limits the keys that a transaction deletes for a flush, since it locks each of them.
const maxFlushed = 100_000

var (
	errFlushTooLarge = errors.New("a script or transaction that uses keys can flush at most 100000 keys, " +
		"so nothing was changed: flush separately")
	// Until a swap takes effect, after the commit, other clients still use the keys under their old number.
	errFlushAfterSwap = errors.New("FLUSHDB cannot be committed with other keys after its database was swapped, " +
		"so nothing was changed: flush separately")
)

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
	// swapsFirst means that a flush followed a swap. The order does not affect the result, but other clients see it.
	swapsFirst bool
	// hasFlushed means that the transaction has deleted the keys for a flush itself, and partial that absent nodes may
	// have more.
	hasFlushed, partial bool
	// messages publish what followed a flush or swap.
	messages []func()
}

func (d deferred) empty() bool {
	return len(d.flushes)+len(d.swaps)+len(d.messages) == 0 && !d.hasFlushed
}

// finishDeferred runs deferred work up to the first error. It blocks on other nodes.
func finishDeferred(r *command.Request, d deferred) error {
	defer func() {
		for _, publish := range d.messages {
			publish()
		}
	}()
	first, second := d.runFlushes, d.runSwaps
	if d.swapsFirst {
		first, second = second, first
	}
	if err := first(r); err != nil {
		return inDoubt(err)
	}
	err := second(r)
	if err == nil && len(d.flushes) > 0 {
		err = r.Handler.Cluster.ConfirmRegions(r.Quorum.Regions)
	}
	if err == nil && d.hasFlushed {
		err = r.NoteFlush()
		// The quorum need not include the replicas that DBSIZE counts. It has succeeded with any number of them.
		if !r.Handler.Cluster.Standalone() {
			r.Handler.Cluster.WaitReplicas(r.Ctx, cluster.Writes{}, math.MaxInt)
		}
	}
	if err == nil && d.partial {
		return keyspace.ErrPartialFlush
	}
	return inDoubt(err)
}

func (d deferred) runFlushes(r *command.Request) error {
	for _, db := range d.flushes {
		if err := r.RunFlush(db); err != nil {
			return err
		}
	}
	return nil
}

func (d deferred) runSwaps(r *command.Request) error {
	for _, swap := range d.swaps {
		if err := r.RunSwap(swap[0], swap[1]); err != nil {
			return err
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
	s.deferredOps.swapsFirst = len(s.deferredOps.swaps) > 0
}

// SwapDatabases exchanges two databases.
func (s *Txn) SwapDatabases(a, b uint8) {
	if len(s.deferredOps.swaps) == 0 && !s.h.Cluster.Standalone() {
		s.probeSwap()
	}
	s.databases = s.databases.Swap(a, b)
	s.deferredOps.swaps = append(s.deferredOps.swaps, [2]uint8{a, b})
	if s.record != nil {
		swapped := s.databases
		s.record.addEffect(func(s *Txn) {
			s.databases, s.deferredOps.swaps = swapped, append(s.deferredOps.swaps, [2]uint8{a, b})
		})
	}
}

// addEvents collects a command's events. They are published before the transaction's swaps take effect, so they get the
// stored number that clients then know by the command's database.
func (s *Txn) addEvents(events []pubsub.Event) {
	first := len(s.events)
	s.events = append(s.events, events...)
	for i := first; i < len(s.events) && len(s.deferredOps.swaps) > 0; i++ {
		db := &s.events[i].Key.DB
		*db = s.h.Cluster.Databases().Stored(s.databases.Shown(*db))
	}
}

// probeSwap aborts the transaction if the cluster cannot swap a database with itself. The real swap would then fail
// after the commit, and leave the writes that follow it in the wrong database.
func (s *Txn) probeSwap() {
	probe, _ := s.cachedQuery("swap", func(s *Txn) queryResult {
		return queryResult{err: s.h.Cluster.SwapDatabases(0, 0)}
	})
	switch {
	case errors.Is(probe.err, cluster.ErrClusterDown), errors.Is(probe.err, cluster.ErrSwapSerial):
		s.Abort(probe.err)
	case probe.err != nil:
		s.Abort(cluster.ErrClusterDown) // whatever became of the probe, nothing was changed
	}
}

// finishFlushes ends a run. A replication stream must not be refused, so its final flush stays pending too.
func (s *Txn) finishFlushes() {
	if len(s.deferredOps.flushes) > 0 && s.usesKeys && !s.session.Replay && !s.stopped() {
		s.applyFlushes()
	}
}

// applyFlushes deletes the keys of the pending flushes. It reports false if the run must end.
func (s *Txn) applyFlushes() bool {
	if s.followsRequest {
		s.Access.Refuse(errUnbatch) // the list would miss the keys of the earlier requests
		return false
	}
	limit, refusal := int64(maxFlushed), errFlushTooLarge
	if !s.InScript() && s.flushesSwapped() {
		limit, refusal = 0, errFlushAfterSwap
	}
	if err := s.flushWithin(limit); err != nil {
		s.Abort(refusal)
	}
	return len(s.deferredOps.flushes) == 0
}

// flushesSwapped reports whether a pending flush is of a single database that the transaction has renumbered before.
func (s *Txn) flushesSwapped() bool {
	pending := s.deferredOps.flushes
	before, after := s.h.Cluster.Databases(), s.databases
	return s.deferredOps.swapsFirst && !slices.Contains(pending, allDatabases) &&
		slices.ContainsFunc(pending, func(db int) bool { return before.Shown(uint8(db)) != after.Shown(uint8(db)) })
}

// flushWithin deletes the keys of the pending flushes within the transaction. If there are more than limit, it returns
// errFlushTooLarge and does nothing. On any other failure it stops the run.
func (s *Txn) flushWithin(limit int64) error {
	if err := s.flushListed(min(limit, maxQuick)); err == nil || limit <= maxQuick {
		return err
	}
	if s.InScript() && s.interruptible {
		s.Abort(ErrSlowScript)
		return nil
	}
	if !s.Access.RunOptimistically() {
		return nil
	}
	return s.flushListed(limit)
}

// flushListed is flushWithin for a run that may take as long as limit requires.
func (s *Txn) flushListed(limit int64) error {
	// A database that this run has flushed before holds only the transaction's own keys.
	pending, done := s.deferredOps.flushes, s.flushed
	if len(pending) == 0 {
		return nil
	}
	// A delete covers only what the transaction has read. A trial run reads nothing: see tryOptimistic.
	if raised := s.h.Cluster.RaiseReadQuorum(s.quorum); raised != s.quorum && s.record == nil {
		s.nextQuorum = raised
		s.Abort(errMoreKeys)
		return nil
	}
	list, ok := s.cachedQuery(fmt.Sprint("flush", pending, done, limit), func(s *Txn) queryResult {
		partial := s.h.Cluster.MayMissWrites()
		list := s.listKeys(pending, done, limit)
		list.partial = partial || s.h.Cluster.MayMissWrites()
		return list
	})
	switch {
	case !ok:
	case errors.Is(list.err, errFlushTooLarge):
		return list.err
	case list.err != nil:
		s.Abort(list.err)
	default:
		s.completeFlushes(list.keys)
		s.deferredOps.partial = s.deferredOps.partial || list.partial
	}
	return nil
}

// completeFlushes deletes the keys of the pending flushes, given those that the transaction does not know yet.
func (s *Txn) completeFlushes(listed []object.Key) {
	s.removeAll(s.deferredOps.flushes, listed)
	for _, db := range s.deferredOps.flushes {
		s.flushed = s.flushed.with(db)
	}
	s.deferredOps.flushes, s.deferredOps.hasFlushed = nil, true
}

// removeAll deletes the listed keys and the transaction's other keys in the flushed databases. It emits no events.
func (s *Txn) removeAll(of flushes, listed []object.Key) {
	for _, key := range listed {
		s.UseKey(key)
	}
	keys := slices.AppendSeq(slices.Clone(listed), s.usedKeys)
	keys = slices.DeleteFunc(keys, func(key object.Key) bool { return !of.cover(key.DB) })
	s.Access.NextCommand()
	s.Access.Remove(keys)
	if s.record != nil {
		s.record.addEffect(func(s *Txn) { s.removeAll(of, listed) })
	}
}

// listKeys scans the cluster for at most limit keys of the given databases, skipping those in except. Like FLUSHALL, it
// covers the databases that this node's clients cannot select.
func (s *Txn) listKeys(of, except flushes, limit int64) (list queryResult) {
	var dbs []uint8
	for db := range math.MaxUint8 + 1 {
		if of.cover(uint8(db)) && !except.cover(uint8(db)) {
			dbs = append(dbs, uint8(db))
		}
	}
	strict := ring.Quorum{Strict: ring.Strict} // like a plain flush, it needs a primary of every slot
	counts, err := s.h.Cluster.CountEach(context.Background(), dbs, keyspace.Whole, strict)
	if err != nil {
		return queryResult{err: err}
	}
	for i, db := range dbs {
		// In a cluster the replica that counts may lag. The many databases beyond the node's own are too rarely written
		// to be worth a scan each.
		mayLag := !s.h.Cluster.Standalone() && int(s.h.Cluster.Databases().Shown(db)) < s.h.Settings().Databases
		switch n := counts[i].Keys; {
		case int64(len(list.keys))+n > limit && db != command.CheckpointDatabase:
			err = errFlushTooLarge
		case n > 0 || mayLag:
			list.keys, err = s.appendKeysOf(list.keys, db, limit)
		}
		if err != nil {
			return queryResult{err: err}
		}
	}
	return list
}

// listPageSize is the number of keys requested per scan.
const listPageSize = 1000

// appendKeysOf omits the checkpoints of a followed Redis, which could make a flush in its stream exceed the limit.
func (s *Txn) appendKeysOf(keys []object.Key, db uint8, limit int64) ([]object.Key, error) {
	request := keyspace.ScanRequest{DB: db, Count: listPageSize, Quorum: s.h.Cluster.RaiseReadQuorum(s.quorum)}
	for {
		page, err := s.h.Cluster.Scan(context.Background(), request)
		if err != nil {
			return nil, err
		}
		for _, name := range page.Keys {
			if !command.IsCheckpoint(int(db), name) {
				keys = append(keys, object.Key{DB: db, Name: name})
			}
		}
		if int64(len(keys)) > limit {
			return nil, errFlushTooLarge
		}
		if page.Next == 0 {
			return keys, nil
		}
		request.Cursor = page.Next
	}
}
