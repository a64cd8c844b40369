package coordinator

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// unsure are the keys of marked commands that run here and are not confirmed yet. While a command is in time nobody
// else is asked to run it. Once it is overdue, as when this process stood still, another node may have run it, and what
// this store holds of its keys may have to be taken back. Until that is known nobody is shown these keys.
type unsure struct {
	begun time.Time
	// earliest is when the first of doubts is overdue, in microseconds since begun; 0 when there are none.
	earliest atomic.Int64

	mu          sync.Mutex // guards the rest
	first, last *doubt     // in the order of before
	free        *doubt
}

// doubt is on the keys of the marked commands of one batch.
type doubt struct {
	before     int64 // when they are overdue, as earliest
	keys       []object.Key
	waiting    []func()
	prev, next *doubt
}

func (u *unsure) now() int64 { return time.Since(u.begun).Microseconds() }

// hold has nobody shown some keys from now on.
func (u *unsure) hold(keys []object.Key) *doubt {
	d := u.take()
	d.keys = append(d.keys, keys...)
	d.before = 0
	u.add(d)
	return d
}

// hurry makes a doubt an overdue one.
func (u *unsure) hurry(d *doubt) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.unlink(d)
	d.before = 0
	u.put(d, nil)
}

// unlink takes a doubt out of the list. mu is held.
func (u *unsure) unlink(d *doubt) {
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

func (u *unsure) take() *doubt {
	u.mu.Lock()
	defer u.mu.Unlock()
	d := u.free
	if d == nil {
		return &doubt{}
	}
	u.free, d.next = d.next, nil
	return d
}

func (u *unsure) add(d *doubt) {
	u.mu.Lock()
	defer u.mu.Unlock()
	after := u.last
	for after != nil && after.before > d.before { // seldom more than once: what begins later is overdue later
		after = after.prev
	}
	u.put(d, after)
}

// put puts a doubt behind another, nil for before all. mu is held.
func (u *unsure) put(d, after *doubt) {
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
	u.note()
}

// note keeps earliest. mu is held.
func (u *unsure) note() {
	if u.first == nil {
		u.earliest.Store(0)
		return
	}
	u.earliest.Store(max(1, u.first.before))
}

// end ends a doubt, and has what has waited for that go on.
func (u *unsure) end(d *doubt) {
	u.mu.Lock()
	u.unlink(d)
	u.note()
	waiting := d.waiting
	clear(d.keys)
	*d = doubt{keys: d.keys[:0], next: u.free}
	u.free = d
	u.mu.Unlock()
	for _, resume := range waiting {
		resume()
	}
}

// overdue reports whether there may be keys that nobody is to be shown. It looks at a number and the clock.
func (u *unsure) overdue() bool {
	earliest := u.earliest.Load()
	return earliest != 0 && u.now() >= earliest && !mutant.ShowsDoubtful
}

// of is an overdue doubt on one of some keys, nil when there is none. mu is held.
func (u *unsure) of(keys func(yield func(object.Key) bool)) *doubt {
	now := u.now()
	for d := u.first; d != nil && d.before <= now; d = d.next {
		for key := range keys {
			if slices.Contains(d.keys, key) {
				return d
			}
		}
	}
	return nil
}

// wait has resume called when the doubt on a key of some commands is over, or has lasted so long. It reports false when
// there is none.
func (u *unsure) wait(commands []*Command, longest time.Duration, resume func(over bool)) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, command := range commands {
		if d := u.of(command.Keys); d != nil {
			var first sync.Once
			d.waiting = append(d.waiting, func() { first.Do(func() { resume(true) }) })
			time.AfterFunc(longest, func() { first.Do(func() { resume(false) }) })
			return true
		}
	}
	return false
}

// concerns reports whether some marked command on a key is not settled, overdue or not.
func (u *unsure) concerns(key object.Key) bool {
	if u.earliest.Load() == 0 {
		return false
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	for d := u.first; d != nil; d = d.next {
		if slices.Contains(d.keys, key) {
			return true
		}
	}
	return false
}

// doubts reports whether there is a doubt on a key.
func (u *unsure) doubts(key object.Key) bool {
	if !u.overdue() {
		return false
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.of(func(yield func(object.Key) bool) { yield(key) }) != nil
}
