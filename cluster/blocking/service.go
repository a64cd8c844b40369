package blocking

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine/object"
)

// Store is what the service asks of the local store.
type Store interface {
	// Watch has changes of a key told to Changed, from the next one on; Unwatch ends that.
	Watch(key object.Key)
	Unwatch(key object.Key)
	// Elements is the type that a key shows, and the number of its elements.
	Elements(key object.Key) (object.Kind, int64)
}

// Options are the parts of a service.
type Options struct {
	Self  ring.NodeID
	Store Store
	// Coordinator is the node that orders the writes of a key, as far as this one knows; empty when there is none.
	Coordinator func(key object.Key) ring.NodeID
	// Call sends a request to another node.
	Call func(id ring.NodeID, kind uint8, payload []byte, timeout time.Duration, done func(transport.Reply))
	// Timeout is how long a command may take.
	Timeout func() time.Duration
	// Stored leads from the database that clients name to the number that its keys are stored under, Shown back. Coordinators are told
	// of stored numbers. nil: they are the same.
	Stored, Shown func(db uint8) uint8
	// Standalone reports whether Store holds all keys. nil: it does not.
	Standalone func() bool
	// After calls a function after a delay, on another goroutine. nil: time.AfterFunc.
	After func(time.Duration, func())
	// Now is for durations. nil: time.Now.
	Now    func() time.Time
	Logger *slog.Logger
}

const (
	// renewal is how often a coordinator is told again of the queues here.
	renewal = time.Second
	// lease is how long it believes it. A second late is nothing on a busy machine.
	lease = 5 * renewal
)

// Service is the waiting of one node, both sides of it. Its methods may be called from any goroutine.
type Service struct {
	o    Options
	desk desk
	kick chan struct{} // holds one

	mu     sync.Mutex // guards what follows, all queues and all waiters. It is not held across calls of others.
	queues map[Key]*queue
	todo   []func() // to be called when mu is free, in order
	states uint64   // counts the states that were told, from the time of the start on: of two processes the later has the greater
}

// New returns a service of its parts. The store is to tell Changed of watched keys.
func New(o Options) *Service {
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Standalone == nil {
		o.Standalone = func() bool { return false }
	}
	if o.After == nil {
		o.After = func(d time.Duration, f func()) { time.AfterFunc(d, f) }
	}
	if o.Stored == nil {
		o.Stored = func(db uint8) uint8 { return db }
		o.Shown = o.Stored
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	s := &Service{o: o, kick: make(chan struct{}, 1), queues: map[Key]*queue{}, states: uint64(o.Now().UnixNano())}
	s.desk = desk{s: s, keys: map[object.Key]*watchedKey{}}
	return s
}

// Keys is the number of keys that clients of this node wait for.
func (s *Service) Keys() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.queues)
}

// Run tells coordinators of the queues of this node, over and over, until ctx ends.
func (s *Service) Run(ctx context.Context) {
	timer := time.NewTimer(renewal)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		case <-s.kick:
		}
		s.renew()
		s.desk.sweep()
		timer.Reset(renewal)
	}
}

// Kick has coordinators told at once: they may be others now.
func (s *Service) Kick() {
	select {
	case s.kick <- struct{}{}:
	default:
	}
}

// later has a function called when mu is free. mu is held.
func (s *Service) later(f func()) { s.todo = append(s.todo, f) }

// unlock gives mu free and calls what has gathered meanwhile.
func (s *Service) unlock() {
	todo := s.todo
	s.todo = nil
	s.mu.Unlock()
	for _, f := range todo {
		f()
	}
}

// turn begins the next turn of a queue, or ends its round. mu is held.
func (s *Service) turn(q *queue) {
	if q.turning {
		q.again = true
		return
	}
	if q.key.shared() && q.again {
		q.again, q.next = false, q.waiters.Front()
	}
	chosen := q.choose()
	switch {
	case q.turning: // put off
	case len(chosen) == 0:
		s.endRound(q)
	default:
		q.turning = true
		for _, a := range chosen {
			a.Waiter.busy = true
		}
		s.later(func() { s.try(&turnAttempts{queue: q, chosen: chosen, ready: len(chosen)}, 0) })
	}
}

