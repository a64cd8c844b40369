package route

import (
	"maps"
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
//     One that had lost all peers does the same when it lacks at most one. With fewer connections it would write to
//     fallbacks, while others read from the primaries.
//  3. A node that receives the response, loses a peer, or learns that one is slow or has recovered, notifies the others
//     once its earlier writes have drained.
//  4. Until all have drained, the new coordinator runs no read-modify-write command. See Coordinator.TakeOver.
//
// Every move has the same order: block the new coordinator, reroute, and then note the writes in flight. A write is
// counted before it is routed, so none can take the old route unnoticed. One that takes the new route at that very
// moment may be counted too; the takeover then lasts until its time limit.

const (
	// maxQueryWait is how long a starting node waits for its peers' queries: some peers may be down.
	maxQueryWait = 2 * time.Second
	// maxResponseWait is how long to wait for a response before the peer is considered active anyway.
	maxResponseWait = 2 * maxQueryWait
	// maxEarly is how much later than a peer this node may notice a move. An older notification is of another move.
	maxEarly = time.Second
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
	// That may never happen, so a takeover needs a time limit.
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
	waiting *time.Timer           // for maxQueryWait; nil before the first contact
	returns bool                  // it has lost all peers since it started
	ready   bool                  // may become active without further queries
	up      map[ring.NodeID]*peer // reachable peers
	queried map[ring.NodeID]bool  // peers whose queries await a response
	pending []*pendingTakeover
	moves   map[ring.NodeID]int // how often each node's slots have moved
	early   map[drain]time.Time // when peers drained, if that was before this node noticed the move
}

// peer is a connection to another node.
type peer struct{ active bool }

// pendingTakeover is a takeover that waits for nodes to drain.
type pendingTakeover struct {
	of    ring.NodeID   // the node whose slots move
	by    []ring.NodeID // nodes that have not drained yet
	begun time.Time
	over  func()
}

// drain says that a node has finished what it began before the slots of another moved.
type drain struct{ of, by ring.NodeID }

// anyNode matches the takeovers of all nodes' slots.
const anyNode ring.NodeID = ""

// NewHandover returns the Handover of a node that is not active yet.
func NewHandover(o HandoverOptions) *Handover {
	return &Handover{
		options: o, up: map[ring.NodeID]*peer{}, queried: map[ring.NodeID]bool{},
		moves: map[ring.NodeID]int{}, early: map[drain]time.Time{},
	}
}

// Up is called when a peer becomes reachable.
func (s *Handover) Up(id ring.NodeID) {
	s.mu.Lock()
	p := &peer{}
	s.up[id] = p
	maps.DeleteFunc(s.early, func(d drain, _ time.Time) bool { return d.of == id || d.by == id })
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

// onActive handles msgActive.
func (s *Handover) onActive(id ring.NodeID) {
	s.mu.Lock()
	p := s.up[id]
	s.mu.Unlock()
	s.markActive(id, p)
	s.afterDrain(s.options.Writes, func() {
		if s.up[id] == p { // otherwise it would count for a later connection
			s.sendDrained(id, id)
		}
	})
}

// sendDrained sends msgDrained about the node of.
func (s *Handover) sendDrained(peer, of ring.NodeID) {
	s.options.Send(peer, append([]byte{msgDrained}, of...))
}

// Down is called just before a peer becomes unreachable. Its slots move to other nodes, possibly this one.
func (s *Handover) Down(id ring.NodeID) {
	s.mu.Lock()
	delete(s.up, id)
	if len(s.up) == 0 && s.ready && s.waiting != nil {
		s.waiting.Stop()
		s.waiting, s.returns = nil, true
	}
	drained := s.beginMove(id)
	s.options.SetActive(id, false)
	s.markDrained(anyNode, id) // a lost node sends no notification
	s.mu.Unlock()
	s.afterDrain(s.options.Txns, drained)
}

// Move is called when a connected node, possibly this one, starts or stops being bypassed. reroute makes that change.
func (s *Handover) Move(id ring.NodeID, reroute func()) {
	s.mu.Lock()
	drained := s.beginMove(id)
	s.mu.Unlock()
	reroute()
	s.afterDrain(s.options.Writes, drained)
}

// beginMove starts a takeover that all nodes begin on their own. It returns what to call, with mu held, when this node
// has drained. mu must be held.
func (s *Handover) beginMove(id ring.NodeID) (drained func()) {
	var peers []ring.NodeID
	for peer := range s.up {
		if s.options.Supports(peer) {
			peers = append(peers, peer)
		}
	}
	s.beginTakeover(id, append(peers, s.options.Self))
	for _, peer := range peers {
		if time.Since(s.early[drain{id, peer}]) < maxEarly {
			s.markDrained(id, peer)
		}
		delete(s.early, drain{id, peer})
	}
	s.moves[id]++
	move := s.moves[id]
	return func() {
		if s.moves[id] != move {
			return // the notification would count for the later move
		}
		for _, peer := range peers {
			s.sendDrained(peer, id)
		}
		s.markDrained(id, s.options.Self)
	}
}

// afterDrain calls f, with mu held, when the work now in flight has finished. The caller may hold mu.
func (s *Handover) afterDrain(work func(done func()), f func()) {
	work(func() {
		go func() {
			s.mu.Lock()
			defer s.mu.Unlock()
			f()
		}()
	})
}

// beginTakeover starts a takeover that lasts until the nodes in by have drained for the node of. mu must be held.
func (s *Handover) beginTakeover(of ring.NodeID, by []ring.NodeID) {
	d := &pendingTakeover{of: of, by: slices.Clone(by), begun: time.Now(), over: s.options.TakeOver()}
	s.pending = append(s.pending, d)
}

// markDrained records that by has drained for the node of, or for anyNode, and reports whether a takeover awaited
// that. mu must be held.
func (s *Handover) markDrained(of, by ring.NodeID) (awaited bool) {
	s.pending = slices.DeleteFunc(s.pending, func(d *pendingTakeover) bool {
		expired := time.Since(d.begun) > maxResponseWait
		if i := slices.Index(d.by, by); i >= 0 && !expired && (of == d.of || of == anyNode) {
			d.by, awaited = slices.Delete(d.by, i, i+1), true
		}
		if len(d.by) == 0 {
			d.over()
		}
		return len(d.by) == 0 || expired
	})
	return awaited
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
	if awaited := s.markDrained(of, from); !awaited && (s.up[of] != nil || of == s.options.Self) {
		s.early[drain{of, from}] = time.Now()
	}
}

// onQuery handles msgQuery.
func (s *Handover) onQuery(from ring.NodeID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.beginWaiting()
	s.queried[from] = true
	s.activate()
}

// beginWaiting makes this node wait for its peers, on its first contact with one. mu must be held.
func (s *Handover) beginWaiting() {
	if s.waiting != nil {
		return
	}
	if s.active && !s.hasPeers() {
		s.active, s.ready = false, false
		s.options.SetActive(s.options.Self, false)
	}
	s.waiting = time.AfterFunc(maxQueryWait, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.ready = true
		s.activate()
	})
}

// hasPeers reports whether the wait for peers is over. A returning node cannot count on queries, because the peers may
// have kept their connections to it. mu must be held.
func (s *Handover) hasPeers() bool {
	missing := 0
	for _, id := range s.options.Others() {
		if s.up[id] == nil || (!s.returns && !s.queried[id]) {
			missing++
		}
	}
	return missing == 0 || (s.returns && missing == 1)
}

// activate makes this node active if it is ready, and responds to the pending queries of reachable peers. Nodes of
// older versions never query, and send it commands regardless. mu must be held.
func (s *Handover) activate() {
	s.ready = s.ready || s.hasPeers()
	if !s.ready {
		return
	}
	var awaited []ring.NodeID
	for id := range s.queried {
		if s.up[id] != nil {
			awaited = append(awaited, id)
			delete(s.queried, id)
		}
	}
	if !s.active {
		s.active = true
		s.beginTakeover(s.options.Self, append(awaited, s.options.Self))
		s.options.SetActive(s.options.Self, true)
		s.afterDrain(s.options.Writes, func() { s.markDrained(s.options.Self, s.options.Self) })
	} else if len(awaited) > 0 {
		s.beginTakeover(s.options.Self, awaited) // only they have routed around this node
	}
	for _, id := range awaited {
		s.options.Send(id, []byte{msgActive})
	}
}
