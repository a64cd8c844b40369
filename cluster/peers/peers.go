// Package peers is what a node knows of the other nodes, and how it asks them: the ring that their records make, which of them can be
// reached, and which of a preference list comes first.
package peers

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/membership"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
)

// Options are the parts of a node's Peers.
type Options struct {
	Self ring.NodeID
	// Store is told whether there are other nodes.
	Store *engine.Store
	// Settings are read for every request.
	Settings func() coordinator.Settings
	// Backlog bounds, to begin with, the store's memory for the latest changes of large collections, in bytes.
	Backlog int64
	// Lacks says that the store has yet to get what it should hold.
	Lacks bool
	// News is told of the records of all nodes when one has changed.
	News   func([]membership.Record)
	Now    func() time.Time
	Logger *slog.Logger
}

// Peers are the other nodes, as this one sees them. Its methods may be called from any goroutine.
type Peers struct {
	options Options
	// Self is this node.
	Self ring.NodeID
	// Settings are read for every request.
	Settings func() coordinator.Settings
	// Transport is there when the node has started. Its methods tell of peers, and call them.
	*transport.Transport
	// Members has the records of all nodes. It is there when the node has started.
	Members *membership.Membership
	// Begun is when the node was started, by Now.
	Begun time.Time

	backlog atomic.Int64
	started atomic.Bool // there is a membership
	lacks   atomic.Bool // the store has yet to get what it should hold
	alone   atomic.Bool // no other node is known
	// allV20 is AllSpeakV20, as of when a peer last came or went.
	allV20 atomic.Bool

	// table is the ring of the member records, replaced as a whole.
	table atomic.Pointer[ring.Table]
	// removed are the nodes that are no part of the cluster any more, replaced as a whole.
	removed atomic.Pointer[map[ring.NodeID]bool]
	// lacking are the nodes whose records say that they lack data; nil when none do.
	lacking atomic.Pointer[map[ring.NodeID]bool]
	// leading are the nodes that coordinate what they are the first for, replaced as a whole: see package lead.
	leading atomic.Pointer[map[ring.NodeID]bool]
	// generation changes whenever the table does or a peer comes or goes.
	generation atomic.Uint64

	mu       sync.Mutex // guards the five below
	records  []membership.Record
	placed   []ring.Node   // what the table was built of
	since    time.Time     // when the table came into force here
	changing time.Time     // when the two placements of the table did
	told     chan struct{} // closed and replaced when there is news

	agreements agreements

	ctx     context.Context // ends with Close
	cancel  context.CancelFunc
	running sync.WaitGroup // what Go has begun
}

// New returns the Peers of a node that knows itself alone.
func New(o Options, self membership.Record) *Peers {
	p := &Peers{options: o, Self: o.Self, Settings: o.Settings, Begun: o.Now(), told: make(chan struct{})}
	p.lacks.Store(o.Lacks)
	p.backlog.Store(o.Backlog)
	p.leading.Store(&map[ring.NodeID]bool{})
	p.ctx, p.cancel = context.WithCancel(context.Background())
	p.Changed([]membership.Record{self})
	return p
}

// Context ends when the node stops.
func (p *Peers) Context() context.Context { return p.ctx }

// Go runs something beside, which is to end when Context does. Close waits for it.
func (p *Peers) Go(f func()) { p.running.Go(f) }

// Stop ends Context. Wait returns when all has ended that Go began.
func (p *Peers) Stop() { p.cancel() }

// Wait is for after Stop.
func (p *Peers) Wait() { p.running.Wait() }

// Start has the Peers know the membership, or that there will be none.
func (p *Peers) Start(m *membership.Membership) {
	p.Members = m
	p.started.Store(m != nil)
}
