package txn

import "github.com/kindredkv/kindred/engine/object"

// SimpleFunc is a txn function that can also change an object.Simple, which commits the same bytes with less work.
type SimpleFunc interface {
	// RunSimple gets the object with the dot of its write, and without cells if the key is absent or has expired. now
	// is in Unix milliseconds. It must leave a key that exists, or report false.
	RunSimple(o *object.Simple, now int64) bool
}

// Now returns the time of the run, in Unix milliseconds.
func (p *InPlace) Now() int64 { return p.access.opts.Now }

// RunSimple is Run for a write of one key. It does nothing and reports false unless the key has no record, or is simple
// and of the current actor epoch; Run may then follow. wasAbsent is as in Access.WasAbsent.
func (p *InPlace) RunSimple(fn SimpleFunc, g *GroupCommit) (wasAbsent, done bool) {
	access, base, keys := &p.access, p.access.base, p.Next(1)
	key, s, now := &keys[0], &p.simple, p.Now()
	if p.open && p.entries[0].Key == *key {
		return false, false // a collection, which stays decoded for Run
	}
	p.store.Save()
	p.store.Cover(keys)
	p.open = false
	if loaded := p.store.LoadSimple(key, s); !loaded {
		return false, false
	}
	var old *object.Object
	if !s.Absent() {
		old = &object.Object{Birth: s.Dot.Birth}
	}
	time, issued := base.DB.Clock().TryAt(now)
	if !issued || (old != nil && !base.hasEpoch(old)) {
		return false, false
	}
	if at := s.Deadline(); at != object.NoDeadline && at <= now {
		s.Clear()
	}
	existed := s.Exists()
	s.Dot = base.dotAt(old, time)
	if !fn.RunSimple(&s.Simple, now) || len(s.Value.Payload) > base.LongBytes {
		return false, false
	}

	p.store.PrepareSimple(key, s, access.keepAfter())
	if p.observed(key.Key) {
		return false, false
	}
	p.store.CommitSimple(key, s)
	if !existed {
		p.countLater(&base.absences.of(key).created)
	}
	g.wrote, g.changes = true, g.changes+1
	p.invalidate(key.Key, g)
	access.ahead.next++
	return old == nil, true
}
