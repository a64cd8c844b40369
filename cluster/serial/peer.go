package serial

import (
	"errors"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
)

// Calls to peers, and failure detection. A wrong suspicion costs time, never correctness.

// call sends a request to a peer. If their views differ, they exchange member records before done is called.
func (s *Service) call(v *view, to ring.NodeID, kind uint8, payload []byte, done func(response)) {
	if s.Peers.SpeaksOnlyBelow(string(to), s.versionFor(kind)) {
		done(response{status: statusNoMajority})
		return
	}
	timeout := s.timeout() + transport.TransferTime(len(payload))
	if s.ordinary {
		kind += ordinaryKinds
	}
	s.Peers.CallBy(string(to), kind, v.id, payload, timeout, func(r transport.Reply) {
		switch {
		case errors.Is(r.Err, transport.ErrNotSent):
			done(response{status: statusNotDone})
		case r.Err != nil:
			done(response{status: statusUnknown})
		case status(r.Status) == statusOtherView:
			s.Peers.Agree(to, func(bool) { done(response{status: statusNotDone}) })
		default:
			done(response{status: status(r.Status), payload: r.Payload})
		}
	})
}

// versionFor returns the first protocol version with a kind of request.
func (s *Service) versionFor(kind uint8) uint8 {
	if s.ordinary || kind >= kindRequest {
		return transport.VersionOrdered
	}
	return transport.VersionSerial
}

// silentTicks is for how many hedge delays a peer may answer nothing before it counts as failed.
const silentTicks = 4

// cutOff reports whether this node is connected to no majority of a group's primaries.
func (s *Service) cutOff(g *group) bool { return s.Peers.CountReachable(g.Primaries) < g.majority() }

// mayReachQuorum reports whether voters and those others that may still answer are a quorum.
func (s *Service) mayReachQuorum(g *group, voters []voter, others []ring.NodeID, due time.Time) bool {
	all := append(make([]voter, 0, 8), voters...)
	for _, id := range others {
		if s.mayAnswer(id, due) {
			all = append(all, voter{id, s.Peers.IsBootstrapping(id)})
		}
	}
	return g.isQuorum(all)
}

// hasMajority reports whether the responsive acceptors of a group are a quorum.
func (s *Service) hasMajority(g *group) bool {
	return s.mayReachQuorum(g, nil, g.Replicas, time.Time{})
}

// probe is called at each tick by a caller that has waited for a node since some time.
func (s *Service) probe(id ring.NodeID, since time.Time) {
	if id != s.Self {
		s.Peers.Probe(string(id))
		// Suspect looks at every call in flight, so the callers share it.
		stored, _ := s.suspected.Load(id)
		last, _ := stored.(time.Time)
		if limit := s.Peers.MaxSilence(id); time.Since(since) >= limit && time.Since(last) >= s.tick()/4 {
			s.suspected.Store(id, time.Now())
			s.Peers.Suspect(string(id), limit)
		}
	}
}

// dueAfter returns when to begin expecting an answer to a message. A node that copies megabytes may stall for a moment,
// and sending them to the next one would only make that worse.
func dueAfter(payload []byte) time.Time { return time.Now().Add(transport.TransferTime(len(payload))) }

// mayAnswer reports whether it is worth waiting for a node whose answer is due from some time on.
func (s *Service) mayAnswer(id ring.NodeID, due time.Time) bool {
	return s.Peers.IsResponsive(id) || time.Until(due) > s.tick()
}

// overdue reports whether an answer has taken long enough for a check on its sender.
func (s *Service) overdue(due time.Time) bool { return time.Since(due) >= s.tick()/2 }