// keyOf is the place of a queue's key among those of the waiter.
func (w *Waiter) keyOf(q *queue) int {
	for i, k := range w.Keys {
		if k == q.key {
			return i
		}
	}
	return 0
}

// turned takes the outcomes of a turn.
func (s *Service) turned(t *turnAttempts) {
	s.mu.Lock()
	q := t.queue
	q.turning = false
	empty := false
	for _, a := range t.chosen[:t.ready] {
		switch a.Outcome {
		case Settled:
			q.took++
			q.credit -= a.Most
			s.end(a.Waiter, false)
			continue
		case Unavailable:
			q.refused = append(q.refused, a.Waiter.Quorum)
		default:
			empty = true
		}
		s.free(a.Waiter)
	}
	paused := s.putBack(t)
	switch {
	case paused:
	case empty && !q.key.shared():
		s.endRound(q)
	default:
		s.turn(q)
	}
	s.unlock()
}

// endRound answers the offers that the round was for, and begins another when there were more meanwhile. mu is held.
func (s *Service) endRound(q *queue) {
	if q.turning {
		return // a waiter that left has begun the next turn
	}
	if q.again && !q.key.shared() {
		q.again, q.refused = false, nil
		q.credit = max(q.credit, 1)
		s.turn(q)
		return
	}
	s.passComers(q)
	offers, a := q.end(s.stateOf(q))
	for _, answer := range offers {
		s.later(func() { answer(a) })
	}
	s.drop(q)
}

// stateOf is what the coordinator is told of a queue. mu is held.
func (s *Service) stateOf(q *queue) state {
	s.states++
	return state{s.states, q.line(s.o.Now())}
}

// Moved is told that some databases are stored under other numbers. The coordinators are told of all queues by the new ones, and offer what
// there is. Of a shared type they may have offered it to this node before, to others that waited for it, so each waiter attempts again.
func (s *Service) Moved(moved func(db uint8) bool) {
	s.mu.Lock()
	for k, q := range s.queues {
		if k.shared() && moved(k.DB) {
			q.again = true
			s.turn(q)
		}
	}
	s.unlock()
	s.Kick()
}

// offered takes an offer of n elements of a stored key, and answers it when nothing more can be taken.
func (s *Service) offered(k Key, n int, done func(answer)) {
	k.DB = s.o.Shown(k.DB)
	s.mu.Lock()
	q := s.queues[k]
	if q == nil {
		s.states++
		none := answer{state: state{at: s.states}}
		s.mu.Unlock()
		done(none)
		return
	}
	q.watched = true
	q.credit = min(q.credit+n, unlimited)
	q.offers = append(q.offers, done)
	if k.shared() {
		q.again = true
	}
	s.turn(q)
	s.unlock()
}

// announce tells coordinators of queues that they do not know yet, or that are others now.
func (s *Service) announce(keys []Key) {
	if len(keys) == 0 {
		return
	}
	var notices []notice
	s.mu.Lock()
	for _, k := range keys {
		if q := s.queues[k]; q != nil && q.first() != nil {
			notices = append(notices, notice{k, s.stateOf(q)})
		}
	}
	s.mu.Unlock()
	s.tell(notices)
}

// renew tells coordinators of all queues.
func (s *Service) renew() {
	s.mu.Lock()
	notices := make([]notice, 0, len(s.queues))
	for k, q := range s.queues {
		if q.first() != nil && q.watched {
			notices = append(notices, notice{k, s.stateOf(q)})
		}
	}
	s.mu.Unlock()
	s.tell(notices)
}

// maxNotices bounds the queues that one message tells of.
const maxNotices = 4096

// tell sends notices to the coordinators of their keys.
func (s *Service) tell(notices []notice) {
	byNode := map[ring.NodeID][]notice{}
	for _, n := range notices {
		n.key.DB = s.o.Stored(n.key.DB)
		id := s.o.Coordinator(n.key.Key)
		byNode[id] = append(byNode[id], n)
	}
	for id, list := range byNode {
		switch id {
		case "":
			continue // the next renewal may find one
		case s.o.Self:
			s.desk.watch(s.o.Self, list)
			continue
		}
		for len(list) > 0 {
			n := min(len(list), maxNotices)
			s.o.Call(id, KindWatch, appendNotices(nil, list[:n]), s.o.Timeout(), func(transport.Reply) {})
			list = list[n:]
		}
	}
}
