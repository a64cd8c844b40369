// Package route has slots go from one coordinator to another at one moment for all nodes.
//
// A slot is coordinated by the first of its nodes that can be reached. Nodes find that out one by one, though: for a while some would have one node
// coordinate a slot, and some another. Then two clients could get one lock. So:
//
//  1. Every node that reaches another asks it whether it leads, and has the next nodes coordinate until it has the answer.
//  2. A node that has started answers when all others have asked, all at once. It leads from then on.
//  3. A node that has the answer, or has lost a peer, tells the others when all is over that it began before.
//  4. Until all have told, the next coordinator runs no command that depends on what its keys hold. See coordinator.TakeOver.
package route

import (
	"slices"
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
)

const (
	// longestWait is how long a node that has started waits for others to ask: some may be down.
	longestWait = 2 * time.Second
	// longestSilence is how long an answer is waited for. Without one the peer leads.
	longestSilence = 2 * longestWait
)

// HandoverOptions are what a Service works with.
type HandoverOptions struct {
	Self ring.NodeID
	// Others are the nodes that are to ask.
	Others func() []ring.NodeID
	// Understands reports whether a peer speaks of this.
	Understands func(id ring.NodeID) bool
	// Tell sends a message to a peer that does.
	Tell func(id ring.NodeID, message []byte)
	// Leads is told whether a node leads, this one too.
	Leads func(id ring.NodeID, leads bool)
	// Writes has done called when all writes are over that this node has begun, or another for it. Steps is the same for steps that have their turn.
	Writes, Steps func(done func())
	// TakeOver is called when slots of other coordinators come to this node, and over when what those have begun is over.
	TakeOver func() (over func())
}

// The messages.
const (
	leadAsk  byte = iota // asks whether the node leads
	leadNow              // says that the sender does
	leadOver             // says that all is over that the sender had begun when it heard of a node, which follows, that it leads or is lost
)

// Handover is a node's part in it. Its methods may be called from any goroutine.
type Handover struct {
	options HandoverOptions

	mu     sync.Mutex // guards the rest
	leads  bool
	waits  bool                          // has begun to wait for others to ask
	ready  bool                          // to lead, whichever nodes have not asked
	up     map[ring.NodeID]*peer         // those that can be reached
	asking map[ring.NodeID]bool          // answers to the questions that wait
	debts  map[ring.NodeID]*debt         // by the node that leads or is lost
	early  map[ring.NodeID][]ring.NodeID // nodes that have told of a lost one that this node has yet to lose
}

// peer is a connection to another node.
type peer struct{ leads bool }

// debt is what a takeover waits for.
type debt struct {
	by   map[ring.NodeID]bool // nodes that have yet to tell
	over func()
}

// NewHandover returns the Service of a node that does not lead yet.
func NewHandover(o HandoverOptions) *Handover {
	return &Handover{
		options: o, up: map[ring.NodeID]*peer{}, asking: map[ring.NodeID]bool{}, debts: map[ring.NodeID]*debt{},
		early: map[ring.NodeID][]ring.NodeID{},
	}
}

// Up is called when a peer can be reached.
func (s *Handover) Up(id ring.NodeID) {
	s.mu.Lock()
	p := &peer{}
	s.up[id] = p
	delete(s.early, id)
	s.beginWaiting()
	s.answer() // it may have asked before it could be reached
	s.mu.Unlock()
	if !s.options.Understands(id) {
		s.note(id, p)
		return
	}
	s.options.Tell(id, []byte{leadAsk})
	time.AfterFunc(longestSilence, func() { s.note(id, p) })
}

// note notes that a peer leads, unless the connection is gone by which that is known.
func (s *Handover) note(id ring.NodeID, p *peer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if p != nil && s.up[id] == p && !p.leads {
		p.leads = true
		s.options.Leads(id, true)
	}
}

// follow notes that a peer has said that it leads. What this node has begun is counted first, for writes that the peer gets from then on wait for that.
func (s *Handover) follow(id ring.NodeID) {
	s.options.Writes(func() { s.tell(id, id) })
	s.mu.Lock()
	p := s.up[id]
	s.mu.Unlock()
	s.note(id, p)
}

