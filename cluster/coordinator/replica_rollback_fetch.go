package coordinator

import (
	"errors"
	"sync"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// others is what the other replicas have of a key that is to be rolled back.
type others struct {
	joined *object.Object
	all    bool // every replica has answered
	// contexts is set if the object is too large for a message. joined then has no cells.
	contexts map[ring.NodeID]causal.Context
}

// agreeOn reports whether each change in a context is held by all of the replicas, or by none.
func (o others) agreeOn(own causal.Context) bool {
	for _, e := range own {
		i, held := o.joined.Context.Find(e.Actor)
		for _, context := range o.contexts {
			if held && !context.Covers(causal.Dot{Actor: e.Actor, Time: min(e.Time, o.joined.Context[i].Time)}) {
				return false
			}
		}
	}
	return true
}

// fetchContexts asks all other replicas for their contexts of a key.
func (rep *replica) fetchContexts(r *rollback) (others, error) {
	o := others{joined: &object.Object{}, all: true, contexts: map[ring.NodeID]causal.Context{}}
	for _, id := range r.replicas {
		if id == rep.Self {
			continue
		}
		var context causal.Context
		result := make(chan error, 1)
		rep.requestContext(peerKey{id, r.key}, func(theirs causal.Context, err error) {
			context = theirs
			result <- err
		})
		if err := <-result; err != nil {
			return o, err
		}
		o.contexts[id], o.joined.Context = context, o.joined.Context.Merge(context)
	}
	return o, nil
}

// fetchOthers merges the copies of a key from all other reachable replicas, and the fallbacks' hints. Replicas with a
// pending rollback of their own refuse, and are skipped.
func (rep *replica) fetchOthers(r *rollback) (others, error) {
	var mu sync.Mutex
	var joined *object.Object
	var failure error
	asked, answered := 0, 0
	var all sync.WaitGroup
	for _, id := range r.replicas {
		if up, _ := rep.Peers.Reach(string(id)); id == rep.Self || !up {
			continue
		}
		asked++
		all.Add(1)
		fetch := message{b: appendFetchItem(nil, r.key, nil)}
		rep.call(peerKey{id, r.key}, KindFetch, &fetch, rep.Settings().Timeout, func(reply []byte, err error) {
			defer all.Done()
			var theirs *object.Object
			if err == nil {
				theirs, err = decodeWhole(reply)
			}
			mu.Lock()
			defer mu.Unlock()
			switch {
			case err == nil:
				answered++
				joined = object.Join(joined, theirs)
			case !errors.Is(err, errRefused):
				failure = errors.Join(failure, err)
			}
		})
	}
	all.Wait()
	if errors.Is(failure, engine.ErrTooLarge) {
		return rep.fetchContexts(r)
	}
	for _, id := range rep.Ring().Fallbacks(r.key.Slot()) {
		if up, silence := rep.Peers.Reach(string(id)); id == rep.Self || !up || silence > 0 {
			continue
		}
		if hint, err := rep.hintAt(id, r.key); err == nil && hint != nil { // a hint missed here is delivered later
			joined = object.Join(joined, hint)
		}
	}
	found := others{joined: joined, all: answered >= len(r.replicas)-1}
	if asked == 0 || (r.until != 0 && !found.all) {
		return found, ErrClusterDown
	}
	if failure == nil && answered == 0 {
		failure = errRefused
	}
	return found, failure
}

// decodeWhole reads the reply to a request for a whole object.
func decodeWhole(reply []byte) (*object.Object, error) {
	r := wire.NewReader(reply)
	how := r.Byte()
	if how == digestLarge {
		return nil, engine.ErrTooLarge
	}
	o, err := object.Decode(r.Bytes())
	if how != digestDiffer {
		err = ErrMalformed
	}
	return o, errors.Join(err, r.Err(ErrMalformed))
}
