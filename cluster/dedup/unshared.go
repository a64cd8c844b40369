package dedup

import (
	"slices"
	"sort"
	"sync"
	"sync/atomic"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
)

// Effect is a marked command with its reply, which is empty when it is not known.
type Effect struct {
	Mark  Mark
	Reply []byte
}

// Riders are the marked commands whose changes a whole object brings along, besides those of the command that it is sent for.
type Riders struct {
	// After is the latest of those that the receiver was told of in an earlier message. It is the zero Mark for none.
	After Mark
	// Effects are the others.
	Effects []Effect
}

// Unshared are the changes of marked commands that only their coordinator's store holds. The first other store to get such a change must get its mark,
// or it would deny the effect that it holds. Its methods may be called from any goroutine.
type Unshared struct {
	keys    atomic.Int64
	stripes [stripes]unsharedStripe
}

type unsharedStripe struct {
	mu    sync.Mutex // guards the rest, and the piles
	piles map[object.Key]*pile
	free  []*pile
}

// pile is what concerns one key.
type pile struct {
	changes []change // in their order
	room    [1]change
	// undone were taken back. Objects that are about to be sent may still have them, and are no newer than undoneAt.
	undone   []change
	undoneAt causal.Time
	// reserved are settled, and go if another change of the key is taken back.
	reserved []change
	told     map[string]causal.Time // up to which change each peer was given the marks
	waiters  []waiter
}

type change struct {
	Effect
	dot causal.Dot
}

type waiter struct {
	upTo causal.Time
	done func(kept bool)
}

// freePiles bounds what a stripe keeps for reuse.
const freePiles = 256

// lock locks the stripe of a key. The pile is nil when the key has none.
func (u *Unshared) lock(key object.Key) (*unsharedStripe, *pile) {
	s := &u.stripes[key.Slot()%stripes]
	s.mu.Lock()
	return s, s.piles[key]
}

// Any reports whether some key has such changes.
func (u *Unshared) Any() bool { return u.keys.Load() > 0 }

// Has reports whether a key has such changes.
func (u *Unshared) Has(key object.Key) bool {
	if !u.Any() {
		return false
	}
	s, p := u.lock(key)
	defer s.mu.Unlock()
	return p != nil && len(p.changes) > 0
}

// Concerns reports whether some attempt at a command has made such a change of a key.
func (u *Unshared) Concerns(key object.Key, m Mark) bool {
	s, p := u.lock(key)
	defer s.mu.Unlock()
	return p != nil && slices.ContainsFunc(p.changes, func(c change) bool { return c.Mark.name() == m.name() })
}

// Add notes the latest change of a key, before it is committed. It reports false when that is noted already, for the command names the key twice.
func (u *Unshared) Add(key object.Key, dot causal.Dot, e Effect) bool {
	s, p := u.lock(key)
	defer s.mu.Unlock()
	if p == nil {
		if n := len(s.free); n > 0 {
			p, s.free = s.free[n-1], s.free[:n-1]
		} else {
			p = &pile{}
		}
		if s.piles == nil {
			s.piles = map[object.Key]*pile{}
		}
		p.changes, s.piles[key] = p.room[:0], p
		u.keys.Add(1)
	}
	if n := len(p.changes); n > 0 && p.changes[n-1].dot == dot {
		return false
	}
	p.changes = append(p.changes, change{e, dot})
	return true
}

// Shared notes that another store holds a command's change of a key, and so all earlier ones.
func (u *Unshared) Shared(key object.Key, m Mark) {
	u.edit(key, true, func(p *pile) { p.changes = p.changes[p.index(m)+1:] })
}

// Drop forgets a command's change of a key, which was not committed.
func (u *Unshared) Drop(key object.Key, m Mark) {
	u.edit(key, true, func(p *pile) {
		if i := p.index(m); i >= 0 {
			p.changes = slices.Delete(p.changes, i, i+1)
		}
	})
}

// Settle notes that the store keeps a command's change of a key, and may give it away without its mark. TakeBack knows of it until Expire.
func (u *Unshared) Settle(key object.Key, m Mark) {
	u.edit(key, true, func(p *pile) {
		if i := p.index(m); i >= 0 {
			p.reserved = append(p.reserved, p.changes[i])
			p.changes = slices.Delete(p.changes, i, i+1)
		}
	})
}

// TakeBack notes that the store had seen one context of a key, and has kept what another covers. It returns the commands that are undone. They ride with
// earlier objects until Expire.
func (u *Unshared) TakeBack(key object.Key, had, kept causal.Context) (undone []Mark) {
	u.edit(key, false, func(p *pile) {
		for _, c := range slices.Concat(p.reserved, p.changes) {
			if !kept.Covers(c.dot) {
				p.undone, undone = append(p.undone, c), append(undone, c.Mark)
			}
		}
		p.changes, p.reserved, p.undoneAt = nil, nil, max(p.undoneAt, had.Newest())
	})
	return undone
}

