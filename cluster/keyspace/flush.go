package keyspace

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/peers"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// flushTimeout bounds a flush that makes no progress.
const flushTimeout = 10 * time.Minute

// maxLeaseTimeouts bounds the lease of a page, for which the loss of its node delays a flush.
const maxLeaseTimeouts = 4

// ErrPartialFlush means that a flush has deleted the keys that it could reach, but may have missed acknowledged writes.
var ErrPartialFlush = fmt.Errorf("%w: keys may return with the missing nodes, so flush again when they are back",
	coordinator.ErrNoQuorum)

// Flush removes all keys of a database, or of all databases if db is negative. A standalone node clears its store,
// unless other databases have keys. Otherwise each reachable node deletes the keys it holds with ordinary deletes. A
// write that none of them has seen survives, so the flush fails if that could be an acknowledged one.
func (k *Keyspace) Flush(db int) error {
	if cleared, err := k.Store.ClearOnly(db); cleared || err != nil {
		return err
	}
	if err := k.awaitPeers(time.Now()); err != nil {
		return err
	}
	if k.isCutOff() {
		return k.Peers.Down()
	}
	k.Flushing() // once, rather than per key
	id := rand.Uint64()
	k.Store.LogMessage(FlushMarker{ID: id, DB: db}.Encode())
	defer k.Store.LogMessage(FlushMarker{ID: id, DB: db, End: true}.Encode())
	begun := false
	err := k.withFailover(func() error {
		requested, err := k.flushTargets()
		if err != nil {
			return err
		}
		begun = true
		return k.flushEverywhere(requested, db)
	})
	if begun && err != nil && !errors.Is(err, coordinator.ErrNoQuorum) {
		// Keys may have been deleted, so only the text of the cause is kept.
		return fmt.Errorf("%w: %v", coordinator.ErrNoQuorum, err)
	}
	return err
}

// isCutOff reports whether too few nodes are reachable for a flush. Without keys of its own, no delete would fail.
func (k *Keyspace) isCutOff() bool {
	up, _, quorum := k.Peers.ReachableMembers()
	return up < int(quorum.W) && k.MayMissWrites()
}

// flushTargets returns the coordinators of all slots.
func (k *Keyspace) flushTargets() (targets, error) {
	if k.isCutOff() { // since the previous attempt
		return nil, k.Peers.Down()
	}
	// Use a strict quorum: a fallback could delete only its hints, yet OK would mean that every key is gone.
	return k.scope(Whole, 0, ring.Quorum{Strict: ring.Strict})
}

// flushEverywhere goes through the fallbacks, the coordinators and the other primaries. Fallbacks are first, or a hint
// could move to a primary that has finished. A coordinator may lack the writes that it missed while it was down.
func (k *Keyspace) flushEverywhere(coordinators targets, db int) error {
	absent := k.absent() // such a node misses a step even if it returns
	refused := map[ring.NodeID]error{}
	others := k.chooseReaders(coordinators, math.MaxInt)
	for to, set := range coordinators {
		others[to] = others[to].Without(set)
	}
	for _, step := range []targets{k.fallbacksExcept(absent), coordinators, others} {
		if err := k.flushNodes(step, db, refused); err != nil {
			return err
		}
	}
	if k.coveredWithout(slices.AppendSeq(append(absent, k.absent()...), maps.Keys(refused))) {
		return nil
	}
	return cmp.Or(append(slices.Collect(maps.Values(refused)), ErrPartialFlush)...)
}

// fallbacksExcept returns the targets that may have hints: each node, for the slots of which it is no primary.
func (k *Keyspace) fallbacksExcept(absent []ring.NodeID) targets {
	table, all, out := k.Peers.Ring(), &engine.SlotSet{}, targets{}
	all.AddRun(0, object.Slots)
	for _, node := range table.Nodes() {
		if slices.Contains(absent, node.ID) || k.Peers.SpeaksOnlyBelow(string(node.ID), transport.VersionFlushHints) {
			continue
		}
		if set := all.Without(table.SlotsOf(node.ID)); set.Len() > 0 {
			out[target{node.ID, true}] = set
		}
	}
	return out
}

// refusal is the error of a node that could not delete its keys, for example because it alone reaches no quorum.
type refusal struct {
	error
	node ring.NodeID
}

