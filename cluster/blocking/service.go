package blocking

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine/object"
)

// Store is what the service needs from the local store.
type Store interface {
	// Watch reports subsequent changes to a key to Service.Changed, until Unwatch.
	Watch(key object.Key)
	Unwatch(key object.Key)
	// Elements returns a key's visible type and its number of elements.
	Elements(key object.Key) (object.Kind, int64)
}

// Options configures a Service.
type Options struct {
	Self  ring.NodeID
	Store Store
	// Coordinator returns this node's view of a key's coordinator, or "" if there is none.
	Coordinator func(key object.Key) ring.NodeID
	// Remote reports whether another region stores a key. Its writes cause no offers, so it is polled. Default: false.
	Remote func(key object.Key) bool
	// Reroutes returns a counter that changes whenever a command on a key bypasses its coordinator. It is called with
	// locks held, and must not block. Default: a constant.
	Reroutes func(key object.Key) uint32
	// Call sends a request to another node.
	Call func(id ring.NodeID, kind uint8, payload []byte, timeout time.Duration, done func(transport.Reply))
	// Timeout is how long a command may take.
	Timeout func() time.Duration
	// Stored maps a client's database number to the number that its keys are stored under, and Shown is the inverse.
	// Notices and offers use stored numbers. Default: the identity.
	Stored, Shown func(db uint8) uint8
	// Standalone reports whether Store holds all keys. Default: false.
	Standalone func() bool
	// After calls a function after a delay, on another goroutine. Default: time.AfterFunc.
	After func(time.Duration, func())
	// Now is used to measure durations. Default: time.Now.
	Now    func() time.Time
	Logger *slog.Logger
}

const (
	// renewal is the interval at which coordinators are reminded of this node's queues.
	renewal = time.Second
	// lease is how long a notice is valid. It allows for renewals that are seconds late on a busy machine.
	lease = 5 * renewal
)

// Service implements both sides of blocking on one node. It is safe for concurrent use.
type Service struct {
	o          Options
	dispatcher dispatcher
	kick       chan struct{} // capacity 1

	mu      sync.Mutex // guards the fields below, all queues and all waiters; never held while calling out
	queues  map[Key]*queue
	todo    []func() // run in order once mu is released
	lastSeq uint64   // the last state.seq; seeded from the clock, so that it grows across restarts
}

// New returns a Service. The caller must have the store report watched keys to Changed.
func New(o Options) *Service {
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Standalone == nil {
		o.Standalone = func() bool { return false }
	}
	if o.Remote == nil {
		o.Remote = func(object.Key) bool { return false }
	}
	if o.Reroutes == nil {
		o.Reroutes = func(object.Key) uint32 { return 0 }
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
	s := &Service{o: o, kick: make(chan struct{}, 1), queues: map[Key]*queue{}, lastSeq: uint64(o.Now().UnixNano())}
	s.dispatcher = dispatcher{s: s, keys: map[object.Key]*watchedKey{}}
	return s
}

// Keys is the number of keys that clients of this node wait for.
func (s *Service) Keys() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.queues)
}

// HasWaiters reports whether a client of this node waits for a key, or is making its first attempts.
func (s *Service) HasWaiters(k Key) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.queues[k] != nil
}

// Run periodically reports this node's queues to their coordinators, until ctx is canceled.
func (s *Service) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(renewal):
		case <-s.kick:
		}
		s.renew()
		s.dispatcher.sweep()
	}
}

// Kick triggers a report at once. Call it when coordinators may have changed.
func (s *Service) Kick() {
	select {
	case s.kick <- struct{}{}:
	default:
	}
}

// later schedules f to run once mu is released. mu must be held.
func (s *Service) later(f func()) { s.todo = append(s.todo, f) }

// unlock releases mu and runs the functions scheduled by later.
func (s *Service) unlock() {
	todo := s.todo
	s.todo = nil
	s.mu.Unlock()
	for _, f := range todo {
		f()
	}
}

// advance starts a queue's next batch, or ends its round. mu must be held.
func (s *Service) advance(q *queue) {
	if q.running {
		q.again = true
		return
	}
	chosen := q.choose()
	switch {
	case q.running: // paused by choose
	case len(chosen) == 0:
		s.endRound(q)
	default:
		q.running = true
		for _, a := range chosen {
			a.Waiter.busy = true
		}
		s.later(func() { s.try(&attemptBatch{queue: q, chosen: chosen, ready: len(chosen)}, 0) })
	}
}

// keyOf returns the index of a queue's key in w.Keys.
func (w *Waiter) keyOf(q *queue) int { return max(0, slices.Index(w.Keys, q.key)) }

