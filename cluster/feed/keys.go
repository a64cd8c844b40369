package feed

import (
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/internal/wire"
)

// Change is a key that has changed in a store. Databases are not told apart, as in what Redis tells clients.
type Change struct {
	Name string
	// Digest is that of what the store knows of the key, 0 when that is not told. Stores that know the same have the same.
	Digest uint64
	// By is whose doing the change is, 0 when nobody asks.
	By uint64
}

// Store is what the service asks of the local store. *engine.Store is one.
type Store interface {
	SetObserver(tell func(changed []engine.Observed, all bool))
	Observe(on bool)
}

// KeysOptions are the parts of a service.
type KeysOptions struct {
	// Changed is told of keys that have changed, in any store, while the node follows. It must not wait; the slice is valid until it returns.
	Changed func([]Change)
	// Lost is told that changes may have been missed. It must not wait either.
	Lost  func()
	Store Store
	// Self is this node, and Route tells where it reads a key. With a nil Route duplicates are passed on.
	Self  ring.NodeID
	Route func(name string) Route
	// Call sends a request to another node, as transport.Call does.
	Call func(id ring.NodeID, kind uint8, payload []byte, timeout time.Duration, done func(transport.Reply))
	// Now is for durations. nil: time.Now.
	Now    func() time.Time
	Logger *slog.Logger
}

// Keys is the following of one node, both sides of it. Its methods may be called from any goroutine.
type Keys struct {
	o         KeysOptions
	following atomic.Bool                          // written with mu held
	heard     atomic.Pointer[map[ring.NodeID]bool] // the nodes whose changes all arrive, replaced as a whole with mu held

	mu       sync.Mutex // guards what follows. It is not held across calls of others.
	followed bool       // changes are noted for other nodes
	source   source
	flushing bool // a timer is set to send deferred changes
	peers    Peers[known]

	dedupMu   sync.Mutex // guards what follows. It is not held while Changed runs.
	dedup     dedup
	releasing bool // a timer is set to release held reports
}

// NewKeys returns a service of its parts.
func NewKeys(o KeysOptions) *Keys {
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	s := &Keys{o: o, source: newSource()}
	s.heard.Store(&map[ring.NodeID]bool{})
	o.Store.SetObserver(s.note)
	return s
}

// note takes changes of this node's store.
func (s *Keys) note(changed []engine.Observed, all bool) {
	changes := make([]Change, len(changed))
	for i, c := range changed {
		changes[i] = Change{Name: c.Key.Name, Digest: uint64(c.Digest), By: c.By}
	}
	s.tell(changes, all)
}

// Forget has all clients forget everything, those of the nodes that follow this one, too.
func (s *Keys) Forget() { s.tell(nil, true) }

// ForgetHere has the clients of this node do so.
func (s *Keys) ForgetHere() {
	if s.following.Load() {
		s.o.Lost()
	}
}

// tell tells of changes here; all says that everything has changed.
func (s *Keys) tell(changes []Change, all bool) {
	if s.following.Load() {
		if all {
			s.o.Lost()
		} else {
			s.report(s.o.Self, changes)
		}
	}
	urgent := slices.ContainsFunc(changes, s.isUrgent)
	s.mu.Lock()
	var answers []func()
	switch {
	case !s.followed:
	case all:
		answers = s.source.empty()
	default:
		answers = s.source.note(changes, urgent)
		s.scheduleFlush()
	}
	s.mu.Unlock()
	call(answers)
}

// isUrgent reports whether followers are to get a change of this store at once. They drop or hold back what a replica
// reports, and answering for that would leave no question waiting here when this node has a change as coordinator.
func (s *Keys) isUrgent(c Change) bool {
	if s.o.Route == nil || c.Digest == 0 {
		return true
	}
	coordinator := s.o.Route(c.Name).Coordinator
	return coordinator == "" || coordinator == s.o.Self
}

// scheduleFlush sets the timer when changes have been deferred. mu is held.
func (s *Keys) scheduleFlush() {
	if s.flushing || s.source.deferred == 0 {
		return
	}
	s.flushing = true
	time.AfterFunc(deferInterval, func() {
		var answers []func()
		s.mu.Lock()
		s.flushing = false
		if s.source.deferred > 0 {
			answers = s.source.due()
		}
		s.mu.Unlock()
		call(answers)
	})
}

// Serve answers a request of another node. It does not wait.
func (s *Keys) Serve(from ring.NodeID, r *transport.Request) {
	if err := s.serve(r.Payload, func(payload []byte) { r.Respond(statusOK, payload) }); err != nil {
		s.o.Logger.Warn("a peer's request was refused", "peer", string(from), "kind", r.Kind, "error", err)
		r.Respond(statusRefused)
	}
}

// serve calls reply once, perhaps later, or returns an error.
func (s *Keys) serve(payload []byte, reply func([]byte)) error {
	r := wire.NewReader(payload)
	knows := readPosition(&r)
	if !r.Done() {
		return ErrMalformed
	}
	now := s.o.Now()
	s.mu.Lock()
	s.source.until = now.Add(lease)
	if !s.followed {
		s.followed = true
		s.o.Store.Observe(true) // before the follower is told where it begins
		s.wake(patience)
	}
	answers := s.source.ask(knows, now, reply)
	s.mu.Unlock()
	call(answers)
	return nil
}

// wake has questions answered that have waited long enough, and ends the noting when nobody has asked for long. mu is held.
func (s *Keys) wake(after time.Duration) {
	time.AfterFunc(after, func() {
		now := s.o.Now()
		s.mu.Lock()
		answers := s.source.late(now)
		if now.Before(s.source.until) {
			next := patience
			if w := s.source.waiting; len(w) > 0 {
				next = max(0, patience-now.Sub(w[0].asked))
			}
			s.wake(next)
		} else {
			s.followed, s.source = false, newSource()
			s.o.Store.Observe(s.following.Load())
		}
		s.mu.Unlock()
		call(answers)
	})
}

func call(answers []func()) {
	for _, answer := range answers {
		answer()
	}
}
