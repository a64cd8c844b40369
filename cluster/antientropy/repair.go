package antientropy

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/throttle"
)

// exchange compares slots with a peer and repairs the differences.
func (r *Repairer) exchange(ctx context.Context, j *job) error {
	x := NewExchange(r.view, j.slots, !j.thorough)
	before := r.stats.repaired()
	defer func() {
		repaired := r.stats.repaired() - before
		j.productive = repaired > 0 && repaired*maxComparedPerRepair >= uint64(x.Compared())
	}()
	for {
		if err := r.limiter.Wait(ctx); err != nil {
			return err
		}
		if x.NeedsDelay() {
			if err := throttle.Sleep(ctx, recheckPause); err != nil {
				return err
			}
		}
		kind, request, more := x.Next()
		if !more {
			break
		}
		err := r.roundTrip(ctx, j, x, kind, request)
		if err == nil && x.Full() {
			err = r.reconcile(ctx, j, x.Found())
		}
		if err != nil {
			return err
		}
	}
	err := r.reconcile(ctx, j, x.Found())
	r.stats.compared.Add(uint64(x.Compared()))
	j.skipped = x.Skipped()
	for _, slot := range x.Unexplained() {
		// Usually a write was in flight. Otherwise one of the trees is wrong. If it is the peer's, the peer's own
		// exchange detects that.
		if err == nil {
			err = r.verify(ctx, slot)
		}
	}
	return cmp.Or(j.failure, err, j.noSpace)
}

// roundTrip sends a comparison request and handles its response.
func (r *Repairer) roundTrip(ctx context.Context, j *job, x *Exchange, kind uint8, request []byte) error {
	began := time.Now()
	defer func() { j.busy += time.Since(began) }()
	response, err := r.call(ctx, j.peer, kind, request)
	if err != nil {
		return err
	}
	return x.Handle(response)
}

// reconcile repairs differing keys, after a pause that lets writes in flight arrive. A full disk refuses the same keys
// in every exchange, and needs the deletes that follow them. So after a failure this node's tombstones are still sent.
func (r *Repairer) reconcile(ctx context.Context, j *job, found []Difference) error {
	if len(found) == 0 {
		return nil
	}
	if err := throttle.Sleep(ctx, recheckPause); err != nil {
		return err
	}
	for len(found) > 0 {
		if err := r.awaitFetch(ctx); err != nil {
			return err
		}
		n := min(len(found), objectsAtOnce)
		still, err := r.unchanged(found[:n], j.failure != nil)
		if err != nil {
			return err
		}
		switch rest, err := r.repairSome(ctx, j, still); {
		case err == nil:
			found = found[n-len(rest):]
			copy(found, rest)
		case j.failure != nil:
			return err
		default:
			j.failure = err
		}
	}
	return nil
}

// repairSome repairs at least one of some keys, and returns the others:
//
//  1. The peer's objects are fetched for the keys that are unchanged on both nodes.
//  2. They are merged locally.
//  3. The result is sent to the peer if it is missing any of it.
func (r *Repairer) repairSome(ctx context.Context, j *job, keys []Difference) (rest []Difference, err error) {
	if keys, err = r.catchUp(ctx, j, keys); err != nil || len(keys) == 0 {
		return nil, err
	}
	done, err := r.syncKeys(ctx, j, keys)
	return keys[done:], err
}

// unchanged returns the keys whose local digest has not changed and that are not in doubt.
func (r *Repairer) unchanged(found []Difference, onlyTombstones bool) ([]Difference, error) {
	var still []Difference
	key := func(i int) object.Key { return found[i].Key }
	err := r.o.Store.PeekEach(len(found), key, func(i int, own *object.Object) {
		wanted := !onlyTombstones || (own != nil && own.Tombstone())
		if wanted && digestOf(own) == found[i].Own && !r.o.InDoubt(key(i)) {
			still = append(still, found[i])
		}
	})
	return still, err
}

func digestOf(o *object.Object) causal.Digest {
	if o == nil {
		return 0
	}
	return o.Context.Digest()
}

// catchUp reconciles large collections, and returns the remaining keys.
func (r *Repairer) catchUp(ctx context.Context, j *job, keys []Difference) (rest []Difference, err error) {
	if r.o.CatchUp == nil {
		return keys, nil
	}
	for _, d := range keys {
		own, err := r.o.Store.Peek(d.Key)
		if err != nil {
			return nil, err
		}
		if own == nil || !own.Outline.External() {
			rest = append(rest, d)
			continue
		}
		err = await(ctx, r.o.CatchUp, j.peer, d.Key)
		if skipped := r.skip(j, err); skipped {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("%w: %w", errPeerGone, err)
		}
		if held, err := r.o.Store.Digest(d.Key); err == nil && held != d.Own {
			r.stats.pulled.Add(1)
		} else {
			r.stats.pushed.Add(1)
		}
	}
	return rest, nil
}

