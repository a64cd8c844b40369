package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"time"

	"github.com/kindredkv/kindred/cluster/antientropy"
	"github.com/kindredkv/kindred/cluster/blocking"
	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/events"
	"github.com/kindredkv/kindred/cluster/feed"
	"github.com/kindredkv/kindred/cluster/hints"
	"github.com/kindredkv/kindred/cluster/keyspace"
	"github.com/kindredkv/kindred/cluster/membership"
	"github.com/kindredkv/kindred/cluster/metadata"
	"github.com/kindredkv/kindred/cluster/peers"
	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/cluster/rebalance"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/route"
	"github.com/kindredkv/kindred/cluster/transaction"
	"github.com/kindredkv/kindred/cluster/transfer"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/changelog"
	"github.com/kindredkv/kindred/engine/usage"
)

// Options are the parts and settings of a cluster node.
type Options struct {
	// Store is the local store. It outlives the node.
	Store *engine.Store
	// Runner runs the commands that this node coordinates.
	Runner Runner
	// Settings are read for every batch.
	Settings func() coordinator.Settings
	// RepairRate is how many bytes a second repair may take; 0 pauses it.
	RepairRate func() int64
	// Hints bound the replay of hints.
	Hints func() HintSettings
	// HandoffRate is how many bytes a second of data this node may take or give when the ring changes; 0 pauses that. nil:
	// no bound.
	HandoffRate func() int64
	// Backlog bounds, to begin with, the memory for the latest changes of large collections, in bytes.
	Backlog int64
	// ReapPause is the mean pause between two attempts to reap tombstones; 0: 5 s.
	ReapPause time.Duration
	// Transport has all but the handler, the events and the clock.
	Transport transport.Options
	// Membership has all but the events.
	Membership membership.Options
	// Founder lets this node begin the cluster when none of the nodes that join is a member yet: it was named a seed
	// itself. A node whose record says member at the start needs no leave.
	Founder bool
	// Standby has a node that joins wait until it is told to take part in the ring.
	Standby bool
	// Removed is told that the cluster removed this node before it started. It must not wait for the node's end. nil: nobody is.
	Removed func()
	// OtherCluster is told, perhaps more than once, that this node has been a cluster of its own and is to join another. It must not wait
	// for the node's end. nil: nobody is.
	OtherCluster func()
	// Duplicate is told that most others refuse this node, for another process with its id answers them. It is called again while that
	// lasts, and must not wait for the node's end. nil: nobody is.
	Duplicate func(error)
	// Eviction is what happens when a store in memory holds too much; nil: nothing.
	Eviction func() keyspace.Eviction
	// Usage is what is known of the uses of keys; nil: nothing.
	Usage *usage.Tracker
	// Deliveries take what is published; the zero value: nobody does.
	Deliveries Deliveries
	// Caches are told of keys that change; the zero value: nobody is.
	Caches Caches
	// Describe makes the effects of writes that Redis replicas are sent. nil: there can be none.
	Describe changelog.Describer
	// Monitor is told of the commands that are run: see monitor.MonitorOptions. nil: nobody is.
	Monitor func(lines []byte, here bool)
	// Errand runs commands of a user for another node, within the timeout: see Errand. nil: they are refused.
	Errand func(user string, commands []byte, timeout time.Duration) ([]byte, error)
	// Paused reports that clients are paused, and so keys are not to expire; nil: never.
	Paused func() bool
	// Events are the classes of what happens to keys that is published; nil: none.
	Events func() events.Class
	// Now is the wall clock.
	Now    func() time.Time
	Logger *slog.Logger
}

// Node is a member of the cluster, as the protocol layer sees it: it puts its parts together, and each does one thing. Its methods may be called
// from any goroutine.
type Node struct {
	store  *engine.Store
	now    func() time.Time
	logger *slog.Logger

	peers       *peers.Peers             // what is known of the others
	coordinator *coordinator.Coordinator // runs commands under their quorums
	router      *route.Router            // brings them to their coordinators
	steps       *transaction.Runner      // what works on several keys at once
	keyspace    *keyspace.Keyspace       // what is about many keys
	sweeper     *keyspace.Sweeper        // expired and evicted keys
	waiting     *blocking.Service        // clients that wait for keys
	channels    *pubsub.Service          // published messages
	feed        *feed.Keys               // keys that change, for clients that cache them
	tail        *feed.ChangeLog          // the change logs, for Redis replicas
	monitor     *feed.Monitor            // commands, for clients that watch them
	events      *events.Announcer        // what happens to keys
	databases   *metadata.Swapper
	lead        *route.Handover    // from when on nodes coordinate
	register    *metadata.Register // settings that all nodes share

	hints      *hints.Replayer       // delivers what is kept for others
	repair     *antientropy.Repairer // among replicas of one ring
	repairRate func() int64
	copies     *transfer.Copies // objects that are too large for a message
	planner    *rebalance.Planner
	rebalancer *rebalance.Rebalancer
	guard      *peers.Guard
	inspector  *keyspace.Inspector
	errand     func(user string, commands []byte, timeout time.Duration) ([]byte, error)
}

