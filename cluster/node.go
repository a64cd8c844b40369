package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/antientropy"
	"github.com/kindredkv/kindred/cluster/barrier"
	"github.com/kindredkv/kindred/cluster/blocking"
	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/dnscache"
	"github.com/kindredkv/kindred/cluster/feed"
	"github.com/kindredkv/kindred/cluster/hints"
	"github.com/kindredkv/kindred/cluster/journal"
	"github.com/kindredkv/kindred/cluster/keyspace"
	"github.com/kindredkv/kindred/cluster/membership"
	"github.com/kindredkv/kindred/cluster/metadata"
	"github.com/kindredkv/kindred/cluster/outlier"
	"github.com/kindredkv/kindred/cluster/peers"
	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/cluster/rebalance"
	"github.com/kindredkv/kindred/cluster/region"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/route"
	"github.com/kindredkv/kindred/cluster/serial"
	"github.com/kindredkv/kindred/cluster/transaction"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/changelog"
	"github.com/kindredkv/kindred/engine/object"
)

// Options are the dependencies and settings of a cluster node.
type Options struct {
	// Store is the local store. It outlives the node.
	Store *engine.Store
	// VoteStore, if set, is what consensus uses in place of Store. Tests delay its syncs.
	VoteStore serial.Store
	// Runner runs the commands that this node coordinates.
	Runner Runner
	// Settings are read for every batch.
	Settings func() coordinator.Settings
	// RepairRate limits anti-entropy, in bytes per second; 0 pauses it.
	RepairRate func() int64
	// Hints returns the limits of hinted handoff.
	Hints func() HintSettings
	// HandoffRate limits the data that this node sends or receives in a ring change, in bytes per second; 0 pauses the
	// transfer. If nil, there is no limit.
	HandoffRate func() int64
	// Backlog is the initial memory limit for recent deltas of large objects, in bytes.
	Backlog int64
	// ReapPause is the mean interval between attempts to reap tombstones; 0 means 5 s.
	ReapPause time.Duration
	// Transport configures the peer transport. Start sets its handler, events and clock.
	Transport transport.Options
	// Membership configures gossip. Start sets its events.
	Membership membership.Options
	// Resolver, if set, resolves the names of nodes, through a cache in the store.
	Resolver dnscache.Resolver
	// Founder allows this node to found the cluster if none of the joining nodes is a member yet. It is set for a node
	// that is among its own seeds. A node whose record already says member does not need it.
	Founder bool
	// Standby makes a joining node wait until an operator adds it to the ring.
	Standby bool
	// Removed, if set, is called if the cluster removed this node before it started, or automatically. It must not wait
	// for the node to stop.
	Removed func()
	// AutoRemoval, if set, returns the policy for in-memory nodes that stay down.
	AutoRemoval func() rebalance.AutoRemoval
	// OtherCluster, if set, is called, possibly repeatedly, if this node formed a cluster of its own and is now to join
	// another. It must not wait for the node to stop.
	OtherCluster func()
	// Duplicate, if set, is called repeatedly while most peers refuse this node because another process has its id. It
	// must not wait for the node to stop.
	Duplicate func(error)
	// Eviction, if set, returns the eviction policy of an in-memory store.
	Eviction func() keyspace.Eviction
	// Usage, if set, tracks how keys are used.
	Usage *keyspace.UsageTracker
	// Deliveries receive published messages. The zero value discards them.
	Deliveries Deliveries
	// Caches are notified of changed keys. The zero value ignores them.
	Caches Caches
	// Describe renders writes as commands for Redis replicas. If nil, no Redis replica can attach.
	Describe changelog.Describer
	// Monitor, if set, receives the executed commands: see feed.MonitorOptions.
	Monitor func(lines []byte, here bool)
	// ServeForwarded runs a user's commands for another node within the timeout: see Node.Forward. If nil, such
	// requests are refused.
	ServeForwarded func(user string, commands []byte, timeout time.Duration) ([]byte, error)
	// Paused, if set, reports whether clients are paused, in which case keys must not expire.
	Paused func() bool
	// Events, if set, returns the classes of keyspace events to publish.
	Events func() pubsub.EventClass
	// Regions lets the cluster be linked to others.
	Regions region.Host
	// Now is the machine's wall clock. The node and its store go by [transport.Transport.Now].
	Now    func() time.Time
	Logger *slog.Logger
}

