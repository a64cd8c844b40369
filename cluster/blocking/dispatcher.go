package blocking

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine/object"
)

// dispatcher is the coordinator's side of the service: it tracks which nodes have clients blocked on its keys.
//
// Every notice, offer result and change to a watched key causes the key to be dispatched. Elements that are not already
// on offer are offered to the client that has waited longest, on any node, up to the number it wants, and then to the
// next. A client that takes less than it was offered, or has gone, therefore only delays the next one.
type dispatcher struct {
	s *Service

	mu   sync.Mutex // guards keys; never held while calling out, or while locking Service.mu
	keys map[object.Key]*watchedKey
}

// watchedKey holds the watches on one key, in no order.
type watchedKey struct{ watches []*watch }

// watch is the coordinator's view of one node's wait queue.
type watch struct {
	kind      object.Kind
	node      ring.NodeID
	state     state     // the latest that the node has reported
	updatedAt time.Time // when it did
	until     time.Time // the end of the lease
	// offered is the number of elements on offer to the node. They are meant for the head of its queue.
	offered int64
	// idle means that nothing was taken of the last offer. No more are made until the key changes or the node sends a
	// notice.
	idle bool
	// lost means that the last offer got no response. No more are made until the node sends a notice.
	lost bool
	// changed means that the key has changed since the last offer.
	changed bool
}

// update applies a reported state, unless a newer one has been applied.
func (w *watch) update(s state, now time.Time) (latest bool) {
	if s.seq < w.state.seq {
		return false
	}
	w.state, w.updatedAt = s, now
	return true
}

// watch applies a node's notices.
func (d *dispatcher) watch(node ring.NodeID, notices []notice) {
	now := d.s.o.Now()
	for _, n := range notices {
		d.mu.Lock()
		w := d.keys[n.key.Key].find(node, n.key.Kind)
		if w == nil && len(n.groups) > 0 {
			w = d.add(n.key, node)
		}
		if w != nil {
			latest := w.update(n.state, now)
			if latest && len(n.groups) == 0 {
				d.remove(n.key.Key, w)
			}
			w.until, w.idle, w.lost = now.Add(lease), false, false
		}
		d.mu.Unlock()
		d.dispatch(n.key.Key)
	}
}

// add begins a watch. mu is held.
func (d *dispatcher) add(key Key, node ring.NodeID) *watch {
	wk := d.keys[key.Key]
	if wk == nil {
		wk = &watchedKey{}
		d.keys[key.Key] = wk
		d.s.o.Store.Watch(key.Key)
	}
	w := &watch{kind: key.Kind, node: node, changed: true}
	wk.watches = append(wk.watches, w)
	return w
}

func (wk *watchedKey) find(node ring.NodeID, kind object.Kind) *watch {
	if wk == nil {
		return nil
	}
	for _, w := range wk.watches {
		if w.node == node && w.kind == kind {
			return w
		}
	}
	return nil
}

// Changed reports that watched keys have changed in the local store. It does not block.
func (s *Service) Changed(keys []object.Key) {
	for _, key := range keys {
		s.dispatcher.mu.Lock()
		if wk := s.dispatcher.keys[key]; wk != nil {
			for _, w := range wk.watches {
				w.changed, w.idle = true, false
			}
		}
		s.dispatcher.mu.Unlock()
		s.dispatcher.dispatch(key)
	}
}

// offer is an offer of n elements to the node of a watch.
type offer struct {
	w *watch
	n int64
}

// dispatch offers a key's elements. It reads the store first, so any later change dispatches the key again.
func (d *dispatcher) dispatch(key object.Key) {
	d.mu.Lock()
	known := d.keys[key] != nil
	d.mu.Unlock()
	if !known {
		return
	}
	kind, count := d.s.o.Store.Elements(key)
	d.mu.Lock()
	wk := d.keys[key]
	if wk == nil {
		d.mu.Unlock()
		return
	}
	offers := wk.offers(kind, count)
	d.mu.Unlock()
	for _, o := range offers {
		d.offer(Key{key, o.w.kind}, o)
	}
}

