package coordinator

import (
	"bytes"
	"errors"
	"sync/atomic"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// merge is a task that merges an object from a replica's response into the local store.
type merge struct {
	engine.Task
	op     *op // the command that depends on it
	key    object.Key
	theirs *object.Object
}

// Keys implements engine.Func.
func (m *merge) Keys(yield func(object.Key) bool) { yield(m.key) }

// Run joins the replica's object into ours.
func (m *merge) Run(access *engine.Access) { access.Merge(m.key, m.theirs) }

// received handles a replica's response, or the error in its place, for all keys of the request.
func (q *readRequest) received(r *wire.Reader, err error) {
	if err == nil {
		err = q.decode(r)
	}
	q.complete(err)
}

// complete processes the decoded items, and starts the run phase if the batch was waiting only for them.
func (q *readRequest) complete(err error) {
	b := q.b
	b.mu.Lock()
	q.answered = true
	var requests []*readRequest
	last := false
	if b.reading && q.followerRead {
		last = q.countConfirmations(err)
	} else if b.reading {
		requests, last = q.count(err)
		if errors.Is(err, errOtherRing) && !last {
			replan, done := b.restartReads()
			requests, last = append(requests, replan...), done
			b.reading = !last
		}
	}
	b.mu.Unlock()
	b.send(requests)
	if last {
		b.run()
	}
	b.unref()
}

// count adds the response to the tallies and, on failure, returns requests to further replicas. It reports whether the
// read phase has ended. mu must be held.
func (q *readRequest) count(err error) (requests []*readRequest, last bool) {
	b := q.b
	none := false
	var pull *readRequest
	for i := range q.items {
		item := &q.items[i]
		o := item.op
		none = none || item.none || (item.overdue && o.needsVotes())
		isNew := false
		if err == nil && !o.finished() {
			isNew = q.compareItem(item)
		}
		if isNew && q.pulls {
			err = errNotTaken
		} else if isNew {
			pull = q.pullOf(pull, item)
		}
		if i+1 < len(q.items) && q.items[i+1].op == o {
			continue // a command is counted once, at its last key
		}
		counts := err == nil && !none
		none = false
		if pull.pullsFor(o) || !o.needsRead() || o.tally.State() != ring.TallyOpen || o.table.Version() != q.ring ||
			(errors.Is(err, errOtherRing) && o.outdated()) {
			continue
		}
		state := ring.TallyOpen
		if counts {
			state = o.tally.Yes()
		} else {
			o.noteReadError(err)
			o.read.behind = o.read.behind || (q.pulls && !isDisconnection(err))
			o.tally.No()
			requests = b.readNext(o, requests)
			state = o.tally.State()
		}
		if state == ring.TallyMissed {
			o.readFailed()
		}
		if state != ring.TallyOpen {
			last = b.decided() || last
		}
	}
	b.reading = !last
	if pull != nil && !last {
		requests = append(requests, pull)
	}
	return requests, last
}

// compareItem queues a replica's object for merging if it has changes that the local store has not seen. Usually it has
// none: replica and coordinator compare at different times, and a busy key always has writes in flight. It reports
// whether the replica sent only a context, so that the changes must be pulled. mu must be held.
func (q *readRequest) compareItem(item *readItem) (pull bool) {
	theirs := item.seen
	if item.theirs != nil {
		theirs = item.theirs.Context
	} else if theirs == nil {
		return false
	}
	if item.op.FallbackFor != nil {
		q.queueMerge(item)
		return false
	}
	own := q.b.context(item.key)
	if !q.fallback && !theirs.CoversAll(own) {
		q.b.noteStale(staleReplica{item.key, q.peer, q.ring, theirs})
	}
	if own.CoversAll(theirs) || (q.pulls && q.b.hasMerged(item.key, theirs)) {
		q.b.viewStale = q.b.viewStale || q.b.view != nil
		return false
	}
	if item.theirs != nil {
		q.queueMerge(item)
	}
	return item.theirs == nil
}

// hasMerged reports whether a pull has succeeded although the local context is pruned.
func (b *batch) hasMerged(key object.Key, theirs causal.Context) bool {
	own, err := b.c.Store.Peek(key)
	return err == nil && own != nil && own.HasMerged(theirs)
}

// context returns the local store's current context of a key.
func (b *batch) context(key object.Key) causal.Context {
	own, err := b.c.Store.Peek(key)
	if err != nil || own == nil {
		return nil // the error recurs when the command runs
	}
	return own.Context
}

func (q *readRequest) queueMerge(item *readItem) {
	m := &merge{op: item.op, key: item.key, theirs: item.theirs}
	m.Slot, m.Func = item.op.Slot, m
	if item.op.FallbackFor != nil {
		item.op.read.overlay = append(item.op.read.overlay, m)
		return
	}
	q.b.merges = append(q.b.merges, m)
}

// pullOf adds a key to the request that pulls from the replica. The pull counts in place of this response.
func (q *readRequest) pullOf(pull *readRequest, item *readItem) *readRequest {
	if pull == nil {
		pull = q.b.requests.next()
		pull.b, pull.peer, pull.ring, pull.pulls = q.b, q.peer, q.ring, true
	}
	pull.items = append(pull.items, readItem{
		op: item.op, key: item.key, seen: item.seen, overdue: item.overdue, urgent: item.op.replaceable(),
	})
	return pull
}

// pull fetches the request's keys into the local store, and then completes with the contexts that the replica reported
// earlier.
func (q *readRequest) pull() {
	var failed atomic.Pointer[error]
	left := atomic.Int32{}
	left.Store(int32(len(q.items)))
	c := q.b.c // completing may recycle the batch
	for i := range q.items {
		item := &q.items[i]
		c.pullUnseen(Fetch{q.peer, item.key, item.seen, item.urgent}, func(err error) {
			if err != nil {
				failed.Store(&err)
			}
			if left.Add(-1) > 0 {
				return
			}
			if failure := failed.Load(); failure != nil {
				err = *failure
			}
			c.Hold()
			q.complete(err)
			c.Release()
		})
	}
}

// pullUnseen pulls a key, unless the writes that are queued in the local store make it cover a context. They usually do
// after an ordered write, which replicas apply just before its leader.
func (c *Coordinator) pullUnseen(f Fetch, done func(error)) {
	c.Store.After(f.Key.Slot(), func(error) {
		if c.Store.Covers(f.Key, f.Needed) {
			done(nil)
		} else {
			c.Fetch(f, done)
		}
	})
}

// pullsFor reports whether a request, which may be nil, pulls a key of the op.
func (q *readRequest) pullsFor(o *op) bool {
	return q != nil && q.items[len(q.items)-1].op == o
}

// decode reads the response. For each key that differs it has the replica's object, or only the context of a large one.
func (q *readRequest) decode(r *wire.Reader) (err error) {
	for i := range q.items {
		item := &q.items[i]
		var how byte
		how, item.overdue = readDigestHeader(r)
		if how == digestSame {
			continue
		}
		if how == digestLarge {
			err = engine.ErrTooLarge
			continue
		}
		encoding := r.Bytes()
		if q.fallback && len(encoding) == 0 {
			item.none = true
			continue
		}
		var failure error
		switch {
		case how == digestDiffer:
			item.theirs, failure = object.Decode(bytes.Clone(encoding))
		case how == digestSeen && !q.whole && !q.fallback:
			item.seen, failure = decodeContext(encoding)
		default:
			failure = ErrMalformed
		}
		if failure != nil {
			item.theirs, item.seen, err = nil, nil, failure
		}
	}
	return err
}

// staleReplica is a replica whose response showed that it misses changes of a key.
type staleReplica struct {
	key  object.Key
	peer ring.NodeID
	ring uint64         // the ring version of the request
	seen causal.Context // what the replica has seen of the key
}

// noteStale schedules a read repair, unless the missing changes may be in flight: while writes of the slot await
// acknowledgement, replicas of a busy key always lag a little. If such a write is lost, its sender notices. mu must be
// held.
func (b *batch) noteStale(l staleReplica) {
	slot := l.key.Slot()
	others := b.c.writing[slot].Load()
	for i := range b.ops {
		if o := &b.ops[i]; o.Slot == slot && o.writes {
			others--
		}
	}
	voting := b.c.gate.voters(slot)
	if b.refreshes {
		voting--
	}
	if others == 0 && voting <= 0 {
		b.stale = append(b.stale, l)
	}
}
