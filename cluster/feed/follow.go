package feed

import (
	"maps"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/internal/mutant"
)

const (
	// silence is how long an answer may take beyond patience until changes count as lost.
	silence = time.Second
	// pause is the time between an answer with manyChanges and the next question, so that a busy store reports in
	// batches. After a smaller answer there is none: an invalidation should not lag behind the reply to its write.
	pause       = time.Millisecond
	manyChanges = 8
	// again is the time until a node that did not answer is asked anew.
	again = 100 * time.Millisecond
)

// known is what is known of another node.
type known struct {
	at   position
	late bool // what it has changed before it is heard of may have been missed
}

type peer = Peer[known]

// begin has a node asked. mu is held.
func (s *Keys) begin(p *peer, turn uint64) { go s.ask(p, turn) }

// Follow says whether this node wants to know what changes.
func (s *Keys) Follow(on bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.following.Load() == on {
		return
	}
	s.following.Store(on)
	s.o.Store.Observe(on || s.followed)
	s.heard.Store(&map[ring.NodeID]bool{})
	s.peers.Ask(on, s.begin)
}

// Settled reports whether all nodes that can be reached have been asked since Follow. Otherwise done, if not nil, is called once, later, when they have.
func (s *Keys) Settled(done func()) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.peers.Settled(done)
}

// Hears reports whether all changes of another node's store arrive here.
func (s *Keys) Hears(id ring.NodeID) bool { return (*s.heard.Load())[id] }

// hear notes whether all changes of a node arrive. mu is held.
func (s *Keys) hear(id ring.NodeID, does bool) {
	heard := maps.Clone(*s.heard.Load())
	if does {
		heard[id] = true
	} else {
		delete(heard, id)
	}
	s.heard.Store(&heard)
}

// Up says that a node can be reached that understands this package's requests. Of one node Up and Down alternate.
func (s *Keys) Up(id ring.NodeID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.peers.Up(id, known{late: true}, s.begin)
}

// Down says that a node cannot be reached any more.
func (s *Keys) Down(id ring.NodeID) {
	s.mu.Lock()
	lost := s.Hears(id) && !mutant.KeepsCaches
	if lost {
		s.hear(id, false)
	}
	s.peers.Down(id)
	s.mu.Unlock()
	if lost {
		s.o.Lost()
	}
}

// ask asks a node for what has changed.
func (s *Keys) ask(p *peer, turn uint64) {
	s.mu.Lock()
	current, at := s.peers.Current(p, turn), p.State.at
	s.mu.Unlock()
	if !current {
		return
	}
	s.o.Call(p.ID, KindChanges, appendPosition(nil, at), patience+silence, func(r transport.Reply) { s.learn(p, turn, r) })
}

// learn takes an answer, and has the next question asked.
func (s *Keys) learn(p *peer, turn uint64, r transport.Reply) {
	var n news
	err := r.Err
	if err == nil && r.Status != statusOK {
		err = errRefused
	}
	if err == nil {
		n, err = decodeNews(r.Payload)
	}
	s.mu.Lock()
	if !s.peers.Current(p, turn) {
		s.mu.Unlock()
		return
	}
	heard := s.Hears(p.ID)
	lost := (heard && (err != nil || n.lost) || err == nil && p.State.late) && !mutant.KeepsCaches
	p.State = known{at: n.position}
	if err != nil {
		p.State = known{late: true}
	}
	if heard != (err == nil) {
		s.hear(p.ID, err == nil)
	}
	s.peers.Answered(p)
	s.mu.Unlock()
	if lost {
		s.o.Lost()
	} else if len(n.changes) > 0 {
		s.report(p.ID, n.changes)
	}
	switch {
	case err != nil:
		time.AfterFunc(again, func() { s.ask(p, turn) })
	case len(n.changes) >= manyChanges:
		time.AfterFunc(pause, func() { s.ask(p, turn) })
	default:
		s.ask(p, turn)
	}
}