// Expire forgets commands that were taken back or settled.
func (u *Unshared) Expire(key object.Key, marks ...Mark) {
	gone := make(map[Mark]bool, len(marks))
	for _, m := range marks {
		gone[m] = true
	}
	expired := func(c change) bool { return gone[c.Mark] }
	u.edit(key, true, func(p *pile) {
		p.undone, p.reserved = slices.DeleteFunc(p.undone, expired), slices.DeleteFunc(p.reserved, expired)
	})
}

func (p *pile) index(m Mark) int {
	return slices.IndexFunc(p.changes, func(c change) bool { return c.Mark == m })
}

// edit removes changes from the pile of a key, and ends the waits for them.
func (u *Unshared) edit(key object.Key, kept bool, remove func(*pile)) {
	s, p := u.lock(key)
	if p == nil {
		s.mu.Unlock()
		return
	}
	remove(p)
	var over []waiter
	p.waiters = slices.DeleteFunc(p.waiters, func(w waiter) bool {
		if len(p.changes) > 0 && p.changes[0].dot.Time <= w.upTo {
			return false
		}
		over = append(over, w)
		return true
	})
	if len(p.changes)+len(p.undone)+len(p.reserved) == 0 {
		delete(s.piles, key)
		u.keys.Add(-1)
		if *p = (pile{}); len(s.free) < freePiles {
			s.free = append(s.free, p)
		}
	}
	s.mu.Unlock()
	for _, w := range over {
		w.done(kept)
	}
}

// within is how many of the changes a context covers.
func (p *pile) within(context causal.Context) int {
	return sort.Search(len(p.changes), func(i int) bool { return !context.Covers(p.changes[i].dot) })
}

// Riders is what a peer is to be told with the encoding of a key's object, which is sent for the command own. It is nil for nothing. A peer is told of each
// change once, until Untell.
func (u *Unshared) Riders(key object.Key, encoding []byte, own Mark, peer string) *Riders {
	if !u.Any() {
		return nil
	}
	s, p := u.lock(key)
	defer s.mu.Unlock()
	if p == nil || len(p.undone) == 0 && (len(p.changes) == 0 || len(p.changes) == 1 && p.changes[0].Mark == own) {
		return nil
	}
	context := object.ContextOf(encoding)
	r := &Riders{}
	for _, c := range p.undone {
		if c.Mark != own && context.Covers(c.dot) && context.Newest() <= p.undoneAt {
			r.Effects = append(r.Effects, c.Effect)
		}
	}
	brought, until := p.changes[:p.within(context)], p.told[peer]
	told := sort.Search(len(brought), func(i int) bool { return brought[i].dot.Time > until })
	if told > 0 {
		r.After = brought[told-1].Mark
	}
	for _, c := range brought[told:] {
		if until = c.dot.Time; c.Mark != own {
			r.Effects = append(r.Effects, c.Effect)
		}
	}
	if p.told == nil {
		p.told = map[string]causal.Time{}
	}
	if p.told[peer] = until; told == 0 && len(r.Effects) == 0 {
		return nil
	}
	return r
}

// By is the command that has made such a change, the zero Effect for any other dot.
func (u *Unshared) By(key object.Key, dot causal.Dot) Effect {
	s, p := u.lock(key)
	defer s.mu.Unlock()
	if p != nil {
		if n := p.within(causal.Context{}.With(dot)); n > 0 && p.changes[n-1].dot == dot {
			return p.changes[n-1].Effect
		}
	}
	return Effect{}
}

// Untell notes that a peer lacks some of what it was told of a key.
func (u *Unshared) Untell(key object.Key, peer string) {
	s, p := u.lock(key)
	defer s.mu.Unlock()
	if p != nil {
		delete(p.told, peer)
	}
}

// Await has done called when no change of a key that a context covers is unshared any more. kept is false when they were taken back. Await reports
// false, and does nothing, when there is none. The nil context stands for all that there are.
func (u *Unshared) Await(key object.Key, context causal.Context, done func(kept bool)) bool {
	s, p := u.lock(key)
	defer s.mu.Unlock()
	if p == nil {
		return false
	}
	n := len(p.changes)
	if context != nil {
		n = p.within(context)
	}
	if n > 0 {
		p.waiters = append(p.waiters, waiter{p.changes[n-1].dot.Time, done})
	}
	return n > 0
}