// batchDone handles the outcomes of a batch.
func (s *Service) batchDone(t *attemptBatch) {
	s.mu.Lock()
	q := t.queue
	q.running = false
	empty := false
	for _, a := range t.chosen[:t.ready] {
		if a.Outcome != Nothing {
			q.readers.passOn(a.Waiter)
		}
		switch a.Outcome {
		case Completed:
			if q.took++; q.took%maxBatch == 0 { // a backlog can keep a round going for hours
				q.refused, q.skipped = nil, nil
			}
			q.credit -= a.Max
			s.end(a.Waiter, false)
			continue
		case Unavailable:
			q.refused = append(q.refused, a.Waiter.Quorum)
		case Skipped:
			if q.skipped == nil {
				q.skipped = map[*Waiter]bool{}
			}
			q.skipped[a.Waiter] = true
		default:
			empty = true
		}
		s.free(a.Waiter)
	}
	paused := s.putBack(t)
	q.arrivals = slices.DeleteFunc(q.arrivals, func(w *Waiter) bool { return w.arrivingAt != q })
	switch {
	case paused:
	case empty && !q.key.shared():
		s.endRound(q)
	default:
		s.advance(q)
	}
	s.unlock()
}

// endRound responds to the round's offers, or continues the round if more arrived meanwhile. mu must be held.
func (s *Service) endRound(q *queue) {
	if q.running {
		return // a waiter that left has started the next batch
	}
	if q.again {
		q.again, q.refused, q.skipped = false, nil, nil
		q.credit = max(q.credit, 1)
		s.advance(q)
		return
	}
	s.releaseArrivals(q)
	calls, a := q.end(s.stateOf(q))
	for _, call := range calls {
		s.later(func() { call(a) })
	}
	s.drop(q)
}

// stateOf returns the state to report for a queue. mu must be held.
func (s *Service) stateOf(q *queue) state {
	s.lastSeq++
	return state{s.lastSeq, q.groups(s.o.Now())}
}

// DatabasesSwapped reports that some databases have new stored numbers. All queues are reported under the new numbers,
// and the coordinators offer what they have. For a shared type they may already have offered it to this node, for other
// waiters, so every such waiter attempts again.
func (s *Service) DatabasesSwapped(moved func(db uint8) bool) {
	s.mu.Lock()
	for k, q := range s.queues {
		if k.shared() && moved(k.DB) {
			q.again = true
			s.advance(q)
		}
	}
	s.unlock()
	s.Kick()
}

// offered handles an offer of n elements of a stored key. It calls done once nothing more can be taken.
func (s *Service) offered(k Key, n int, done func(offerResult)) {
	k.DB = s.o.Shown(k.DB)
	s.mu.Lock()
	q := s.queues[k]
	if q == nil {
		s.lastSeq++
		none := offerResult{state: state{seq: s.lastSeq}}
		s.mu.Unlock()
		done(none)
		return
	}
	q.watched = true
	q.credit = min(q.credit+n, unlimited)
	q.atEnd = append(q.atEnd, done)
	if k.shared() {
		q.again = true
	}
	s.advance(q)
	s.unlock()
}

// announce reports new or changed queues to their coordinators.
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
	s.sendNotices(notices)
}

// renew reports all watched queues to their coordinators, and polls the keys whose offers do not suffice.
func (s *Service) renew() {
	s.mu.Lock()
	notices := make([]notice, 0, len(s.queues))
	for k, q := range s.queues {
		if q.first() != nil && q.watched {
			notices = append(notices, notice{k, s.stateOf(q)})
		}
	}
	s.mu.Unlock()
	s.sendNotices(notices)
	for _, n := range notices {
		if remote := s.o.Remote(n.key.Key); remote || n.key.shared() {
			s.poll(n.key, remote)
		}
	}
}

// poll starts a round without an offer, unless one is running. It does so for a remote key, and if an attempt may have
// bypassed the coordinator: another replica can lack a change of a shared type, which is offered only once.
func (s *Service) poll(k Key, remote bool) {
	s.mu.Lock()
	defer s.unlock()
	q, reroutes := s.queues[k], s.o.Reroutes(k.Key)
	if q != nil && !q.running && (remote || reroutes != q.reroutes) {
		q.credit, q.again, q.reroutes = unlimited, k.shared(), reroutes
		s.advance(q)
	}
}

// maxNotices bounds the notices in one message.
const maxNotices = 4096

// sendNotices sends notices to the coordinators of their keys.
func (s *Service) sendNotices(notices []notice) {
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
			s.dispatcher.watch(s.o.Self, list)
			continue
		}
		for some := range slices.Chunk(list, maxNotices) {
			s.o.Call(id, KindWatch, appendNotices(nil, some), s.o.Timeout(), func(transport.Reply) {})
		}
	}
}
