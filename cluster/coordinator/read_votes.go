package coordinator

import (
	"iter"
	"slices"

	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// A store that has voted for an ordered change of a key counts towards R only once it has applied or dropped that
// change. Otherwise a client could see a transaction's write to one key, and then miss its write to another.

// Votes describes the ordered changes that this node has voted for: see package serial.
type Votes interface {
	// Unapplied reports whether the local store may miss such a change of a key.
	Unapplied(slot object.Slot, key object.Key) bool
	// AwaitApplied calls done, possibly before it returns, when the changes that are unapplied now have been applied or
	// dropped. overdue has the keys for which that takes too long.
	AwaitApplied(keys iter.Seq[object.Key], done func(overdue KeySet))
	// Version changes with each vote for a change of a slot, and is 0 before the first.
	Version(slot object.Slot) uint32
}

// KeySet is a set of keys.
type KeySet map[object.Key]bool

// noVotes is the Votes of a node without ordered writes.
type noVotes struct{}

func (noVotes) Unapplied(object.Slot, object.Key) bool                 { return false }
func (noVotes) AwaitApplied(_ iter.Seq[object.Key], done func(KeySet)) { done(nil) }
func (noVotes) Version(object.Slot) uint32                             { return 0 }

// noteVotes must precede the lookup of the command's keys.
func (o *op) noteVotes() {
	votes := o.b.c.Votes
	o.read.votes = votes.Version(o.Slot)
	if o.read.votes == 0 || o.b.refreshes || mutant.Breaks("reads-before-own-votes") {
		return
	}
	for key := range o.command.Keys {
		if votes.Unapplied(o.Slot, key) {
			o.read.unapplied, o.b.viewStale = true, true
			return
		}
	}
}

// votedMeanwhile reports whether the view may miss a change that this node has applied during the read phase. A replica
// may have dropped that change without applying it, because a majority had it by then.
func (b *batch) votedMeanwhile() bool {
	for i := range b.ops {
		if o := &b.ops[i]; o.needsRead() && o.read.votes != b.c.Votes.Version(o.Slot) {
			return true
		}
	}
	return false
}

// askSelf makes the local store one of the replicas whose response a command awaits, so a hedge can replace it.
func (o *op) askSelf(requests []*readRequest) []*readRequest {
	requests, q := o.b.requestTo(requests, o.b.c.Self, o.table.Version(), false, false)
	for key := range o.command.Keys {
		q.items = append(q.items, readItem{op: o, key: key})
	}
	o.tally.Asked()
	return requests
}

func (q *readRequest) keys(yield func(object.Key) bool) {
	for i := range q.items {
		if !yield(q.items[i].key) {
			return
		}
	}
}

// applied is the local store's response.
func (q *readRequest) applied(overdue KeySet) {
	for i := range q.items {
		q.items[i].overdue = overdue[q.items[i].key]
	}
	q.complete(nil)
}

// needsVotes reports whether the command rather fails than counts a store with an overdue change. With fallbacks or a
// small R it must work without a majority, and then the change cannot be decided.
func (o *op) needsVotes() bool { return len(o.fallbacks) == 0 && int(o.choice.R) > len(o.primaries)/2 }

func (rep *replica) hasUnapplied(key object.Key) bool {
	return rep.Votes.Unapplied(key.Slot(), key) && !mutant.Breaks("answers-before-votes")
}

// serveReadDigest is serveDigest, after the changes of the keys that this node has voted for.
func (w *replicaWork) serveReadDigest(request *transport.Request) error {
	if err := w.digest(request); err != nil {
		return err
	}
	rep := w.rep
	unapplied := w.withdrawIf(func(q *digestQuery) bool { return rep.hasUnapplied(q.key) })
	if unapplied == nil {
		w.refuseInDoubt()
		return nil
	}
	rep.Votes.AwaitApplied(slices.Values(unapplied), func(overdue KeySet) {
		later := rep.newWork(request.From)
		_ = later.serveDigest(request) // it has been decoded before
		for i := range later.queries {
			later.queries[i].overdue = overdue[later.queries[i].key]
		}
		later.submit()
	})
	return nil
}