// MayMissWrites reports whether so many primaries of a slot are absent that only they may have an acknowledged write.
func (k *Keyspace) MayMissWrites() bool { return !k.coveredWithout(k.absent()) }

// absent returns the nodes that are unreachable or bootstrapping.
func (k *Keyspace) absent() (ids []ring.NodeID) {
	for _, node := range k.Peers.Ring().Nodes() {
		if !k.Peers.IsReachable(node.ID) || k.Peers.IsBootstrapping(node.ID) {
			ids = append(ids, node.ID)
		}
	}
	return ids
}

// coveredWithout reports whether the other primaries of each slot are a majority, and have every acknowledged write
// between them. If R and W do not overlap, a majority is enough, as it is for expiry.
func (k *Keyspace) coveredWithout(absent []ring.NodeID) bool {
	for _, g := range k.Peers.Ring().Groups().All {
		n, missing := len(g.Primaries), 0
		for _, id := range g.Primaries {
			if slices.Contains(absent, id) {
				missing++
			}
		}
		if missing >= min(int(k.Peers.Settings().Quorum.Overlapping(n).W), (n+1)/2) {
			return false
		}
	}
	return true
}

// flushNodes runs flushNode in parallel, and collects the refusals. It returns a nodeError only if there was no other
// error.
func (k *Keyspace) flushNodes(requested targets, db int, refused map[ring.NodeID]error) error {
	results := make(chan error, len(requested))
	for to, set := range requested {
		k.Peers.Go(func() { results <- k.flushNode(to.id, flushRequest{slots: set, db: db, hints: to.hints}) })
	}
	var lost, failed error
	for range requested {
		err := <-results
		if _, ok := errors.AsType[nodeError](err); ok {
			lost = err
		} else if r, ok := errors.AsType[refusal](err); ok {
			refused[r.node] = r.error
		} else {
			failed = cmp.Or(failed, err)
		}
	}
	return cmp.Or(failed, lost)
}

// flushNode has a node delete its keys page by page. A nodeError means that the node was lost, or has lost others, and
// deletes no more. The flush can then begin again.
func (k *Keyspace) flushNode(id ring.NodeID, q flushRequest) error {
	timeout := k.Peers.Settings().Timeout
	if !k.Peers.SpeaksOnlyBelow(string(id), transport.VersionKeyspace) {
		q.lease = timeout / 2
	}
	for advanced := time.Now(); time.Since(advanced) < flushTimeout; {
		next, sent, err := k.requestFlush(id, q)
		switch {
		case errors.Is(err, transport.ErrLost) && q.lease > 0:
			k.Peers.Sleep(q.lease + timeout - time.Since(sent)) // a delete may be on its way to a serial key's leader
			return nodeError{id, err}
		case errors.Is(err, transport.ErrNotSent), id == k.Peers.Self && lacksQuorum(err):
			return nodeError{id, err}
		case err != nil && q.lease > 0 && (id != k.Peers.Self || q.hints):
			return refusal{fmt.Errorf("node %.8s: %w", id, err), id}
		case err != nil:
			return fmt.Errorf("node %.8s: %w", id, err)
		case q.lease == 0 || next == peers.EndOfKeys:
			return nil
		case next > q.from:
			q.from, advanced = next, time.Now()
		default: // the lease has expired, perhaps before the request arrived
			q.lease = min(2*q.lease, maxLeaseTimeouts*timeout)
		}
	}
	return transport.ErrTimeout
}

func lacksQuorum(err error) bool {
	return errors.Is(err, coordinator.ErrClusterDown) || errors.Is(err, coordinator.ErrNoQuorum)
}

// requestFlush returns the cursor of the next page, and a time by which the lease had begun.
func (k *Keyspace) requestFlush(id ring.NodeID, q flushRequest) (next uint64, sent time.Time, err error) {
	var response []byte
	if id == k.Peers.Self {
		sent = time.Now()
		response, err = k.ServeFlush(q.encode(), sent)
	} else {
		replies := k.Peers.Send(id, peers.KindFlush, q.encode(), flushTimeout)
		sent = time.Now()
		response, err = k.Peers.AwaitReply(replies)
	}
	r := wire.NewReader(response)
	return r.Uint64(), sent, err
}