// Node is a cluster member as the protocol layer sees it. It is safe for concurrent use.
type Node struct {
	store  *engine.Store
	now    func() time.Time
	logger *slog.Logger

	peers       *peers.Peers             // this node's view of the others
	names       *dnscache.Cache          // their addresses
	coordinator *coordinator.Coordinator // runs commands under their quorums
	router      *route.Router            // sends commands to their coordinators
	txns        *transaction.Runner      // multi-key transactions
	consensus   *serial.Consensus        // serial keys and ordered writes
	keyspace    *keyspace.Keyspace       // SCAN, DBSIZE, FLUSHALL and similar commands
	sweeper     *keyspace.Sweeper        // expiry and eviction
	waiting     *blocking.Service        // clients that wait for keys
	channels    *pubsub.Service          // published messages
	feed        *feed.KeyFeed            // invalidation of client-side caches
	tail        *feed.ChangeLog          // the change logs, for Redis replicas
	monitor     *feed.Monitor            // executed commands, for MONITOR
	events      *pubsub.Announcer        // keyspace events
	databases   *metadata.Swapper
	handover    *route.Handover    // decides when a node starts to coordinate
	outliers    *outlier.Detector  // decides which nodes are slow
	register    *metadata.Register // settings that all nodes share
	stopping    atomic.Bool        // see AnnounceStop

	journal        journal.Journal // the latest writes, for other regions and continuous backups
	replicaJournal journal.Journal // the latest changes from other nodes, for continuous backups
	regions        *region.Service

	hints        *hints.Replayer       // hinted handoff
	repair       *antientropy.Repairer // anti-entropy
	repairRate   func() int64
	copies       *antientropy.Transfers // objects that are too large for a message
	planner      *rebalance.Planner
	rebalancer   *rebalance.Rebalancer
	guard        *peers.Guard
	barrier      *barrier.Barrier
	inspector    *keyspace.Inspector
	runForwarded func(user string, commands []byte, timeout time.Duration) ([]byte, error)
}

// Start starts a node: standalone, or as a member of the cluster that its membership options name.
func Start(o Options) (*Node, error) {
	o.Transport.Now, o.Now = o.Now, o.Store.Now
	n := &Node{store: o.Store, now: o.Now, logger: o.Logger, repairRate: o.RepairRate, runForwarded: o.ServeForwarded}
	if err := n.initPeers(&o); err != nil {
		return nil, err
	}
	n.cacheNames(&o)
	if err := n.build(&o); err != nil {
		return nil, err
	}
	if err := n.connect(&o); err != nil {
		n.names.Close()
		return nil, err
	}
	n.peers.Members.Notify()
	n.peers.Go(n.sweeper.Expire)
	n.peers.Go(n.sweeper.Evict)
	n.peers.Go(n.sweeper.KeepReserve)
	n.peers.Go(n.guard.WatchClock)
	n.peers.Go(n.guard.WatchLineages)
	for _, run := range []func(context.Context){
		n.repair.Run, n.hints.Run, n.waiting.Run, n.register.Run, n.consensus.Run, n.outliers.Run,
	} {
		n.peers.Go(func() { run(n.peers.Context()) })
	}
	n.peers.Go(n.regions.Run)
	n.rebalancer.Run()
	return n, nil
}

