package dedup

import (
	"slices"
	"sort"
	"sync"
	"sync/atomic"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
)

// Effect is a request id with the command's reply, which is empty if unknown.
type Effect struct {
	ID    RequestID
	Reply []byte
}

// Piggyback lists the other commands whose changes are contained in a whole object that is sent for one command.
type Piggyback struct {
	// After is the latest of those commands that an earlier message to the receiver listed, or zero if there is none.
	After RequestID
	// Effects are the commands not listed before.
	Effects []Effect
}

// Unshared tracks changes with a request id that only their coordinator's store holds. The first other store to receive
// such a change must also receive its id, or it would deny holding an effect that it has. Unshared is safe for
// concurrent use.
type Unshared struct {
	keys    atomic.Int64
	stripes [stripes]unsharedStripe
}

type unsharedStripe struct {
	mu     sync.Mutex // guards the fields below and every keyState
	states map[object.Key]*keyState
	free   []*keyState
}

// keyState is the state of one key.
type keyState struct {
	changes []change // oldest first
	inline  [1]change
	// rolledBack holds changes that were rolled back. Objects queued for sending may still contain them; such objects
	// are no newer than rolledBackAt.
	rolledBack   []change
	rolledBackAt causal.Time
	// reserved holds settled changes, which are lost if another change of the key is rolled back.
	reserved []change
	sentUpTo map[string]causal.Time // per peer, the latest change whose id it was sent
	waiters  []waiter
}

type change struct {
	Effect
	dot      causal.Dot
	previous causal.Time // of the actor's change before it, or 0
}

type waiter struct {
	upTo causal.Time
	done func(kept bool)
}

// maxFreeStates bounds a stripe's free list.
const maxFreeStates = 256

// lock locks the stripe of a key and returns it with the key's state, which may be nil.
func (u *Unshared) lock(key object.Key) (*unsharedStripe, *keyState) {
	s := &u.stripes[key.Slot()%stripes]
	s.mu.Lock()
	return s, s.states[key]
}

// Any reports whether any key is tracked.
func (u *Unshared) Any() bool { return u.keys.Load() > 0 }

// Has reports whether a key has unshared changes.
func (u *Unshared) Has(key object.Key) bool {
	if !u.Any() {
		return false
	}
	s, p := u.lock(key)
	defer s.mu.Unlock()
	return p != nil && len(p.changes) > 0
}

// HasCommand reports whether any attempt of a command has an unshared change of the key.
func (u *Unshared) HasCommand(key object.Key, m RequestID) bool {
	s, p := u.lock(key)
	defer s.mu.Unlock()
	return p != nil && slices.ContainsFunc(p.changes, func(c change) bool { return c.ID.command() == m.command() })
}

// Add records the latest change of a key, made on top of base, before it is committed. It returns false if the change
// is already recorded, which happens when a command names the key twice.
func (u *Unshared) Add(key object.Key, base causal.Context, dot causal.Dot, e Effect) bool {
	s, p := u.lock(key)
	defer s.mu.Unlock()
	if p == nil {
		if n := len(s.free); n > 0 {
			p, s.free = s.free[n-1], s.free[:n-1]
		} else {
			p = &keyState{}
		}
		if s.states == nil {
			s.states = map[object.Key]*keyState{}
		}
		p.changes, s.states[key] = p.inline[:0], p
		u.keys.Add(1)
	}
	if n := len(p.changes); n > 0 && p.changes[n-1].dot == dot {
		return false
	}
	c := change{Effect: e, dot: dot}
	if i, ok := base.Find(dot.Actor); ok {
		c.previous = base[i].Time
	}
	p.changes = append(p.changes, c)
	return true
}

// Without returns a key's context as it was before its unshared changes.
func (u *Unshared) Without(key object.Key, context causal.Context) causal.Context {
	s, p := u.lock(key)
	defer s.mu.Unlock()
	if p == nil {
		return context
	}
	context = slices.Clone(context)
	for _, c := range slices.Backward(p.changes) {
		if i, ok := context.Find(c.dot.Actor); ok {
			context[i].Time = c.previous
		}
	}
	return slices.DeleteFunc(context, func(e causal.Entry) bool { return e.Time == 0 })
}

// Shared records that another store holds a command's change of a key, and therefore all earlier changes.
func (u *Unshared) Shared(key object.Key, m RequestID) {
	u.edit(key, true, func(p *keyState) { p.changes = p.changes[p.index(m)+1:] })
}

// Drop forgets a command's change of a key, which was not committed.
func (u *Unshared) Drop(key object.Key, m RequestID) {
	u.edit(key, true, func(p *keyState) {
		if i := p.index(m); i >= 0 {
			p.changes = slices.Delete(p.changes, i, i+1)
		}
	})
}

// Settle records that the store keeps a command's change of a key and may send it without its request id. RollBack
// still covers the change until Expire is called.
func (u *Unshared) Settle(key object.Key, m RequestID) {
	u.edit(key, true, func(p *keyState) {
		if i := p.index(m); i >= 0 {
			p.reserved = append(p.reserved, p.changes[i])
			p.changes = slices.Delete(p.changes, i, i+1)
		}
	})
}

