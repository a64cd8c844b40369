package antientropy

import (
	"context"
	"errors"
	"slices"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
)

// Fetch makes this node cover all versions that a peer currently holds of the slots. Unlike a repair exchange, it does
// not skip writes that may be in flight, and sends no objects. It does skip objects from the future, which every
// other replica refuses too, and which would delay a bootstrap until their time.
func (r *Repairer) Fetch(ctx context.Context, peer ring.NodeID, slots *engine.SlotSet) error {
	return r.compare(ctx, peer, slots, r.pull)
}

// compare compares slots with a peer and passes the differences to differ in batches.
func (r *Repairer) compare(
	ctx context.Context, peer ring.NodeID, slots *engine.SlotSet,
	differ func(context.Context, ring.NodeID, []Difference) error,
) error {
	x := NewExchange(r.view, slots, false)
	for {
		if err := r.limiter.Wait(ctx); err != nil {
			return err
		}
		kind, request, more := x.Next()
		if !more {
			return differ(ctx, peer, x.Found())
		}
		response, err := r.call(ctx, peer, kind, request)
		if err == nil {
			err = x.Handle(response)
		}
		if err == nil && x.Full() {
			err = differ(ctx, peer, x.Found())
		}
		if err != nil {
			return err
		}
	}
}

// pull fetches and merges the peer's objects of the differing keys.
func (r *Repairer) pull(ctx context.Context, peer ring.NodeID, found []Difference) error {
	j := &job{peer: peer}
	for len(found) > 0 {
		if err := r.awaitFetch(ctx); err != nil {
			return err
		}
		n := min(len(found), objectsAtOnce)
		var request []byte
		for _, d := range found[:n] {
			request = appendItem(request, d.Key, d.Theirs)
		}
		response, err := r.call(ctx, peer, kindGive, request)
		if err != nil {
			return err
		}
		theirs, err := decodeObjects(response, n)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(theirs, func(f foundObject) bool { return f.state == objectMoved }) {
			return errWithheld
		}
		items, err := r.mergeResponse(ctx, j, found, theirs)
		if err != nil {
			return err
		}
		r.stats.pulled.Add(uint64(len(items)))
		found = found[len(theirs):]
	}
	return j.noSpace
}

// errWithheld is about a node of an earlier version, which does not give a key that is in doubt.
var errWithheld = errors.New("the peer withholds a key that is in doubt: if this lasts, restart or upgrade it")

// Spend charges n bytes of other traffic to the Repairer's throttle, and waits until the throttle admits them.
func (r *Repairer) Spend(ctx context.Context, n int) error {
	r.spend(n)
	return r.awaitFetch(ctx)
}

// awaitFetch waits until more objects may be fetched.
func (r *Repairer) awaitFetch(ctx context.Context) error {
	r.o.AwaitRoom()
	return r.limiter.Wait(ctx)
}
