// Package feed keeps track of nodes that are asked the same question again and again, while this node wants to know.
//
// The package holds no lock, does no I/O and knows no time.
package feed

import "github.com/kindredkv/kindred/cluster/ring"

// Peer is another node that can be reached.
type Peer[S any] struct {
	ID ring.NodeID
	// State is what the owner knows of the node. It begins anew when Ask does.
	State S

	asked bool // it has answered since Ask began, or did not
}

// Asked reports whether the peer has answered in this turn, or did not.
func (p *Peer[S]) Asked() bool { return p.asked }

// Peers are the nodes that can be reached. The zero Peers are none, and nobody is asked.
type Peers[S any] struct {
	asks    bool
	turn    uint64 // counts the changes of asks: what was asked before is void
	all     map[ring.NodeID]*Peer[S]
	settled []func() // wait for all to have been asked once
}

// Ask says whether the nodes are to be asked. It begins a new turn when that changes, and reports whether it has. begin is called for each node to be asked.
func (s *Peers[S]) Ask(on bool, begin func(p *Peer[S], turn uint64)) bool {
	if s.asks == on {
		return false
	}
	s.asks = on
	s.turn++
	for _, p := range s.all {
		var anew S
		if p.State, p.asked = anew, false; on {
			begin(p, s.turn)
		}
	}
	s.settle()
	return true
}

// Up adds a node. begin is called when it is to be asked.
func (s *Peers[S]) Up(id ring.NodeID, state S, begin func(p *Peer[S], turn uint64)) {
	if s.all == nil {
		s.all = map[ring.NodeID]*Peer[S]{}
	}
	p := &Peer[S]{ID: id, State: state}
	if s.all[id] = p; s.asks {
		begin(p, s.turn)
	}
}

// Down removes a node.
func (s *Peers[S]) Down(id ring.NodeID) {
	delete(s.all, id)
	s.settle()
}

// Current reports whether a node is still to be asked, by the turn in which its asking began.
func (s *Peers[S]) Current(p *Peer[S], turn uint64) bool {
	return s.asks && s.turn == turn && s.all[p.ID] == p
}

// Answered notes that a node has answered, or did not.
func (s *Peers[S]) Answered(p *Peer[S]) {
	p.asked = true
	s.settle()
}

// Settled reports whether all nodes have been asked since Ask began. Otherwise done, if not nil, is called once, later and from another goroutine.
func (s *Peers[S]) Settled(done func()) bool {
	if s.allAsked() {
		return true
	}
	if done != nil {
		s.settled = append(s.settled, done)
	}
	return false
}

func (s *Peers[S]) allAsked() bool {
	for _, p := range s.all {
		if s.asks && !p.asked {
			return false
		}
	}
	return true
}

// settle calls those that wait for Settled, when it is time.
func (s *Peers[S]) settle() {
	if len(s.settled) == 0 || !s.allAsked() {
		return
	}
	waiting := s.settled
	s.settled = nil
	go func() {
		for _, done := range waiting {
			done()
		}
	}()
}
