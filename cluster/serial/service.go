package serial

import (
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/membership"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// Service is a node's part in ordering commands. It is safe for concurrent use.
type Service struct {
	Options
	view      atomic.Pointer[view]
	registers registers
	unsynced  mailbox[*pendingVote]
	outbox    mailbox[*delivery]
	submitted mailbox[*submission]
	gaps      gaps
	requests  openRequests
	scheduler scheduler
	running   sync.Map     // the requestIDs of this node's transactions
	direct    atomic.Int64 // see Standalone
	writing   atomic.Int64 // see Quiet
	watchdog  watchdog
	suspected sync.Map // ring.NodeID to the time.Time of the latest call of Peers.Suspect
	pingers   sync.Map // ring.NodeID to *pinger
	counters  counters
	clock     clockCheck
	workers
}

// New loads the registers from the store and returns a Service. Update must be called before it is used.
func New(o Options) (*Service, error) {
	s := &Service{Options: o, workers: workers{handoff: make(chan func())}}
	s.clock.started, s.watchdog.tick = time.Now(), s.tick
	s.gaps.waiting, s.gaps.lost = map[object.Slot][]missed{}, map[object.Key]causal.Time{}
	if o.Ordinary {
		return s, s.registers.load(o.Store, "ordered/")
	}
	return s, s.registers.load(o.Store, "serial/")
}

// Update adopts the member records, and the ring that was built from them.
func (s *Service) Update(table *ring.Table, records []membership.Record) {
	v, before := s.newView(table, records), s.view.Load()
	if before == nil || v.id != before.id || !maps.Equal(v.nodes, before.nodes) {
		s.view.Store(v)
	}
}

// Close waits until nothing uses the store any more. The peers must have been stopped.
func (s *Service) Close() {
	s.registers.mu.Lock()
	s.resumeReadsAndUnlock(nil)
	s.workers.stop()
}

// Serve serves a peer's request. It does not block.
func (s *Service) Serve(r *transport.Request) {
	s.serve(r, time.Now().Add(r.Timeout-r.Age()), func(a response) { r.Respond(uint8(a.status), a.payload) })
}

func (s *Service) serve(r *transport.Request, deadline time.Time, respond func(response)) {
	kind := r.Kind
	if s.Ordinary {
		kind -= ordinaryKinds
	}
	if kind != kindRunning && kind != kindReopen && !s.hasView(r.RingVersion) {
		respond(response{status: statusOtherView})
		return
	}
	if err := s.dispatch(kind, r, deadline, respond); err != nil {
		s.Logger.Warn("a peer's request failed", "peer", r.From, "kind", r.Kind, "error", err)
		respond(response{status: statusNotDone})
	}
}

func (s *Service) dispatch(kind uint8, r *transport.Request, deadline time.Time, respond func(response)) error {
	if len(r.Payload) > largeEntry {
		r.KeepAlive()
	}
	switch kind {
	case kindRequest:
		q, err := decode(r.Payload, readRequest)
		if err != nil {
			return err
		}
		s.submit(&pending{request: q, respond: respond, call: r}, deadline)
	case kindVote:
		q, err := decode(r.Payload, readVoteRequest)
		if err != nil {
			return err
		}
		s.castVote(&pendingVote{
			voteRequest: q, viewID: r.RingVersion, deadline: deadline,
			respond: func(v vote) { respond(response{payload: appendVote(make([]byte, 0, voteSize), v)}) },
		})
	case kindRunning:
		return s.serveRunning(r.Payload, respond)
	case kindReopen:
		s.start(func() { respond(response{status: okIf(s.reopen() == nil)}) })
	case kindPages:
		return s.servePages(r.Payload, respond)
	case kindCopy:
		return s.serveCopy(r.Payload, respond)
	case kindSlotRequest, kindSlotVote:
		respond(response{status: statusNoMajority})
	default:
		return coordinator.ErrMalformed
	}
	return nil
}

func (s *Service) hasView(id uint64) bool {
	return id == s.view.Load().id || mutant.Breaks("votes-in-other-view")
}

func (s *Service) timeout() time.Duration { return s.Settings().Timeout }

// tick is the interval at which a waiting node checks on the nodes that it waits for.
func (s *Service) tick() time.Duration { return s.Settings().HedgeDelay }

func (s *Service) stopping() bool { return s.Peers.Context().Err() != nil }
