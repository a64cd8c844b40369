package coordinator

import (
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// unsure are the keys of marked commands that run here and are not confirmed yet. While a command is in time nobody else is asked to run it. Once
// it is overdue, as when this process stood still, another node may have run it, and what this store holds of its keys may have to be taken back.
// Until that is known nobody is shown these keys.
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

// begin notes the marked commands among those that are about to run. It returns nil when there are none.
func (u *unsure) begin(ops []op) *doubt {
	var d *doubt
	for i := range ops {
		o := &ops[i]
		if o.finished() || !o.mark.Marked() {
			continue
		}
		if d == nil {
			d = u.take()
			d.before = math.MaxInt64 // when another node is asked is not known here
			if !o.command.Before.IsZero() {
				d.before = o.command.Before.Sub(u.begun).Microseconds()
			}
		}
		for key := range o.command.Keys {
			d.keys = append(d.keys, key)
		}
	}
	if d != nil {
		u.add(d)
	}
	return d
}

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

// wait has resume called when the doubt on a key of some commands is over, or has lasted so long. It reports false when there is none.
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

// goOn executes commands whose keys were in doubt. Where that lasts they run on what there is: a node that is cut off must go on.
func (c *Coordinator) goOn(commands []*Command, done func(), over bool) {
	c.running.goOn(commands, done, func() {
		run := c.start
		if over {
			run = c.Execute
		}
		callIfFinished(run(commands, done), done)
	})
}

// Doubts reports whether what this store holds of a key may have to be taken back, so that nobody is to be given it without marks.
func (c *Coordinator) Doubts(key object.Key) bool { return c.unsure.concerns(key) }

// sure ends the doubt on the keys of a batch whose commands have their outcomes, unless something is to be taken back.
func (b *batch) sure() {
	if !b.writes {
		return
	}
	b.mu.Lock()
	d := b.doubt
	for i := range b.ops {
		if b.ops[i].once.void {
			d = nil
		}
	}
	if d != nil {
		b.doubt = nil
	}
	b.mu.Unlock()
	if d != nil {
		b.c.unsure.end(d)
	}
}

// distrust notes that another attempt at the command takes effect: nobody is shown its keys until that of this one is taken back. mu is held.
func (o *op) distrust() {
	o.once.void = true
	u := &o.b.c.unsure
	if o.b.doubt != nil {
		u.hurry(o.b.doubt)
		return
	}
	var keys []object.Key
	for i := range o.Changes {
		keys = append(keys, o.Changes[i].Key)
	}
	o.b.doubt = u.hold(keys)
}

// refuseDoubtful refuses the latest request for digests when there is a doubt on one of its keys, or the store lacks some of it.
func (w *served) refuseDoubtful() {
	w.refuseIf(func(key object.Key) bool { return w.c.unsure.doubts(key) || w.c.lacks(key) })
}

// refuseIf refuses the last request for digests when one of its keys is unfit.
func (w *served) refuseIf(unfit func(object.Key) bool) {
	last := len(w.requests) - 1
	r := w.requests[last]
	if slices.ContainsFunc(w.queries[r.from:r.to], func(q digestQuery) bool { return unfit(q.key) }) {
		w.queries, w.requests = w.queries[:r.from], w.requests[:last]
		r.request.Respond(StatusRefused)
	}
}

// noteBehind notes that this node may lack for a while what others have acknowledged.
func (c *Coordinator) noteBehind(d time.Duration) {
	if until := c.unsure.now() + d.Microseconds(); until > c.behind.Load() {
		c.behind.Store(until)
	}
}

const (
	// behindFor is how many hedge delays it takes until all is read that has waited for this node while it stood still.
	behindFor = 5
	// behindAfterCut is how long it takes until hints and repair have brought what was written while nodes could not reach each other.
	behindAfterCut = 10 * time.Second
)

// PeersChanged notes that a peer has come or gone.
func (c *Coordinator) PeersChanged() { c.noteBehind(behindAfterCut) }

func (c *Coordinator) isBehind() bool {
	until := c.behind.Load()
	if until == 0 {
		return false
	}
	if c.unsure.now() < until {
		return true
	}
	c.behind.CompareAndSwap(until, 0)
	return false
}