// initPeers creates the peer table, which at first contains only this node.
func (n *Node) initPeers(o *Options) error {
	self := &o.Membership.Self
	lacks, err := rebalance.DetectIncomplete(o.Store, o.Membership.Storage, self)
	if err != nil {
		return err
	}
	if self.State == ring.Joining && self.Change == 0 && !o.Standby {
		self.Change = peers.ChangeIDAt(o.Now())
	}
	oddities := &peers.ConfigWarner{Self: self.ID, HasSeeds: len(o.Membership.Join) > 0, Logger: o.Logger}
	n.peers = peers.New(peers.Options{
		Self: self.ID, Store: o.Store, Settings: o.Settings, Backlog: o.Backlog, NeedsBootstrap: lacks,
		Now: o.Now, Logger: o.Logger,
		OnUpdate: func(records []membership.Record, mismatch error) {
			oddities.Check(records, mismatch)
			if n.waiting != nil {
				n.consensus.Update(n.peers.Ring(), records)
				n.waiting.Kick()
			}
		},
	}, *self)
	return nil
}

// build creates the components in dependency order.
func (n *Node) build(o *Options) (err error) {
	if n.register, err = n.newRegister(); err != nil {
		return err
	}
	n.events = &pubsub.Announcer{
		Classes: o.Events, Publish: n.publishEvent, Shown: func(db uint8) uint8 { return n.Databases().Shown(db) },
	}
	if o.Events == nil {
		n.events.Classes = func() pubsub.EventClass { return 0 }
	}
	n.copies = antientropy.NewTransfers(n.peers.Context(), antientropy.TransferOptions{
		Store: o.Store, Peers: n.peers, Kind: peers.KindCopies, Owns: n.peers.Holds, Go: n.peers.Go, Logger: o.Logger,
		PullChanges: func(peer ring.NodeID, key object.Key, done func(error)) { n.coordinator.Pull(peer, key, done) },
	})
	n.coordinator = coordinator.New(coordinator.Options{
		Self: n.peers.Self, Store: o.Store, Peers: n.peers, Ring: n.peers.Ring, Runner: o.Runner,
		Settings: o.Settings, Logger: o.Logger,
		Journal: &n.journal, ReplicaJournal: &n.replicaJournal,
		Incomplete:   n.peers.NeedsBootstrap,
		Unrepaired:   n.unrepaired,
		Events:       pubsub.NewEventOrder(n.events.PublishEvents),
		Coordinates:  n.coordinates,
		Slow:         n.peers.IsSlow,
		BeganLagging: func() { n.outliers.Wake() },
		Agree:        n.peers.Agree,
		CopyFrom:     n.copies.FetchAsync,
		CopyTo:       n.copies.PushAsync,
		Missed:       func(peer ring.NodeID, slots *engine.SlotSet) { n.repair.Touch(slots, peer) },
	})
	n.router = route.New(route.Options{Peers: n.peers, Store: o.Store, Coordinator: n.coordinator})
	n.txns = n.newTxnRunner()
	if n.consensus, err = n.newConsensus(o); err != nil {
		return err
	}
	n.coordinator.Votes, n.coordinator.Orderer = n.consensus, orderer{n}
	n.channels = n.newChannels(o.Deliveries)
	if n.regions, err = n.newRegions(o); err != nil {
		return err
	}
	n.copies.Peers = n.regions // it also reaches the nodes of other regions
	n.keyspace = keyspace.New(keyspace.Options{
		Peers: n.peers, Store: o.Store, Coordinator: n.coordinator, Execute: n.executeHere, Now: o.Now,
		Serial:   n.consensus.Serial,
		Flushing: func() { n.feed.InvalidateAll() }, // at once, rather than key by key
		Unrepaired: func(peer ring.NodeID) bool {
			return !n.repair.Paused() && n.repair.Unrepaired(peer, time.Time{})
		},
	})
	n.sweeper = keyspace.NewSweeper(keyspace.SweeperOptions{
		Peers: n.peers, Store: o.Store, Keyspace: n.keyspace, Events: n.events, Eviction: o.Eviction, Usage: o.Usage,
		Now: o.Now, Logger: o.Logger,
		Paused: o.Paused, ExpiryLimit: n.regions.ExpiryLimit, AwaitDrained: n.awaitDrained,
	})
	n.repair = n.newRepairer(o, o.RepairRate, n.coordinator.CatchUp)
	if o.HandoffRate == nil {
		o.HandoffRate = func() int64 { return math.MaxInt64 }
	}
	// A second repairer compares replicas during ring changes, at the handoff rate. It has no background loop.
	comparing := n.newRepairer(o, o.HandoffRate, nil)
	n.hints = n.newReplayer(o.Hints)
	n.waiting = n.newWaiting()
	n.feed = n.newFeed(o.Caches)
	n.tail = n.newTail(o.Describe)
	n.monitor = n.newMonitor(o.Monitor)
	n.databases = metadata.NewSwapper(n.peers,
		metadata.SwapHooks{Changed: n.feed.InvalidateLocal, Moved: n.waiting.DatabasesSwapped})
	n.handover = n.newHandover()
	n.outliers = n.newOutliers()
	n.planner = rebalance.NewPlanner(n.peers, o.Store, o.Logger)
	n.rebalancer = rebalance.New(rebalance.Options{
		Peers: n.peers, Store: o.Store, Coordinator: n.coordinator, Handoff: comparing, Copies: n.copies,
		CopyRegisters: n.copyMetadata, CloseSlots: n.consensus.Serial.CloseSlots, Founder: o.Founder,
		Removed: o.Removed, Planner: n.planner, AutoRemoval: o.AutoRemoval, Logger: o.Logger,
	})
	n.guard = peers.NewGuard(peers.GuardOptions{
		Peers: n.peers, Store: o.Store, MaxDrift: o.Transport.MaxClockDrift, Duplicate: o.Duplicate, Logger: o.Logger,
	})
	n.barrier = &barrier.Barrier{
		Peers: n.peers, Store: o.Store, Probe: n.coordinator.Probe, Unrepaired: n.repair.Unrepaired,
	}
	n.inspector = keyspace.NewInspector(n.peers, o.Store)
	return nil
}

