package coordinator

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/record"
	"github.com/kindredkv/kindred/internal/mem"
	"github.com/kindredkv/kindred/internal/mutant"
	"github.com/kindredkv/kindred/internal/wire"
)

// A validated read is a read-only transaction without locks, at a node that has all keys. It takes one round trip:
//
//  1. It looks up the versions of all its keys, and then checks that no write of them is pending here.
//  2. Each key's coordinator confirms that it has the same version, and no pending write (KindValidate). If that is
//     this node, the next primary does.
//  3. The function runs, provided that the local store still has these versions.
//
// Every version thus existed before the round, and a quorum read during the round has found no later one. So they are a
// snapshot as of its start.

// ValidatesReads reports whether ReadValidated may be used: every node is a healthy primary of all slots, and any two
// are both a majority and the read's quorum.
func (c *Coordinator) ValidatesReads(choice ring.Quorum) bool {
	table, settings := c.Ring(), c.Settings()
	all := table.Primaries(0)
	unfit := func(id ring.NodeID) bool {
		if id == c.Self {
			return c.Slow(id)
		}
		_, silence := c.Peers.Reach(string(id))
		return c.Slow(id) || silence > 0 || !c.Peers.Speaks(string(id), transport.VersionValidate)
	}
	return len(all) <= 3 && len(all) == len(table.Nodes()) && !table.Changing() && settings.HedgeDelay > 0 &&
		choice.Or(settings.Quorum).Within(len(all)).R == 2 && slices.Contains(all, c.Self) &&
		!c.Incomplete() && !slices.ContainsFunc(all, unfit)
}

// ErrConflict means that a validated read has not run, because a key was being written. It may succeed if repeated.
var ErrConflict = errors.New("a key of a read was being written")

// ReadValidated runs a read-only function on a snapshot of at least one key. done is called once, from any goroutine,
// with the function's error. If that has not run, the error is ErrConflict or ErrUnconfirmed.
func (c *Coordinator) ReadValidated(keys []object.Key, fn engine.Func, done func(error)) {
	v := &validatedRead{c: c, keys: keys, fn: fn, done: done, view: c.Store.OpenView()}
	for _, key := range keys {
		v.view.Prefetch(key)
	}
	callIfFinished(v.view.LookUpOrWait(v.ask), v.ask)
}

type validatedRead struct {
	c        *Coordinator
	keys     []object.Key
	fn       engine.Func
	done     func(error)
	view     *engine.View
	versions []causal.Digest

	mu      sync.Mutex    // guards the fields below
	awaited []ring.NodeID // empty once the round has ended
	err     error
	timer   *time.Timer
}

// validation is the request to one peer.
type validation struct {
	read    *validatedRead
	peer    ring.NodeID
	message message
	items   int
}

// ask continues after the keys have been looked up.
func (v *validatedRead) ask() {
	c, table, settings := v.c, v.c.Ring(), v.c.Settings()
	v.versions = make([]causal.Digest, len(v.keys))
	for i := range v.keys {
		v.versions[i] = v.view.Digest(i)
	}
	v.view.Close()
	requests := v.requests(table)
	if requests == nil {
		go v.done(ErrUnconfirmed)
		return
	}
	patience := settings.HedgeDelay
	v.mu.Lock()
	for _, q := range requests {
		v.awaited = append(v.awaited, q.peer)
		patience = max(patience, settings.HedgeAfter(c.Peers.Late(string(q.peer))))
	}
	v.timer = time.AfterFunc(patience, func() { v.giveUp(patience) })
	v.mu.Unlock()
	for _, q := range requests {
		c.outbox.post(q.peer, KindValidate, table.Version(), &q.message, q.items, q)
	}
}

// requests divides the keys among the peers. It returns nil if the ring has changed since ValidatesReads.
func (v *validatedRead) requests(table *ring.Table) (all []*validation) {
	c := v.c
	for i, key := range v.keys {
		slot := key.Slot()
		primaries := table.Primaries(slot)
		if len(primaries) < 2 || !slices.Contains(primaries, c.Self) {
			return nil
		}
		if !c.isSettled(slot, key) && !mutant.Breaks("validates-pending-writes") {
			v.err = ErrConflict // the round then only waits for that write
		}
		peer := primaries[0]
		if peer == c.Self {
			peer = primaries[1]
		}
		at := slices.IndexFunc(all, func(q *validation) bool { return q.peer == peer })
		if at < 0 {
			at, all = len(all), append(all, &validation{read: v, peer: peer})
		}
		q := all[at]
		q.message.b, q.items = appendDigestItem(q.message.b, key, v.versions[i]), q.items+1
	}
	return all
}

func (*validation) addSlots(map[object.Slot]struct{})        {}
func (*validation) mustFollow(map[object.Slot]struct{}) bool { return false }

func (q *validation) received(r *wire.Reader, err error) {
	if err != nil {
		q.read.answered(q.peer, ErrUnconfirmed)
		return
	}
	for range q.items {
		if how, _ := readDigestHeader(r); how != digestSame {
			r.Bytes()
			err = ErrConflict
		}
	}
	q.read.answered(q.peer, err)
}

// giveUp ends a round whose peers are silent.
func (v *validatedRead) giveUp(after time.Duration) {
	v.mu.Lock()
	silent := slices.Clone(v.awaited)
	v.mu.Unlock()
	for _, peer := range silent {
		v.c.Peers.Suspect(string(peer), after)
		v.answered(peer, ErrUnconfirmed)
	}
}

// answered counts the first outcome of each request.
func (v *validatedRead) answered(peer ring.NodeID, err error) {
	v.mu.Lock()
	at := slices.Index(v.awaited, peer)
	if at >= 0 {
		v.awaited = slices.Delete(v.awaited, at, at+1)
		if err != nil && !errors.Is(v.err, ErrUnconfirmed) {
			v.err = err
		}
	}
	last := at >= 0 && len(v.awaited) == 0
	v.mu.Unlock()
	if !last {
		return
	}
	v.timer.Stop()
	if v.err == nil {
		v.run()
	} else { // the next round should see the writes that have arrived with the response
		v.c.Store.After(v.keys[0].Slot(), func(error) { v.done(v.err) })
	}
}

// run runs the function, on a goroutine of its own if it is expensive.
func (v *validatedRead) run() {
	if finished, err := v.c.Store.TryViewTxn(v); finished {
		v.done(errorOf(err))
		return
	}
	started := v.c.running.start(func() {
		mem.GrowStack()
		v.done(errorOf(v.c.Store.ViewTxn(v)))
	})
	if !started {
		v.done(ErrClosed)
	}
}

// Keys implements engine.Keyed.
func (v *validatedRead) Keys(yield func(object.Key) bool) { slices.Values(v.keys)(yield) }

// Run implements engine.Func.
func (v *validatedRead) Run(access *engine.Access) {
	for i, key := range v.keys {
		if record.Digest(access.Raw(key)) != v.versions[i] && !mutant.Breaks("reads-unvalidated-versions") {
			access.Refuse(ErrConflict)
			return
		}
	}
	v.fn.Run(access)
}
