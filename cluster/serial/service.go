package serial

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// Service is a node's part in ordering commands with one set of registers. It is safe for concurrent use.
type Service struct {
	*Consensus
	ordinary  bool // it is Consensus.Ordered
	view      atomic.Pointer[view]
	registers registers
	unsynced  mailbox[*pendingVote]
	outbox    mailbox[*delivery]
	submitted mailbox[*submission]
	gaps      gaps
	requests  openRequests
	scheduler scheduler
	running   sync.Map     // the requestIDs of this node's transactions
	writing   atomic.Int64 // see Quiet
	counters  counters

	votingLast atomic.Int64         // the running rounds that began with votesLast
	reopenedIn atomic.Pointer[view] // see reopenIfStandalone
}

func (c *Consensus) newService(ordinary bool) *Service {
	s := &Service{Consensus: c, ordinary: ordinary}
	s.gaps.waiting, s.gaps.lost = map[object.Slot][]missed{}, map[object.Key]causal.Time{}
	return s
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
			voteRequest: q, viewID: r.RingVersion, deadline: deadline, call: r,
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
