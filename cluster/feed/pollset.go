package feed

import "github.com/kindredkv/kindred/cluster/ring"

// polledPeer is a reachable node in a pollSet.
type polledPeer[S any] struct {
	ID ring.NodeID
	// State is the owner's state for the node. It is reset when polling starts or stops.
	State S

	polled bool // a poll has ended, successfully or not, in this generation
}

// Polled reports whether a poll of the peer has ended, successfully or not, in this generation.
func (p *polledPeer[S]) Polled() bool { return p.polled }

// pollSet tracks the reachable nodes that a feed long-polls while it is active. It has no locks, I/O or clocks. The
// zero pollSet is empty and inactive.
type pollSet[S any] struct {
	active     bool
	generation uint64 // incremented when active changes, which invalidates earlier polls
	all        map[ring.NodeID]*polledPeer[S]
	onReady    []func() // called once every node has been polled
}

// SetActive starts or stops polling, and reports whether that is a change. A change starts a new generation. begin is
// called for each node to poll.
func (s *pollSet[S]) SetActive(on bool, begin func(p *polledPeer[S], generation uint64)) bool {
	if s.active == on {
		return false
	}
	s.active = on
	s.generation++
	for _, p := range s.all {
		var zero S
		p.State, p.polled = zero, false
		if on {
			begin(p, s.generation)
		}
	}
	s.notifyReady()
	return true
}

// Up adds a node, and calls begin for it if the set is active.
func (s *pollSet[S]) Up(id ring.NodeID, state S, begin func(p *polledPeer[S], generation uint64)) {
	if s.all == nil {
		s.all = map[ring.NodeID]*polledPeer[S]{}
	}
	p := &polledPeer[S]{ID: id, State: state}
	s.all[id] = p
	if s.active {
		begin(p, s.generation)
	}
}

// Down removes a node.
func (s *pollSet[S]) Down(id ring.NodeID) {
	delete(s.all, id)
	s.notifyReady()
}

// Current reports whether a polling loop that began in the given generation should continue.
func (s *pollSet[S]) Current(p *polledPeer[S], generation uint64) bool {
	return s.active && s.generation == generation && s.all[p.ID] == p
}

// MarkPolled records that a poll of the node has ended, successfully or not.
func (s *pollSet[S]) MarkPolled(p *polledPeer[S]) {
	p.polled = true
	s.notifyReady()
}

// Ready reports whether every node has been polled in this generation. If not, done, unless nil, is called once when
// they have, on another goroutine.
func (s *pollSet[S]) Ready(done func()) bool {
	if s.allPolled() {
		return true
	}
	if done != nil {
		s.onReady = append(s.onReady, done)
	}
	return false
}

func (s *pollSet[S]) allPolled() bool {
	for _, p := range s.all {
		if s.active && !p.polled {
			return false
		}
	}
	return true
}

// notifyReady runs the callbacks of Ready if every node has been polled.
func (s *pollSet[S]) notifyReady() {
	if len(s.onReady) == 0 || !s.allPolled() {
		return
	}
	waiting := s.onReady
	s.onReady = nil
	go func() {
		for _, done := range waiting {
			done()
		}
	}()
}
