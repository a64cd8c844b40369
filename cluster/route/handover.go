package route

import (
	"slices"
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
)

// Handover moves slots from one coordinator to the next at a single point for all nodes.
//
// A slot is coordinated by its first reachable node, but nodes notice changes of reachability at different times. For a
// while a slot could have two coordinators, and two clients could both win SET NX. To prevent that:
//
//  1. A node that connects to a peer queries whether the peer is active, and routes around it until it responds.
//  2. A node that has just started responds to all peers at once, when all have queried. It is active from then on.
//  3. A node that receives the response, loses a peer, or learns that one is slow or has recovered, notifies the others
//     once its earlier writes have drained.
//  4. Until all have drained, the new coordinator runs no read-modify-write command. See Coordinator.TakeOver.

const (
	// maxQueryWait is how long a starting node waits for its peers' queries: some peers may be down.
	maxQueryWait = 2 * time.Second
	// maxResponseWait is how long to wait for a response before the peer is considered active anyway.
	maxResponseWait = 2 * maxQueryWait
)

// HandoverOptions are the dependencies of a Handover.
type HandoverOptions struct {
	Self ring.NodeID
	// Others returns the nodes that are expected to query.
	Others func() []ring.NodeID
	// Supports reports whether a peer implements this protocol.
	Supports func(id ring.NodeID) bool
	// Send sends a message to such a peer.
	Send func(id ring.NodeID, message []byte)
	// SetActive is called when a node, possibly this one, starts or stops coordinating.
	SetActive func(id ring.NodeID, active bool)
	// Writes calls done when all writes now in flight have finished, whether this node runs them or forwarded them.
	// Txns does the same for transactions that hold locks.
	Writes, Txns func(done func())
	// TakeOver is called when this node takes slots over, and over when the previous coordinators' work has drained.
	TakeOver func() (over func())
}

// Message types.
const (
	msgQuery  byte = iota // asks whether the receiver is active
	msgActive             // the sender is active
	// followed by a node id: the sender has finished all it began before that node became active or was lost
	msgDrained
)

// Handover is one node's state in the protocol above. It is safe for concurrent use.
type Handover struct {
	options HandoverOptions

	mu      sync.Mutex // guards the fields below
	active  bool
	waits   bool                             // the maxQueryWait timer has started
	ready   bool                             // may become active without further queries
	up      map[ring.NodeID]*peer            // reachable peers
	queried map[ring.NodeID]bool             // peers whose queries await a response
	pending map[ring.NodeID]*pendingTakeover // by the node that became active or was lost
	early   map[ring.NodeID][]ring.NodeID    // by lost node: peers that drained before this node noticed the loss
}

// peer is a connection to another node.
type peer struct{ active bool }

// pendingTakeover is a takeover that waits for nodes to drain.
type pendingTakeover struct {
	by   map[ring.NodeID]bool // nodes that have not drained yet
	over func()
}

// NewHandover returns the Handover of a node that is not active yet.
func NewHandover(o HandoverOptions) *Handover {
	return &Handover{
		options: o, up: map[ring.NodeID]*peer{}, queried: map[ring.NodeID]bool{},
		pending: map[ring.NodeID]*pendingTakeover{},
		early:   map[ring.NodeID][]ring.NodeID{},
	}
}

// Up is called when a peer becomes reachable.
func (s *Handover) Up(id ring.NodeID) {
	s.mu.Lock()
	p := &peer{}
	s.up[id] = p
	delete(s.early, id)
	s.beginWaiting()
	s.activate() // its query may have arrived before the connection was up
	s.mu.Unlock()
	if !s.options.Supports(id) {
		s.markActive(id, p)
		return
	}
	s.options.Send(id, []byte{msgQuery})
	time.AfterFunc(maxResponseWait, func() { s.markActive(id, p) })
}

// markActive records that a peer is active, unless the connection p has been replaced since.
func (s *Handover) markActive(id ring.NodeID, p *peer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if p != nil && s.up[id] == p && !p.active {
		p.active = true
		s.options.SetActive(id, true)
	}
}

// onActive handles msgActive. It notes the writes in flight before routing to the peer, because writes sent to the peer
// from then on wait for the drain.
func (s *Handover) onActive(id ring.NodeID) {
	s.options.Writes(func() { s.sendDrained(id, id) })
	s.mu.Lock()
	p := s.up[id]
	s.mu.Unlock()
	s.markActive(id, p)
}

// sendDrained sends msgDrained about the node of.
func (s *Handover) sendDrained(peer, of ring.NodeID) {
	s.options.Send(peer, append([]byte{msgDrained}, of...))
}

