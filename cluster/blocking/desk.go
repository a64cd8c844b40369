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

// desk is the side of the node that coordinates keys: it knows which nodes have clients that wait for them.
//
// Whatever is told or answered, or changes a watched key, has the key considered: how many elements it has that are not
// on offer is offered to the client that has waited longest, at whatever node, as much as it wants, and then to the next. So a client that gets less than
// it was offered, or is gone, only delays the next.
type desk struct {
	s *Service

	mu   sync.Mutex // guards what follows. It is not held across calls of others, the Service's mu included.
	keys map[object.Key]*watchedKey
}

// watchedKey is the watches of one key, in no order.
type watchedKey struct{ watches []*watch }

// watch is one node's queue.
type watch struct {
	kind  object.Kind
	node  ring.NodeID
	state state     // the latest that the node has told
	told  time.Time // when
	until time.Time // the end of the lease
	// offered is how much is on offer to the node, 0 for nothing. It is for the first in the queue.
	offered int64
	// idle says that the last offer was in vain. There are no more before the key changes, or the node is heard of again.
	idle bool
	// lost says that the last offer was not answered. There are no more before the node is heard of again.
	lost bool
	// news says that the key has changed since the last offer.
	news bool
}

// learn takes what a node has told, unless it has told more since.
func (w *watch) learn(s state, now time.Time) (latest bool) {
	if s.at < w.state.at {
		return false
	}
	w.state, w.told = s, now
	return true
}

// watch takes notices of a node.
func (d *desk) watch(node ring.NodeID, notices []notice) {
	now := d.s.o.Now()
	for _, n := range notices {
		d.mu.Lock()
		w := d.keys[n.key.Key].find(node, n.key.Kind)
		if w == nil && len(n.line) > 0 {
			w = d.add(n.key, node)
		}
		if w != nil {
			if w.learn(n.state, now) && len(n.line) == 0 {
				d.remove(n.key.Key, w)
			}
			w.until, w.idle, w.lost = now.Add(lease), false, false
		}
		d.mu.Unlock()
		d.consider(n.key.Key)
	}
}

// add begins a watch. mu is held.
func (d *desk) add(key Key, node ring.NodeID) *watch {
	wk := d.keys[key.Key]
	if wk == nil {
		wk = &watchedKey{}
		d.keys[key.Key] = wk
		d.s.o.Store.Watch(key.Key)
	}
	w := &watch{kind: key.Kind, node: node, news: true}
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

// Changed is told that watched keys have changed in the local store. It does not wait.
func (s *Service) Changed(keys []object.Key) {
	for _, key := range keys {
		s.desk.mu.Lock()
		if wk := s.desk.keys[key]; wk != nil {
			for _, w := range wk.watches {
				w.news, w.idle = true, false
			}
		}
		s.desk.mu.Unlock()
		s.desk.consider(key)
	}
}

// offer is what consider has decided.
type offer struct {
	w *watch
	n int64
}

// consider offers what a key has. The store is looked at first: what changes it afterwards has the key considered again.
func (d *desk) consider(key object.Key) {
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

// claim is what clients of one node want that came one after the other.
type claim struct {
	w     *watch
	since time.Time
	wants int64
}

// claims are those of a node to which nothing is on offer yet.
func (w *watch) claims() (claims []claim) {
	offered := w.offered
	for _, g := range w.state.line {
		served := min((offered+g.each-1)/g.each, g.clients) // a client that is offered less than it wants has its reply, too
		offered = max(offered-served*g.each, 0)
		if served < g.clients {
			claims = append(claims, claim{w, w.told.Add(-g.age), (g.clients - served) * g.each})
		}
	}
	return claims
}

// offers divides what there is and is not on offer: the client that has waited longest gets what it wants, then the next. The desk's mu is held.
func (wk *watchedKey) offers(kind object.Kind, count int64) (offers []offer) {
	var claims []claim
	for _, w := range wk.watches {
		switch {
		case (Key{Kind: w.kind}).shared():
			// Removal or another type may end the waiting, too.
			if w.news && w.offered == 0 {
				offers = append(offers, offer{w, 1})
			}
		case w.kind == kind:
			count -= w.offered
			if !w.idle && !w.lost {
				claims = append(claims, w.claims()...)
			}
		}
	}
	slices.SortStableFunc(claims, func(a, b claim) int { return a.since.Compare(b.since) })
	for _, c := range claims {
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
		o.w.news = false
	}
	return offers
}

// offer makes an offer to a node.
func (d *desk) offer(key Key, o offer) {
	if o.w.node == d.s.o.Self {
		d.s.offered(key, int(o.n), func(a answer) { d.answered(key, o, a, nil) })
		return
	}
	timeout := d.s.o.Timeout()
	d.s.o.Call(o.w.node, KindOffer, appendOffer(nil, key, o.n), timeout+timeout/2, func(r transport.Reply) {
		a, err := answer{}, r.Err
		if err == nil && r.Status != statusOK {
			err = errRefused
		}
		if err == nil {
			a, err = decodeAnswer(r.Payload)
		}
		d.answered(key, o, a, err)
	})
}

// errRefused says that a node did not understand an offer.
var errRefused = errors.New("refused")

// answered takes what became of an offer, or why that is not known.
func (d *desk) answered(key Key, o offer, a answer, err error) {
	d.mu.Lock()
	w := o.w
	w.offered -= o.n
	switch {
	case err != nil:
		w.lost, w.news = true, true // and offered again when the node is heard of
	case !w.learn(a.state, d.s.o.Now()):
	case len(a.line) == 0:
		d.remove(key.Key, w)
	default:
		w.idle = a.took == 0 && !w.news
	}
	d.mu.Unlock()
	if err == nil || !key.shared() {
		d.consider(key.Key)
	}
}

// remove forgets a watch. mu is held.
func (d *desk) remove(key object.Key, w *watch) {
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

// sweep forgets watches whose lease has ended.
func (d *desk) sweep() {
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
func (d *desk) size() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.keys)
}
