package coordinator

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// inDoubtSet tracks the keys of commands with request ids that have run here and are not acknowledged yet. Before a
// command's start deadline no other node is asked to run it. Once it is overdue, for example because this process was
// paused, another node may have run it, and the local changes may have to be rolled back. Its keys are blocked until
// the outcome is known.
type inDoubtSet struct {
	begun time.Time
	// earliest is when the first entry becomes overdue, in microseconds since begun; 0 if there is none.
	earliest atomic.Int64

	mu          sync.Mutex    // guards the fields below
	first, last *inDoubtEntry // a list sorted by before
	free        *inDoubtEntry
	// byKey has the entries of each key. It is built by the first lookup, and dropped once no entry is overdue, so a
	// healthy node does not pay for it.
	byKey map[object.Key][]*inDoubtEntry
}

// inDoubtEntry covers the keys of one batch's commands with request ids.
type inDoubtEntry struct {
	before     int64 // when it becomes overdue, in the unit of earliest
	keys       []object.Key
	waiting    []func()
	prev, next *inDoubtEntry
}

func (u *inDoubtSet) now() int64 { return time.Since(u.begun).Microseconds() }

// block adds an entry that is already overdue, which blocks the keys until end is called.
func (u *inDoubtSet) block(keys []object.Key) *inDoubtEntry {
	d := u.alloc()
	d.keys = append(d.keys, keys...)
	d.before = 0
	u.add(d)
	return d
}

// expire makes an entry overdue at once.
func (u *inDoubtSet) expire(d *inDoubtEntry) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.unlink(d)
	d.before = 0
	u.put(d, nil)
}

// unlink removes an entry from the list. mu must be held.
func (u *inDoubtSet) unlink(d *inDoubtEntry) {
	if d.prev == nil {
		u.first = d.next
	} else {
		d.prev.next = d.next
	}
	if d.next == nil {
		u.last = d.prev
	} else {
		d.next.prev = d.prev
	}
}

func (u *inDoubtSet) alloc() *inDoubtEntry {
	u.mu.Lock()
	defer u.mu.Unlock()
	d := u.free
	if d == nil {
		return &inDoubtEntry{}
	}
	u.free, d.next = d.next, nil
	return d
}

func (u *inDoubtSet) add(d *inDoubtEntry) {
	u.mu.Lock()
	defer u.mu.Unlock()
	after := u.last
	for after != nil && after.before > d.before { // seldom more than once: entries arrive nearly sorted
		after = after.prev
	}
	u.put(d, after)
	if u.byKey != nil {
		u.index(d)
	}
}

// index adds an entry to byKey. mu must be held.
func (u *inDoubtSet) index(d *inDoubtEntry) {
	for _, key := range d.keys {
		if list := u.byKey[key]; len(list) == 0 || list[len(list)-1] != d {
			u.byKey[key] = append(list, d)
		}
	}
}

// unindex is the inverse of index. mu must be held.
func (u *inDoubtSet) unindex(d *inDoubtEntry) {
	for _, key := range slices.Compact(d.keys) {
		u.byKey[key] = slices.DeleteFunc(u.byKey[key], func(other *inDoubtEntry) bool { return other == d })
		if len(u.byKey[key]) == 0 {
			delete(u.byKey, key)
		}
	}
}

// put inserts d after another entry, or at the front if that is nil. mu must be held.
func (u *inDoubtSet) put(d, after *inDoubtEntry) {
	d.prev, d.next = after, u.first
	if after != nil {
		d.next = after.next
		after.next = d
	} else {
		u.first = d
	}
	if d.next != nil {
		d.next.prev = d
	} else {
		u.last = d
	}
	u.updateEarliest()
}

// updateEarliest recomputes earliest. mu must be held.
func (u *inDoubtSet) updateEarliest() {
	if u.first == nil {
		u.earliest.Store(0)
		return
	}
	u.earliest.Store(max(1, u.first.before))
}

// end removes an entry and resumes its waiters.
func (u *inDoubtSet) end(d *inDoubtEntry) {
	u.mu.Lock()
	u.unlink(d)
	u.updateEarliest()
	if u.byKey != nil && u.overdue() {
		u.unindex(d)
	} else {
		u.byKey = nil
	}
	waiting := d.waiting
	clear(d.keys)
	*d = inDoubtEntry{keys: d.keys[:0], next: u.free}
	u.free = d
	u.mu.Unlock()
	for _, resume := range waiting {
		resume()
	}
}

// overdue reports whether any key may be blocked. It costs an atomic load and a clock read.
func (u *inDoubtSet) overdue() bool {
	earliest := u.earliest.Load()
	return earliest != 0 && u.now() >= earliest && !mutant.ShowsInDoubt
}

// find returns an overdue entry for a key, or nil. mu must be held.
func (u *inDoubtSet) find(key object.Key) *inDoubtEntry {
	if u.byKey == nil {
		u.byKey = map[object.Key][]*inDoubtEntry{}
		for d := u.first; d != nil; d = d.next {
			u.index(d)
		}
	}
	now := u.now()
	for _, d := range u.byKey[key] {
		if d.before <= now {
			return d
		}
	}
	return nil
}

// wait calls resume once, when an entry that blocks the commands ends or after longest. It returns false if no entry
// blocks them.
func (u *inDoubtSet) wait(commands []*Command, longest time.Duration, resume func(over bool)) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, command := range commands {
		for key := range command.Keys {
			if d := u.find(key); d != nil {
				var first sync.Once
				d.waiting = append(d.waiting, func() { first.Do(func() { resume(true) }) })
				time.AfterFunc(longest, func() { first.Do(func() { resume(false) }) })
				return true
			}
		}
	}
	return false
}

// contains reports whether a key has an entry, overdue or not.
func (u *inDoubtSet) contains(key object.Key) bool {
	if u.earliest.Load() == 0 {
		return false
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.byKey != nil {
		return u.byKey[key] != nil
	}
	for d := u.first; d != nil; d = d.next {
		if slices.Contains(d.keys, key) {
			return true
		}
	}
	return false
}

// blocked reports whether a key has an overdue entry.
func (u *inDoubtSet) blocked(key object.Key) bool {
	if !u.overdue() {
		return false
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.find(key) != nil
}