// syncKeys fetches and merges the peer's objects, and sends what the peer is missing. It returns the number of leading
// keys that it has processed, which is at least one.
func (r *Repairer) syncKeys(ctx context.Context, j *job, keys []Difference) (done int, err error) {
	var request []byte
	for _, d := range keys {
		request = appendItem(request, d.Key, d.Theirs)
	}
	response, err := r.call(ctx, j.peer, kindObjects, request)
	if err != nil {
		return 0, err
	}
	theirs, err := decodeObjects(response, len(keys))
	if err != nil {
		return 0, err
	}
	items, err := r.mergeResponse(ctx, j, keys, theirs)
	if err != nil {
		return 0, err
	}
	for _, i := range items {
		if len(i.Changes) > 0 {
			r.stats.pulled.Add(1)
		}
	}
	refused, err := r.sendMissing(ctx, j.peer, keys[:len(theirs)], theirs)
	j.refused += countRefused(items) + refused
	j.rejected = j.rejected || refused > 0
	return len(theirs), err
}

// mergeResponse merges the objects in a peer's response, and fetches those that were too large for it. It returns the
// objects of the response.
func (r *Repairer) mergeResponse(
	ctx context.Context, j *job, keys []Difference, theirs []foundObject,
) ([]*PageItem, error) {
	var items []*PageItem
	for i, f := range theirs {
		if f.state == objectHere {
			items = append(items, &PageItem{Key: keys[i].Key, Object: f.object})
		}
	}
	if err := r.merge(j.peer, items); err != nil {
		return nil, err
	}
	for i, f := range theirs {
		if f.state != objectLarge {
			continue
		}
		if err := r.o.Copies.Fetch(ctx, j.peer, keys[i].Key, r.Spend); err == nil {
			r.stats.pulled.Add(1)
		} else if skipped := r.skip(j, err); !skipped {
			return nil, err
		}
	}
	return items, nil
}

// skip records the error of a large key and returns true, if that error is no reason to stop repairing other keys.
func (r *Repairer) skip(j *job, err error) bool {
	switch {
	case errors.Is(err, causal.ErrDrift):
		r.o.Logger.Warn("a peer's object was refused", "peer", j.peer, "error", err)
		j.refused++
	case errors.Is(err, errNoSpace):
		j.noSpace = err
	default:
		return false
	}
	return true
}

// merge merges a peer's objects. Those refused for clock drift are logged and skipped.
func (r *Repairer) merge(peer ring.NodeID, items []*PageItem) error {
	if err := MergePage(r.o.Store, items); err == nil {
		return nil
	}
	for _, i := range items {
		if i.Err != nil && !errors.Is(i.Err, causal.ErrDrift) {
			return fmt.Errorf("merge: %w", i.Err)
		}
		if i.Err != nil {
			r.o.Logger.Warn("a peer's object was refused", "peer", peer, "error", i.Err)
		}
	}
	return nil
}

// countRefused returns how many objects merge has skipped.
func countRefused(items []*PageItem) (n uint64) {
	for _, i := range items {
		if i.Err != nil {
			n++
		}
	}
	return n
}

// sendMissing is sendPages for the objects that the peer does not cover.
func (r *Repairer) sendMissing(
	ctx context.Context, peer ring.NodeID, keys []Difference, theirs []foundObject,
) (refused uint64, err error) {
	return r.sendPages(ctx, peer, kindMerge, keys, func(i int, own *object.Object) bool {
		return theirs[i].state != objectMoved && !covers(theirs[i].object, own)
	})
}

// sendPages sends this node's objects of some keys, if they are wanted or too large to tell. Nothing waits between the
// reading and the sending of a page, because reaping relies on the age of messages. It returns how many objects the
// peer has refused for clock drift.
func (r *Repairer) sendPages(
	ctx context.Context, peer ring.NodeID, kind uint8, keys []Difference, wanted func(i int, own *object.Object) bool,
) (refused uint64, err error) {
	var large []object.Key
	for i := 0; i < len(keys); {
		if err := r.limiter.Wait(ctx); err != nil {
			return 0, err
		}
		page, added := NewPage(0), uint64(0)
		for ; i < len(keys); i++ {
			own, err := r.o.Store.Whole(keys[i].Key)
			if errors.Is(err, engine.ErrTooLarge) {
				large = append(large, keys[i].Key)
				continue
			}
			if err != nil {
				return 0, err
			}
			if own == nil || !wanted(i, own) {
				continue
			}
			if !page.Add(added+1, keys[i].Key, own) {
				break
			}
			added++
		}
		if added == 0 {
			continue
		}
		response, err := r.call(ctx, peer, kind, page.Bytes())
		if err != nil {
			return 0, err
		}
		n, _ := binary.Uvarint(response) // 0 if it is empty, as for kindCover and from older nodes
		refused += n
		r.stats.pushed.Add(added)
	}
	for _, key := range large {
		if err := r.push(ctx, peer, key); err != nil {
			return 0, err
		}
	}
	return refused, nil
}

// push makes a peer fetch an object that is too large for a message, and charges it to the throttle.
func (r *Repairer) push(ctx context.Context, peer ring.NodeID, key object.Key) error {
	own, err := r.o.Store.Peek(key)
	if err != nil || own == nil {
		return err
	}
	if sent, err := r.o.Copies.Push(ctx, peer, key); !sent || err != nil {
		return err
	}
	r.stats.pushed.Add(1)
	return r.Spend(ctx, own.Size())
}

// covers reports whether theirs includes all versions of own.
func covers(theirs, own *object.Object) bool {
	return own == nil || (theirs != nil && theirs.Context.CoversAll(own.Context))
}