// tell tells a peer that all is over that this node had begun when it heard of a node.
func (s *Handover) tell(peer, of ring.NodeID) { s.options.Tell(peer, append([]byte{leadOver}, of...)) }

// Down is called when a peer can be reached no more. What it coordinated comes to others, this node perhaps.
func (s *Handover) Down(id ring.NodeID) {
	s.mu.Lock()
	delete(s.up, id)
	s.options.Leads(id, false)
	for of := range s.debts {
		s.pay(of, id)
	}
	var peers []ring.NodeID
	for peer := range s.up {
		if s.options.Understands(peer) {
			peers = append(peers, peer)
		}
	}
	s.owe(id, append(peers, s.options.Self))
	for _, peer := range s.early[id] {
		s.pay(id, peer)
	}
	delete(s.early, id)
	s.mu.Unlock()
	s.options.Steps(func() {
		for _, peer := range peers {
			s.tell(peer, id)
		}
		s.settle(id)
	})
}

// settle notes that this node has told of another.
func (s *Handover) settle(of ring.NodeID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pay(of, s.options.Self)
}

// owe has this node take over, and wait until some have told of a node. mu is held.
func (s *Handover) owe(of ring.NodeID, by []ring.NodeID) {
	if earlier := s.debts[of]; earlier != nil {
		earlier.over()
	}
	d := &debt{by: map[ring.NodeID]bool{}, over: s.options.TakeOver()}
	for _, id := range by {
		d.by[id] = true
	}
	s.debts[of] = d
}

// pay notes that a node has told of another, or never will. mu is held.
func (s *Handover) pay(of, by ring.NodeID) {
	d := s.debts[of]
	if d == nil {
		return
	}
	if delete(d.by, by); len(d.by) == 0 {
		delete(s.debts, of)
		d.over()
	}
}

// Take takes a message of a peer.
func (s *Handover) Take(from ring.NodeID, message []byte) {
	switch {
	case len(message) == 0:
	case message[0] == leadAsk:
		s.asked(from)
	case message[0] == leadNow:
		s.follow(from)
	case message[0] == leadOver:
		s.told(from, ring.NodeID(message[1:]))
	}
}

// told notes that a peer has told of a node.
func (s *Handover) told(from, of ring.NodeID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.up[of] != nil && !slices.Contains(s.early[of], from) {
		s.early[of] = append(s.early[of], from)
	}
	s.pay(of, from)
}

// asked notes that a peer wants to know whether this node leads.
func (s *Handover) asked(from ring.NodeID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.beginWaiting()
	s.asking[from] = true
	s.answer()
}

// beginWaiting bounds how long this node waits for others to ask, from the first that it hears of. mu is held.
func (s *Handover) beginWaiting() {
	if s.waits {
		return
	}
	s.waits = true
	time.AfterFunc(longestWait, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.ready = true
		s.answer()
	})
}

// allAsk reports whether every other node has asked, and can be answered. mu is held.
func (s *Handover) allAsk() bool {
	for _, id := range s.options.Others() {
		if !s.asking[id] || s.up[id] == nil {
			return false
		}
	}
	return true
}

// answer has this node lead if it is ready, and answers those that have asked and can be reached. Older nodes ask nothing, and have it coordinate
// all the same. mu is held.
func (s *Handover) answer() {
	if s.ready = s.ready || s.allAsk(); !s.ready {
		return
	}
	owing := []ring.NodeID{s.options.Self}
	for id := range s.asking {
		if s.up[id] != nil {
			owing = append(owing, id)
			delete(s.asking, id)
		}
	}
	if s.leads && len(owing) == 1 {
		return
	}
	s.owe(s.options.Self, owing)
	if !s.leads {
		s.leads = true
		s.options.Leads(s.options.Self, true)
	}
	for _, id := range owing[1:] {
		s.options.Tell(id, []byte{leadNow})
	}
	go s.options.Writes(func() { s.settle(s.options.Self) }) // which may be at once, and needs mu
}