// demand is the number of elements wanted by consecutive clients of one node.
type demand struct {
	w     *watch
	since time.Time
	wants int64
}

// demands returns the node's demands that are not covered by an offer yet.
func (w *watch) demands() (demands []demand) {
	offered := w.offered
	for _, g := range w.state.groups {
		served := min((offered+g.each-1)/g.each, g.clients) // a client that is offered less than it wants is served too
		offered = max(offered-served*g.each, 0)
		if served < g.clients {
			demands = append(demands, demand{w, w.updatedAt.Add(-g.age), (g.clients - served) * g.each})
		}
	}
	return demands
}

// offers divides the elements that are not yet on offer among the clients, oldest first. dispatcher.mu must be held.
func (wk *watchedKey) offers(kind object.Kind, count int64) (offers []offer) {
	var demands []demand
	for _, w := range wk.watches {
		switch {
		case (Key{Kind: w.kind}).shared():
			// A delete or a change of type may also unblock a client.
			if w.changed && w.offered == 0 {
				offers = append(offers, offer{w, 1})
			}
		case w.kind == kind:
			count -= w.offered
		}
	}
	for _, w := range wk.watches {
		if count > 0 && w.kind == kind && !(Key{Kind: kind}).shared() && !w.idle && !w.lost {
			demands = append(demands, w.demands()...)
		}
	}
	slices.SortStableFunc(demands, func(a, b demand) int { return a.since.Compare(b.since) })
	for _, c := range demands {
		if count <= 0 {
			break
		}
		i := slices.IndexFunc(offers, func(o offer) bool { return o.w == c.w })
		if i < 0 {
			i, offers = len(offers), append(offers, offer{w: c.w})
		}
		n := min(count, c.wants)
		offers[i].n += n
		count -= n
	}
	for _, o := range offers {
		o.w.offered += o.n
		o.w.changed = false
	}
	return offers
}

// offer sends an offer to a node.
func (d *dispatcher) offer(key Key, o offer) {
	if o.w.node == d.s.o.Self {
		d.s.offered(key, int(o.n), func(a offerResult) { d.offerDone(key, o, a, nil) })
		return
	}
	timeout := d.s.o.Timeout()
	d.s.o.Call(o.w.node, KindOffer, appendOffer(nil, key, o.n), timeout+timeout/2, func(r transport.Reply) {
		a, err := offerResult{}, r.Err
		if err == nil && r.Status != statusOK {
			err = errRefused
		}
		if err == nil {
			a, err = decodeOfferResult(r.Payload)
		}
		d.offerDone(key, o, a, err)
	})
}

// errRefused means that a node could not decode an offer.
var errRefused = errors.New("refused")

// offerDone handles the result of an offer, or its failure.
func (d *dispatcher) offerDone(key Key, o offer, a offerResult, err error) {
	d.mu.Lock()
	w := o.w
	w.offered -= o.n
	latest := false
	if err == nil {
		latest = w.update(a.state, d.s.o.Now())
	}
	switch {
	case err != nil:
		w.lost, w.changed = true, true // offer again after the node's next notice
	case !latest:
	case len(a.groups) == 0:
		d.remove(key.Key, w)
	default:
		w.idle = a.took == 0 && !w.changed
	}
	d.mu.Unlock()
	if err == nil || !key.shared() {
		d.dispatch(key.Key)
	}
}

// remove deletes a watch. mu must be held.
func (d *dispatcher) remove(key object.Key, w *watch) {
	wk := d.keys[key]
	if wk == nil {
		return
	}
	wk.watches = slices.DeleteFunc(wk.watches, func(other *watch) bool { return other == w })
	if len(wk.watches) == 0 {
		delete(d.keys, key)
		d.s.o.Store.Unwatch(key)
	}
}

// sweep deletes watches whose lease has expired.
func (d *dispatcher) sweep() {
	now := d.s.o.Now()
	d.mu.Lock()
	defer d.mu.Unlock()
	for key, wk := range d.keys {
		for _, w := range slices.Clone(wk.watches) {
			if now.After(w.until) {
				d.remove(key, w)
			}
		}
	}
}

// size is the number of watched keys.
func (d *dispatcher) size() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.keys)
}