// Down is called when a peer becomes unreachable. Its slots move to other nodes, possibly this one.
func (s *Handover) Down(id ring.NodeID) {
	s.mu.Lock()
	delete(s.up, id)
	s.options.SetActive(id, false)
	for of := range s.pending {
		s.markDrained(of, id)
	}
	drained := s.beginMove(id)
	s.mu.Unlock()
	s.options.Txns(drained)
}

// Move is called when a connected node, possibly this one, starts or stops being bypassed. reroute makes that change.
func (s *Handover) Move(id ring.NodeID, reroute func()) {
	s.mu.Lock()
	drained := s.beginMove(id)
	s.mu.Unlock()
	s.options.Writes(drained)
	reroute()
}

// beginMove starts a takeover that all nodes begin on their own. It returns what to call, without mu, when this node
// has drained. mu must be held.
func (s *Handover) beginMove(id ring.NodeID) (drained func()) {
	var peers []ring.NodeID
	for peer := range s.up {
		if s.options.Supports(peer) {
			peers = append(peers, peer)
		}
	}
	s.beginTakeover(id, append(peers, s.options.Self))
	for _, peer := range s.early[id] {
		s.markDrained(id, peer)
	}
	delete(s.early, id)
	return func() {
		for _, peer := range peers {
			s.sendDrained(peer, id)
		}
		s.selfDrained(id)
	}
}

// selfDrained records that this node has drained for the node of.
func (s *Handover) selfDrained(of ring.NodeID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.markDrained(of, s.options.Self)
}

// beginTakeover starts a takeover that lasts until the nodes in by have drained for the node of. mu must be held.
func (s *Handover) beginTakeover(of ring.NodeID, by []ring.NodeID) {
	if earlier := s.pending[of]; earlier != nil {
		earlier.over()
	}
	d := &pendingTakeover{by: map[ring.NodeID]bool{}, over: s.options.TakeOver()}
	for _, id := range by {
		d.by[id] = true
	}
	s.pending[of] = d
}

// markDrained records that by has drained for the node of, or never will. mu must be held.
func (s *Handover) markDrained(of, by ring.NodeID) {
	d := s.pending[of]
	if d == nil {
		return
	}
	delete(d.by, by)
	if len(d.by) == 0 {
		delete(s.pending, of)
		d.over()
	}
}

// Receive handles a message from a peer.
func (s *Handover) Receive(from ring.NodeID, message []byte) {
	switch {
	case len(message) == 0:
	case message[0] == msgQuery:
		s.onQuery(from)
	case message[0] == msgActive:
		s.onActive(from)
	case message[0] == msgDrained:
		s.onDrained(from, ring.NodeID(message[1:]))
	}
}

// onDrained handles msgDrained.
func (s *Handover) onDrained(from, of ring.NodeID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	awaited := s.pending[of] != nil && s.pending[of].by[from]
	if !awaited && s.up[of] != nil && !slices.Contains(s.early[of], from) {
		s.early[of] = append(s.early[of], from)
	}
	s.markDrained(of, from)
}

// onQuery handles msgQuery.
func (s *Handover) onQuery(from ring.NodeID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.beginWaiting()
	s.queried[from] = true
	s.activate()
}

// beginWaiting starts the maxQueryWait timer on first contact with a peer. mu must be held.
func (s *Handover) beginWaiting() {
	if s.waits {
		return
	}
	s.waits = true
	time.AfterFunc(maxQueryWait, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.ready = true
		s.activate()
	})
}

// allQueried reports whether every other node has queried and is reachable. mu must be held.
func (s *Handover) allQueried() bool {
	for _, id := range s.options.Others() {
		if !s.queried[id] || s.up[id] == nil {
			return false
		}
	}
	return true
}

// activate makes this node active if it is ready, and responds to the pending queries of reachable peers. Nodes of
// older versions never query, and send it commands regardless. mu must be held.
func (s *Handover) activate() {
	s.ready = s.ready || s.allQueried()
	if !s.ready {
		return
	}
	awaited := []ring.NodeID{s.options.Self}
	for id := range s.queried {
		if s.up[id] != nil {
			awaited = append(awaited, id)
			delete(s.queried, id)
		}
	}
	if s.active && len(awaited) == 1 {
		return
	}
	s.beginTakeover(s.options.Self, awaited)
	if !s.active {
		s.active = true
		s.options.SetActive(s.options.Self, true)
	}
	for _, id := range awaited[1:] {
		s.options.Send(id, []byte{msgActive})
	}
	go s.options.Writes(func() { s.selfDrained(s.options.Self) }) // the callback may run at once, and locks mu
}