// RollBack records that the key's context went from had to kept, and returns the commands whose changes were lost.
// Until Expire is called, their ids are still piggybacked on objects encoded before the rollback.
func (u *Unshared) RollBack(key object.Key, had, kept causal.Context) (rolledBack []RequestID) {
	u.edit(key, false, func(p *keyState) {
		for _, c := range slices.Concat(p.reserved, p.changes) {
			if !kept.Covers(c.dot) {
				p.rolledBack, rolledBack = append(p.rolledBack, c), append(rolledBack, c.ID)
			}
		}
		p.changes, p.reserved, p.rolledBackAt = nil, nil, max(p.rolledBackAt, had.Newest())
	})
	return rolledBack
}

// WasRolledBack reports whether a RollBack has returned a command, and it has not expired.
func (u *Unshared) WasRolledBack(key object.Key, m RequestID) bool {
	s, p := u.lock(key)
	defer s.mu.Unlock()
	return p != nil && slices.ContainsFunc(p.rolledBack, func(c change) bool { return c.ID == m })
}

// Expire forgets commands that were rolled back or settled.
func (u *Unshared) Expire(key object.Key, ids ...RequestID) {
	gone := make(map[RequestID]bool, len(ids))
	for _, m := range ids {
		gone[m] = true
	}
	expired := func(c change) bool { return gone[c.ID] }
	u.edit(key, true, func(p *keyState) {
		p.rolledBack, p.reserved = slices.DeleteFunc(p.rolledBack, expired), slices.DeleteFunc(p.reserved, expired)
	})
}

func (p *keyState) index(m RequestID) int {
	return slices.IndexFunc(p.changes, func(c change) bool { return c.ID == m })
}

// edit removes changes from a key's state and wakes the waiters that no longer have anything to wait for.
func (u *Unshared) edit(key object.Key, kept bool, remove func(*keyState)) {
	s, p := u.lock(key)
	if p == nil {
		s.mu.Unlock()
		return
	}
	remove(p)
	var woken []waiter
	p.waiters = slices.DeleteFunc(p.waiters, func(w waiter) bool {
		if len(p.changes) > 0 && p.changes[0].dot.Time <= w.upTo {
			return false
		}
		woken = append(woken, w)
		return true
	})
	if len(p.changes)+len(p.rolledBack)+len(p.reserved) == 0 {
		delete(s.states, key)
		u.keys.Add(-1)
		*p = keyState{}
		if len(s.free) < maxFreeStates {
			s.free = append(s.free, p)
		}
	}
	s.mu.Unlock()
	for _, w := range woken {
		w.done(kept)
	}
}

// within returns how many of the changes a context covers.
func (p *keyState) within(context causal.Context) int {
	return sort.Search(len(p.changes), func(i int) bool { return !context.Covers(p.changes[i].dot) })
}

// Piggyback returns the ids to send to a peer with the encoded object of a key, or nil if there are none. own is the
// command that the object is sent for. Each change is listed once per peer, until ResetPeer.
func (u *Unshared) Piggyback(key object.Key, encoding []byte, own RequestID, peer string) *Piggyback {
	if !u.Any() {
		return nil
	}
	s, p := u.lock(key)
	defer s.mu.Unlock()
	if p == nil ||
		(len(p.rolledBack) == 0 && (len(p.changes) == 0 || (len(p.changes) == 1 && p.changes[0].ID == own))) {
		return nil
	}
	context := object.ContextOf(encoding)
	r := &Piggyback{}
	for _, c := range p.rolledBack {
		if c.ID != own && context.Covers(c.dot) && context.Newest() <= p.rolledBackAt {
			r.Effects = append(r.Effects, c.Effect)
		}
	}
	included, until := p.changes[:p.within(context)], p.sentUpTo[peer]
	sent := sort.Search(len(included), func(i int) bool { return included[i].dot.Time > until })
	if sent > 0 {
		r.After = included[sent-1].ID
	}
	for _, c := range included[sent:] {
		until = c.dot.Time
		if c.ID != own {
			r.Effects = append(r.Effects, c.Effect)
		}
	}
	if p.sentUpTo == nil {
		p.sentUpTo = map[string]causal.Time{}
	}
	p.sentUpTo[peer] = until
	if sent == 0 && len(r.Effects) == 0 {
		return nil
	}
	return r
}

// EffectOf returns the command that made the unshared change with the given dot, or the zero Effect.
func (u *Unshared) EffectOf(key object.Key, dot causal.Dot) Effect {
	s, p := u.lock(key)
	defer s.mu.Unlock()
	if p != nil {
		if n := p.within(causal.Context{}.With(dot)); n > 0 && p.changes[n-1].dot == dot {
			return p.changes[n-1].Effect
		}
	}
	return Effect{}
}

// ResetPeer records that a peer has missed some ids of a key, so that all are sent again.
func (u *Unshared) ResetPeer(key object.Key, peer string) {
	s, p := u.lock(key)
	defer s.mu.Unlock()
	if p != nil {
		delete(p.sentUpTo, peer)
	}
}

// Await calls done once none of the key's changes that context covers is unshared; a nil context covers all. kept is
// false if they were rolled back. If there is nothing to wait for, Await returns false and never calls done.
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
