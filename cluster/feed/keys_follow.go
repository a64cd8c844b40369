package feed

import (
	"maps"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/internal/mutant"
)

const (
	// keysPollGrace is how long a response may take beyond keysPoll before changes count as lost.
	keysPollGrace = time.Second
	// keysBatchDelay is the delay before the next poll after a response with at least manyChanges, so that a busy store
	// reports in batches. A smaller response causes no delay: an invalidation should not lag behind the reply to its
	// write.
	keysBatchDelay = time.Millisecond
	manyChanges    = 8
	// keysRetry is the delay before an unresponsive node is polled again.
	keysRetry = 100 * time.Millisecond
)

// keysPeerState is a follower's state for one other node.
type keysPeerState struct {
	at     position
	missed bool // changes before its next response may have been missed
}

type keysPeer = polledPeer[keysPeerState]

// begin starts polling a node. mu must be held.
func (s *KeyFeed) begin(p *keysPeer, generation uint64) { go s.poll(p, generation) }

// Follow starts or stops reporting changes to this node.
func (s *KeyFeed) Follow(on bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.following.Load() == on {
		return
	}
	s.following.Store(on)
	s.o.Store.Observe(on || s.followed)
	s.receiving.Store(&map[ring.NodeID]bool{})
	s.peers.SetActive(on, s.begin)
}

// Ready reports whether every reachable node has been polled since Follow. If not, done, unless nil, is called once
// when they have.
func (s *KeyFeed) Ready(done func()) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.peers.Ready(done)
}

// Receives reports whether this node receives all changes to another node's store.
func (s *KeyFeed) Receives(id ring.NodeID) bool { return (*s.receiving.Load())[id] }

// setReceiving records whether all of a node's changes arrive. mu must be held.
func (s *KeyFeed) setReceiving(id ring.NodeID, does bool) {
	receiving := maps.Clone(*s.receiving.Load())
	if does {
		receiving[id] = true
	} else {
		delete(receiving, id)
	}
	s.receiving.Store(&receiving)
}

// Up reports that a node which understands this service's requests is reachable. For one node, Up and Down alternate.
func (s *KeyFeed) Up(id ring.NodeID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.peers.Up(id, keysPeerState{missed: true}, s.begin)
}

// Down reports that a node is no longer reachable.
func (s *KeyFeed) Down(id ring.NodeID) {
	s.mu.Lock()
	lost := s.Receives(id) && !mutant.KeepsCaches
	if lost {
		s.setReceiving(id, false)
	}
	s.peers.Down(id)
	s.mu.Unlock()
	if lost {
		s.o.Lost()
	}
}

// poll polls a node for changes.
func (s *KeyFeed) poll(p *keysPeer, generation uint64) {
	s.mu.Lock()
	current, first, at := s.peers.Current(p, generation), !p.Polled(), p.State.at
	s.mu.Unlock()
	if !current {
		return
	}
	done := func(r transport.Reply) { s.handleReply(p, generation, r) }
	if first && s.o.UnlessUnresponsive != nil {
		done = s.o.UnlessUnresponsive(p.ID, done)
	}
	s.o.Call(p.ID, KindChanges, appendPosition(nil, at), keysPoll+keysPollGrace, done)
}

// handleReply handles a response and schedules the next poll.
func (s *KeyFeed) handleReply(p *keysPeer, generation uint64, r transport.Reply) {
	var n keysUpdate
	err := r.Err
	if err == nil && r.Status != statusOK {
		err = errRefused
	}
	if err == nil {
		n, err = decodeKeysUpdate(r.Payload)
	}
	s.mu.Lock()
	if !s.peers.Current(p, generation) {
		s.mu.Unlock()
		return
	}
	receiving := s.Receives(p.ID)
	lost := ((receiving && (err != nil || n.lost)) || (err == nil && p.State.missed)) && !mutant.KeepsCaches
	p.State = keysPeerState{at: n.position}
	if err != nil {
		p.State = keysPeerState{missed: true}
	}
	if receiving != (err == nil) {
		s.setReceiving(p.ID, err == nil)
	}
	s.peers.MarkPolled(p)
	s.mu.Unlock()
	if lost {
		s.o.Lost()
	} else if len(n.changes) > 0 {
		s.report(p.ID, n.changes)
	}
	switch {
	case err != nil:
		time.AfterFunc(keysRetry, func() { s.poll(p, generation) })
	case len(n.changes) >= manyChanges:
		time.AfterFunc(keysBatchDelay, func() { s.poll(p, generation) })
	default:
		s.poll(p, generation)
	}
}
