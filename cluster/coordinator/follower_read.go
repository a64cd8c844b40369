package coordinator

import (
	"errors"
	"slices"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// A follower read runs on the replica that received it from the client, instead of on the slot's coordinator. It takes
// one round trip between nodes rather than two:
//
//  1. The replica sends the coordinator the digest of its copy (KindFollowerDigest).
//  2. The coordinator responds whether its copy is equal. It denies that while a write of the key is pending.
//  3. If the copies are equal, the reply is the one that the coordinator would have given after consulting this
//     replica.
//
// Otherwise nothing is merged or repaired. All follower reads of the batch fail with ErrUnconfirmed, and the router
// forwards them to their coordinators in order.

// ErrUnconfirmed means that a follower read or a validated read did not run, and needs its coordinators.
var ErrUnconfirmed = errors.New("the coordinator has not confirmed a read")

// isSettled reports whether a read of a key would count the local store at once, because no write of it is pending.
func (c *Coordinator) isSettled(slot object.Slot, key object.Key) bool {
	rep := &c.replica
	locked := c.locks.Busy() && c.locks.Has(slices.Values([]object.Key{key})) && !mutant.ConfirmsWhileLocked
	voted := c.Votes.Unapplied(slot, key) && !mutant.Breaks("answers-before-votes")
	locksElsewhere := c.takeover.active.Load() > 0 ||
		(slices.Index(c.Ring().Primaries(slot), c.Self) == 0 && !c.Coordinates(slot))
	return !locked && !voted && !locksElsewhere && !rep.inDoubt.overdue() && !rep.missesRefused(key)
}

// countConfirmations processes the response for follower reads, and reports whether the read phase has ended. mu must
// be held.
func (q *readRequest) countConfirmations(err error) (last bool) {
	b := q.b
	for i := range q.items {
		item := &q.items[i]
		if o := item.op; o.needsRead() && !o.read.answered {
			o.read.answered = true
			b.unconfirmed = b.unconfirmed || err != nil || item.theirs != nil || item.seen != nil
			last = b.decided() || last
		}
	}
	b.reading = !last
	return last
}

// requestConfirmation adds a follower read to the request for its coordinator, and reports whether there is a response
// to wait for. mu must be held.
func (o *op) requestConfirmation(requests []*readRequest) ([]*readRequest, bool) {
	b := o.b
	if o.FallbackFor != nil || b.view == nil || !b.knows(o) || o.read.unapplied || !b.peer(o.primaries[0]).up {
		o.read.answered, b.unconfirmed = true, true
		return requests, false
	}
	peer, version := o.primaries[0], o.table.Version()
	i := slices.IndexFunc(requests, func(q *readRequest) bool { return q.followerRead && q.peer == peer })
	if i < 0 {
		q := b.requests.next()
		q.b, q.peer, q.ring, q.followerRead = b, peer, version, true
		i, requests = len(requests), append(requests, q)
	}
	q, key := requests[i], o.command.Key(o.command.FirstKey)
	q.payload = appendDigestItem(q.payload, key, b.digest(o, 0, key))
	q.items = append(q.items, readItem{op: o, key: key})
	return requests, true
}

// abandonFollowerReads stops waiting for slow coordinators, and reports whether the read phase has ended. mu must be
// held.
func (b *batch) abandonFollowerReads() (last bool) {
	for i := range b.ops {
		if o := &b.ops[i]; o.command.FollowerRead && o.needsRead() && !o.read.answered {
			o.read.answered, b.unconfirmed = true, true
			last = b.decided() || last
		}
	}
	return last
}

// expiresSoon reports whether the key of a follower read is so close to its deadline that two clocks may disagree. The
// coordinator's clock must then decide.
func (o *op) expiresSoon(access *engine.Access) bool {
	held := access.Raw(o.command.Key(o.command.FirstKey))
	if held == nil {
		return false
	}
	deadline := held.Deadline()
	return deadline != object.NoDeadline &&
		max(deadline-access.Now(), access.Now()-deadline) <= o.b.c.Store.MaxDrift().Milliseconds()
}

// failFollowerReads fails all follower reads of the batch with ErrUnconfirmed.
func (b *batch) failFollowerReads() {
	for i := range b.ops {
		if o := &b.ops[i]; o.command.FollowerRead && !o.finished() {
			o.fail(ErrUnconfirmed)
		}
	}
}