// cacheNames has the transport, gossip and the links to other regions resolve names through the cache.
func (n *Node) cacheNames(o *Options) {
	if n.names = dnscache.New(n.store, o.Resolver); o.Resolver == nil {
		return
	}
	o.Transport.Network = transport.Resolving{Network: o.Transport.Network, Lookup: n.names.Lookup}
	o.Regions.Network = transport.Resolving{Network: o.Regions.Network, Lookup: n.names.Lookup}
	o.Membership.Lookup = func(host string) (ips []net.IP, err error) {
		addresses, err := n.names.Lookup(n.peers.Context(), host)
		for _, address := range addresses {
			ips = append(ips, address.AsSlice())
		}
		return ips, err
	}
}

// connect opens the peer port and starts gossip.
func (n *Node) connect(o *Options) (err error) {
	o.Transport.Handler, o.Transport.Waits, o.Transport.History = n, mayWait, n.peers.SavedHistory()
	o.Transport.ProbeKind, o.Transport.Offline = coordinator.KindProbe, n.outliers.Hung
	mismatched := func(id string) bool { return n.peers.Started() && n.peers.Members.Mismatched(ring.NodeID(id)) }
	o.Transport.Mismatched = mismatched
	o.Transport.Refuses = func(id string) bool { return n.peers.IsRemoved(ring.NodeID(id)) || mismatched(id) }
	if o.Transport.Running == nil {
		o.Transport.Running = func(id string) bool {
			return n.peers.Started() && n.peers.Members.Alive(ring.NodeID(id))
		}
	}
	o.Transport.Events = transport.Events{
		Up: n.peerUp, Closing: func(id string) { n.handover.Down(ring.NodeID(id)) }, Down: n.peerDown,
		Connecting:       n.databases.Learn,
		Silent:           n.peerSilent,
		DuplicateRefused: n.guard.ReportDuplicate,
		Duplicate:        n.guard.RefusedAsDuplicate,
	}
	greet := n.greeting(&o.Transport)
	if n.peers.Transport, err = transport.New(o.Transport); err != nil {
		return fmt.Errorf("peer port: %w", err)
	}
	n.store.SetClock(n.peers.Now)
	n.store.SetAllAhead(n.allAhead)
	o.Membership.Events = membership.Events{
		Changed:   n.peers.Changed,
		Databases: n.databases.Install,
		Up:        func(id ring.NodeID) { n.peers.Kick(string(id)) },
		Down:      func(ring.NodeID) {},

		OtherCluster: o.OtherCluster,
		Superseded:   n.guard.Superseded,
	}
	o.Membership.Locate = func(id ring.NodeID) netip.Addr { return n.peers.IP(string(id)) }
	o.Membership.Self.Process = n.peers.Process(string(n.peers.Self))
	members, err := membership.Start(o.Membership)
	n.peers.Start(members)
	greet()
	if err != nil {
		n.peers.Close()
		return fmt.Errorf("membership: %w", err)
	}
	return nil
}

