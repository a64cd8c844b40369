package replication

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/kindredkv/kindred/cluster/feed"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/changelog"
	"github.com/kindredkv/kindred/engine/object"
)

// maxQueued bounds the records that wait for a replica, in bytes.
const maxQueued = 64 << 20

// mirror decides what a replica is sent, so that it comes to hold what the cluster holds. It does no I/O.
//
// It may ignore a write or a report that is older than the replica's version of the key, even a concurrent one. The
// version that the stores end with is at least as new as both, and is the result of a write or reported after a merge.
type mirror struct {
	queue  queue
	round  uint64      // how many are complete
	newest causal.Time // of all records so far
	held   versions

	// stale are the keys that have to be read, each with the round since which the replica lacks a change of it. unread
	// has them in the order in which they are read. reading are the keys whose read is in the queue.
	stale      map[object.Key]uint64
	unread     []object.Key
	reading    map[object.Key]pendingRead
	staleBytes int64

	// flushes has the database of each flush in progress, by its ID. unscanned are the databases that the replica has
	// flushed and whose surviving keys are not known yet.
	flushes   map[uint64]int
	unscanned map[int]struct{}

	barriers []barrier
	latest   map[ring.NodeID]uint64 // the latest barrier of each node
}

// pendingRead is the read of a stale key, until it is sent.
type pendingRead struct {
	since, began uint64      // the rounds in which the key became stale, and in which the read began
	missed       causal.Time // of the newest change that was left out meanwhile
}

// barrier is the barrier of a node that waits for replicas; see package feed. It is reached when each record before it
// has been sent or has made its keys stale, and passed when the keys that were stale by then have been sent.
type barrier struct {
	node    ring.NodeID
	number  uint64
	readyAt uint64      // the round after which the mirror has all records before it
	until   causal.Time // the newest record by then
	reached uint64      // the round in which it was reached, or 0
}

// sink takes what a replica is to be sent.
type sink interface {
	// change takes the effect of a change of a key, and command what belongs to no database.
	change(c *changelog.Change)
	command(encoded []byte)
	// copy makes a key what another is, which it may consume. It reports false if it cannot.
	copy(from, to object.Key, consume bool) (ok bool)
	full() bool
}

func newMirror() *mirror {
	return &mirror{
		stale: map[object.Key]uint64{}, reading: map[object.Key]pendingRead{}, latest: map[ring.NodeID]uint64{},
		flushes: map[uint64]int{}, unscanned: map[int]struct{}{},
	}
}

// receive takes what a round has brought, and reports whether that is anything.
func (m *mirror) receive(all []feed.LogBatch, complete bool) (some bool) {
	for _, updates := range all {
		for _, r := range updates.Records {
			m.enqueue(&queued{Record: r})
		}
		if updates.Barrier > m.latest[updates.Node] {
			m.latest[updates.Node] = updates.Barrier
			m.barriers = append(m.barriers, barrier{node: updates.Node, number: updates.Barrier, readyAt: m.round + 2})
			some = true
		}
		some = some || len(updates.Records) > 0
	}
	if !complete {
		return some
	}
	m.round++
	for i := range m.barriers {
		if b := &m.barriers[i]; b.readyAt == m.round {
			b.until = m.newest
		}
	}
	return some
}

// enqueue adds a record during a round. It is ready after the next round.
func (m *mirror) enqueue(r *queued) {
	r.readyAt, m.newest = m.round+2, max(m.newest, r.Time)
	m.queue.push(r)
}

var errFarBehind = errors.New("the replica is too far behind")

// shed bounds the queue by marking the keys of the oldest records as stale. Messages among them are dropped. It fails
// if the stale keys take more than maxQueued and a limit in bytes, unless that is 0.
func (m *mirror) shed(limit int64) error {
	if limit > 0 && m.staleBytes > max(limit, maxQueued) {
		return fmt.Errorf("%w: the names of the keys that it lacks exceed client-output-buffer-limit", errFarBehind)
	}
	var reads []*queued
	for m.queue.bytes > maxQueued {
		r := m.queue.pop()
		if r.read {
			reads = append(reads, r)
			continue
		}
		marker, _ := flushMarkerOf(r)
		if _, begun := m.flushes[marker.ID]; r.Kind == changelog.Flush || (marker.End && begun) {
			return errFarBehind
		}
		for i := 0; r.Kind != changelog.Message && i < len(r.Changes); i++ {
			// A read in progress may lack a merge or a rollback whose time is not after its own.
			m.invalidate(r.Changes[i].Key, math.MaxInt64)
		}
	}
	for _, r := range reads {
		m.queue.push(r)
	}
	return nil
}

// invalidate notes that the replica is not sent a change of a key that was made at a time.
func (m *mirror) invalidate(key object.Key, at causal.Time) {
	if read, ok := m.reading[key]; ok {
		read.missed = max(read.missed, at)
		m.reading[key] = read
	} else {
		m.markStale(key, m.round)
	}
}

func (m *mirror) markStale(key object.Key, since uint64) {
	if _, stale := m.stale[key]; !stale {
		m.stale[key], m.unread = since, append(m.unread, key)
		m.staleBytes += staleSize(key)
	}
}

// staleSize estimates the memory of a stale key.
func staleSize(key object.Key) int64 { return 64 + int64(len(key.Name)) }

func (m *mirror) isStale(key object.Key) bool {
	_, stale := m.stale[key]
	_, reading := m.reading[key]
	return stale || reading
}

// settled reports whether the sink has only complete transactions.
func (m *mirror) settled() bool {
	return len(m.stale)+len(m.reading)+len(m.flushes)+len(m.unscanned) == 0
}