// Start makes this node a member: alone, or of the cluster that its membership options name.
func Start(o Options) (*Node, error) {
	n := &Node{store: o.Store, now: o.Now, logger: o.Logger, repairRate: o.RepairRate, errand: o.Errand}
	if err := n.meet(&o); err != nil {
		return nil, err
	}
	if err := n.build(&o); err != nil {
		return nil, err
	}
	if err := n.connect(&o); err != nil {
		return nil, err
	}
	n.peers.Members.Tell()
	n.peers.Go(n.sweeper.Expire)
	n.peers.Go(n.sweeper.Evict)
	n.peers.Go(n.guard.WatchClock)
	n.peers.Go(n.guard.WatchLineages)
	for _, run := range []func(context.Context){n.repair.Run, n.hints.Run, n.waiting.Run, n.register.Run} {
		n.peers.Go(func() { run(n.peers.Context()) })
	}
	n.rebalancer.Run()
	return n, nil
}

// meet makes what the node knows of the others: nothing but itself, to begin with.
func (n *Node) meet(o *Options) error {
	self := &o.Membership.Self
	lacks, err := rebalance.FindLacking(o.Store, self)
	if err != nil {
		return err
	}
	if self.State == ring.Joining && self.Change == 0 && !o.Standby {
		self.Change = peers.StampAt(o.Now())
	}
	oddities := &peers.Oddities{Self: self.ID, Logger: o.Logger}
	n.peers = peers.New(peers.Options{
		Self: self.ID, Store: o.Store, Settings: o.Settings, Backlog: o.Backlog, Lacks: lacks, Now: o.Now, Logger: o.Logger,
		News: func(records []membership.Record) {
			oddities.Look(records)
			if n.waiting != nil {
				n.waiting.Kick()
			}
		},
	}, *self)
	return nil
}

// build makes the parts, each from those that it needs.
func (n *Node) build(o *Options) (err error) {
	if n.register, err = n.newRegister(); err != nil {
		return err
	}
	n.events = &events.Announcer{
		Classes: o.Events, Publish: n.publishEvent, Shown: func(db uint8) uint8 { return n.Databases().Shown(db) },
	}
	if o.Events == nil {
		n.events.Classes = func() events.Class { return 0 }
	}
	n.copies = transfer.NewCopies(n.peers.Context(), transfer.Options{
		Store: o.Store, Peers: n.peers, Kind: peers.KindCopies, Takes: n.peers.Holds, Go: n.peers.Go, Logger: o.Logger,
	})
	n.coordinator = coordinator.New(coordinator.Options{
		Self: n.peers.Self, Store: o.Store, Peers: n.peers, Ring: n.peers.Ring, Runner: o.Runner, Settings: o.Settings, Logger: o.Logger,
		Lacks:    n.peers.Lacks,
		Events:   events.NewOrder(n.events.Happened),
		Leads:    n.leads,
		Agree:    n.peers.Agree,
		CopyFrom: n.copies.FetchBeside,
		CopyTo:   n.copies.PushBeside,
		Missed:   func(peer ring.NodeID, slots *engine.SlotSet) { n.repair.Touch(slots, peer) },
	})
	n.router = route.New(route.Options{Peers: n.peers, Store: o.Store, Coordinator: n.coordinator})
	n.steps = n.newSteps()
	n.keyspace = keyspace.New(keyspace.Options{Peers: n.peers, Store: o.Store, Coordinator: n.coordinator, Router: n.router, Now: o.Now,
		Flushing: func() { n.feed.Forget() }, // at once, rather than key by key
	})
	n.sweeper = keyspace.NewSweeper(keyspace.SweeperOptions{
		Peers: n.peers, Store: o.Store, Keyspace: n.keyspace, Events: n.events, Eviction: o.Eviction, Usage: o.Usage, Now: o.Now, Logger: o.Logger,
		Paused: o.Paused,
	})
	if n.repair, err = n.newRepairer(o, o.RepairRate, n.coordinator.CatchUp); err != nil {
		return err
	}
	if o.HandoffRate == nil {
		o.HandoffRate = func() int64 { return math.MaxInt64 }
	}
	// It compares at a rate of its own when the ring changes, and does nothing by itself.
	comparing, err := n.newRepairer(o, o.HandoffRate, nil)
	if err != nil {
		return err
	}
	n.hints = n.newReplayer(o.Hints)
	n.waiting = n.newWaiting()
	n.channels = n.newChannels(o.Deliveries)
	n.feed = n.newFeed(o.Caches)
	n.tail = n.newTail(o.Describe)
	n.monitor = n.newMonitor(o.Monitor)
	n.databases = metadata.NewSwapper(n.peers, metadata.SwapHooks{Changed: n.feed.ForgetHere, Moved: n.waiting.Moved})
	n.lead = n.newLead()
	n.planner = rebalance.NewPlanner(n.peers, o.Store, o.Logger)
	n.rebalancer = rebalance.New(rebalance.Options{
		Peers: n.peers, Store: o.Store, Coordinator: n.coordinator, Handoff: comparing, Copies: n.copies, Founder: o.Founder, Removed: o.Removed,
		Logger: o.Logger,
	})
	n.guard = peers.NewGuard(peers.GuardOptions{
		Peers: n.peers, Store: o.Store, MaxDrift: o.Transport.MaxClockDrift, Duplicate: o.Duplicate, Logger: o.Logger,
	})
	n.inspector = keyspace.NewInspector(n.peers, o.Store)
	return nil
}