// greeting makes handshakes carry the cluster id and refuse peers of another cluster. Such a peer may have the address,
// and even the id, of a member that it has replaced. Handshakes block until greet is called, once membership has
// started or failed to start.
func (n *Node) greeting(o *transport.Options) (greet func()) {
	begun := make(chan struct{})
	o.ClusterID = func() uint64 {
		<-begun
		if !n.peers.Started() {
			return 0
		}
		return uint64(n.peers.Members.ClusterID())
	}
	o.IsCompatible = func(id uint64) bool {
		<-begun
		return n.peers.Started() && n.peers.Members.IsCompatible(membership.ClusterID(id))
	}
	return func() { close(begun) }
}

// Close disconnects from the peers and stops the node. All commands must have finished.
func (n *Node) Close() error {
	n.peers.Stop()
	n.names.Close()
	err := n.peers.Members.Close()
	n.peers.Close()
	n.consensus.Close()
	n.peers.Wait()
	n.coordinator.Close()
	_ = n.peers.SaveHistory() // the store reports its own failure, and the next start begins another history
	if err != nil {
		err = fmt.Errorf("membership: %w", err)
	}
	return errors.Join(err, n.copies.Close())
}

// unrepaired reports whether two peers may hold an acknowledged write that this node misses.
func (n *Node) unrepaired() bool {
	uncompared := 0
	for _, node := range n.peers.Ring().Nodes() {
		if !node.Gone() && (!n.peers.IsReachable(node.ID) || n.repair.Ahead(node.ID)) {
			uncompared++
		}
	}
	return uncompared > 1 && !n.repair.Paused()
}

func (n *Node) peerUp(id string) {
	peer := ring.NodeID(id)
	n.guard.RequestLineage(peer) // must precede all requests for data
	n.handover.Up(peer)
	n.coordinator.PeerFound(id)
	n.coordinator.PeersChanged()
	n.guard.Accepted(id)
	n.databases.Announce(peer)
	if n.peers.SpeaksV20(id) {
		n.register.Up(id)
		n.channels.Up(peer, n.channelsLink(id))
		n.feed.Up(peer)
		n.monitor.Up(peer)
	}
	n.peers.ConnectionsChanged()
	n.repair.Returned(peer)
	n.hints.Returned(peer)
	n.waiting.Kick()
	n.peers.NotifyUpdate()
	n.logger.Info("peer connected", "peer", id)
}

func (n *Node) peerDown(id string) {
	peer := ring.NodeID(id)
	n.coordinator.PeerLost(id)
	n.coordinator.PeersChanged()
	n.channels.Down(peer)
	n.feed.Down(peer)
	n.monitor.Down(peer)
	n.peers.ConnectionsChanged()
	n.waiting.Kick()
	n.peers.NotifyUpdate()
	n.logger.Warn("peer lost", "peer", id)
}