// advance passes the ready records to the sink until it is full.
func (m *mirror) advance(to sink) {
	for r := m.queue.first(); r != nil && r.readyAt <= m.round && !to.full(); r = m.queue.first() {
		m.queue.pop()
		if marker, ok := flushMarkerOf(r); ok {
			m.passMarker(marker, to)
			continue
		}
		if r.Kind == changelog.Flush {
			m.held = versions{}
			to.command(flushAll)
		}
		for _, copies := range [...]bool{true, false} { // copies first: their sources are from before the record
			for i := range r.Changes {
				if c := &r.Changes[i]; (c.Source != nil) == copies {
					m.apply(r, c, to)
				}
			}
		}
	}
	m.reachBarriers()
}

// reachBarriers notes which barriers are reached. None is during a flush, whose survivors are not stale yet.
func (m *mirror) reachBarriers() {
	next := m.queue.first()
	for i := range m.barriers {
		switch b := &m.barriers[i]; {
		case len(m.flushes)+len(m.unscanned) > 0:
			b.reached = 0
		case b.reached == 0 && b.readyAt <= m.round && (next == nil || next.Time > b.until):
			b.reached = m.round
		}
	}
}

func (m *mirror) apply(r *queued, c *changelog.Change, to sink) {
	if r.Kind == changelog.Message {
		to.command(c.Effect)
		return
	}
	held, known := m.held.get(c.Key)
	same := known && held.Digest == c.After.Digest
	switch {
	case r.read:
		if read := m.reading[c.Key]; read.missed > c.After.Time {
			m.markStale(c.Key, read.began)
		}
		delete(m.reading, c.Key)
		if !same {
			to.change(c)
		}
		m.held.set(c)
	case r.Kind == changelog.Revert:
		m.invalidate(c.Key, math.MaxInt64)
	case m.isStale(c.Key):
		m.invalidate(c.Key, c.After.Time)
	case m.flushing(c.Key.DB):
	case r.Kind == changelog.Merge:
		if !same && (!known || c.After.Time >= held.Time) {
			m.invalidate(c.Key, c.After.Time)
		}
	case known && c.After.Time <= held.Time: // a read or the snapshot was ahead of the logs
	case !m.follows(c):
		m.invalidate(c.Key, c.After.Time)
	case c.Source != nil:
		m.copy(r, c, to)
	default:
		to.change(c)
		m.held.set(c)
	}
}

// follows reports whether a write can be forwarded: it is described, and starts at the replica's version of its key.
func (m *mirror) follows(c *changelog.Change) bool {
	held, known := m.held.get(c.Key)
	switch {
	case m.isStale(c.Key), m.flushing(c.Key.DB), known && (held.Digest != c.Before || c.After.Time <= held.Time):
		return false
	case c.Partial:
		return known
	default:
		return len(c.Effect) > 0 || c.Source != nil
	}
}

// copy has the replica copy a value, if it holds the version that was copied.
func (m *mirror) copy(r *queued, c *changelog.Change, to sink) {
	source, known := m.held.get(c.Source.Key)
	if known && source.Digest == c.Source.Digest && to.copy(c.Source.Key, c.Key, m.consumes(r, c.Source.Key)) {
		m.held.set(c)
	} else {
		m.invalidate(c.Key, c.After.Time)
	}
}

// consumes reports whether all that a record does besides one copy is to replace its source, as RENAME and MOVE do.
func (m *mirror) consumes(r *queued, source object.Key) bool {
	return len(r.Changes) == 2 && slices.ContainsFunc(r.Changes, func(c changelog.Change) bool {
		return c.Key == source && c.Source == nil && !c.Partial && m.follows(&c)
	})
}

// toRead returns up to limit stale keys, first in, first out. Each must be given to gotRead or to failedRead. It
// returns none before the earlier ones have been sent: a read waits at the head of the queue, so new ones would hold up
// all others for good.
func (m *mirror) toRead(limit int) (keys []object.Key) {
	if len(m.reading) > 0 {
		return nil
	}
	n := min(limit, len(m.unread))
	if keys, m.unread = m.unread[:n:n], m.unread[n:]; len(m.unread) == 0 {
		m.unread = nil // frees the names of a long backlog
	}
	for _, key := range keys {
		m.reading[key] = pendingRead{since: m.stale[key], began: m.round}
		delete(m.stale, key)
		m.staleBytes -= staleSize(key)
	}
	return keys
}

// gotRead queues the value of a stale key after the writes that it includes.
func (m *mirror) gotRead(c changelog.Change) {
	m.enqueue(&queued{Record: changelog.Record{Time: c.After.Time, Changes: []changelog.Change{c}}, read: true})
}

func (m *mirror) failedRead(key object.Key) {
	m.markStale(key, m.reading[key].since)
	delete(m.reading, key)
}

// passed removes and returns the barriers whose earlier records have all reached the sink.
func (m *mirror) passed() []barrier {
	if len(m.barriers) == 0 {
		return nil
	}
	n, oldest := 0, m.staleSince()
	for n < len(m.barriers) && m.barriers[n].reached != 0 && m.barriers[n].reached < oldest {
		n++
	}
	passed := m.barriers[:n:n]
	m.barriers = m.barriers[n:]
	return passed
}

// staleSince returns the earliest round since which a key is stale or being read, or math.MaxUint64.
func (m *mirror) staleSince() uint64 {
	oldest := uint64(math.MaxUint64)
	for _, since := range m.stale {
		oldest = min(oldest, since)
	}
	for _, read := range m.reading {
		oldest = min(oldest, read.since)
	}
	return oldest
}