// connect opens the peer port, and has the node look for the others.
func (n *Node) connect(o *Options) (err error) {
	o.Transport.Handler, o.Transport.Now = n, o.Now
	o.Transport.Refuses = func(id string) bool { return n.peers.IsRemoved(ring.NodeID(id)) }
	o.Transport.Events = transport.Events{Up: n.peerUp, Down: n.peerDown, Second: n.guard.TellDuplicate, Duplicate: n.guard.Taken}
	greet := n.greeting(&o.Transport)
	if n.peers.Transport, err = transport.New(o.Transport); err != nil {
		return fmt.Errorf("peer port: %w", err)
	}
	o.Membership.Events = membership.Events{
		Changed:   n.peers.Changed,
		Databases: n.databases.Take,
		Up:        func(id ring.NodeID) { n.peers.Kick(string(id)) },
		Down:      func(ring.NodeID) {},

		OtherCluster: o.OtherCluster,
	}
	members, err := membership.Start(o.Membership)
	n.peers.Start(members)
	greet()
	if err != nil {
		n.peers.Close()
		return fmt.Errorf("membership: %w", err)
	}
	return nil
}

// greeting has the handshakes of peers tell of the cluster's id, and refuse those of another cluster: such a peer may have this cluster's
// address and even id of a node that it has replaced. They wait until greet is called, when there is a membership or will be none.
func (n *Node) greeting(o *transport.Options) (greet func()) {
	begun := make(chan struct{})
	o.ClusterID = func() uint64 {
		<-begun
		if !n.peers.Started() {
			return 0
		}
		return uint64(n.peers.Members.ClusterID())
	}
	o.Fits = func(id uint64) bool {
		<-begun
		return n.peers.Started() && n.peers.Members.Fits(membership.ClusterID(id))
	}
	return func() { close(begun) }
}

// Close leaves the peers' connections and stops. Commands must have ended.
func (n *Node) Close() error {
	n.peers.Stop()
	err := n.peers.Members.Close()
	n.peers.Close()
	n.peers.Wait()
	n.coordinator.Close()
	if err != nil {
		err = fmt.Errorf("membership: %w", err)
	}
	return errors.Join(err, n.copies.Close())
}

func (n *Node) peerUp(id string) {
	peer := ring.NodeID(id)
	n.guard.AskLineage(peer) // before anything else is asked
	n.lead.Up(peer)
	n.coordinator.PeerFound(id)
	n.coordinator.TellOvertaken(peer)
	n.coordinator.PeersChanged()
	n.guard.Accepted(id)
	n.databases.Tell(peer)
	if n.peers.SpeaksV20(id) {
		n.register.Up(id)
		n.channels.Up(peer)
		n.feed.Up(peer)
		n.monitor.Up(peer)
	}
	n.peers.Moved()
	n.repair.Returned(peer)
	n.hints.Returned(peer)
	n.waiting.Kick()
	n.peers.Tell()
	n.logger.Info("peer connected", "peer", id)
}

func (n *Node) peerDown(id string) {
	peer := ring.NodeID(id)
	n.lead.Down(peer)
	n.coordinator.PeerLost(id)
	n.coordinator.PeersChanged()
	n.channels.Down(peer)
	n.feed.Down(peer)
	n.monitor.Down(peer)
	n.peers.Moved()
	n.waiting.Kick()
	n.peers.Tell()
	n.logger.Warn("peer lost", "peer", id)
}
