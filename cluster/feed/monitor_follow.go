package feed

import (
	"bytes"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
)

const (
	// monitorSilence is how long an answer may take beyond patience.
	monitorSilence = time.Second
	// monitorRetry is the time until a node that did not answer is asked anew.
	monitorRetry = 100 * time.Millisecond
)

// monitorPeer is another node that can be reached. There is nothing to know of it.
type monitorPeer = Peer[struct{}]

// begin has a node asked. mu is held.
func (s *Monitor) begin(p *monitorPeer, turn uint64) { go s.ask(p, turn) }

// Follow says whether clients of this node want to know what is run: here, and at all nodes.
func (s *Monitor) Follow(here, everywhere bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.shows = here || everywhere
	s.decide()
	s.peers.Ask(everywhere, s.begin)
}

// Settled reports whether all nodes that can be reached tell of what they run. Otherwise done, if not nil, is called once, later, when they do.
func (s *Monitor) Settled(done func()) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.peers.Settled(done)
}

// Up says that a node can be reached that understands this package's requests.
func (s *Monitor) Up(id ring.NodeID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.peers.Up(id, struct{}{}, s.begin)
}

// Down says that a node cannot be reached any more.
func (s *Monitor) Down(id ring.NodeID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.peers.Down(id)
}

// ask asks a node for its commands. One question is under way at a time, so lines stay in order.
func (s *Monitor) ask(p *monitorPeer, turn uint64) {
	s.mu.Lock()
	current, question := s.peers.Current(p, turn), goesOn
	if !p.Asked() {
		question = begins
	}
	s.mu.Unlock()
	if current {
		s.o.Call(p.ID, KindCommands, []byte{question}, monitorPoll+monitorSilence, func(r transport.Reply) { s.learn(p, turn, r) })
	}
}

// learn takes an answer, and has the next question asked.
func (s *Monitor) learn(p *monitorPeer, turn uint64, r transport.Reply) {
	s.mu.Lock()
	current := s.peers.Current(p, turn)
	if current {
		s.peers.Answered(p)
	}
	s.mu.Unlock()
	switch {
	case !current:
		return
	case r.Err != nil || r.Status != monitorOK:
		time.AfterFunc(monitorRetry, func() { s.ask(p, turn) })
		return
	case len(r.Payload) > 0:
		s.o.Show(bytes.Clone(r.Payload), false) // clients may keep it for long
	}
	s.ask(p, turn)
}
