package server

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/backup"
	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/dnscache"
	"github.com/kindredkv/kindred/cluster/keyspace"
	"github.com/kindredkv/kindred/cluster/membership"
	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/data"
	"github.com/kindredkv/kindred/resp/frontend"
	"github.com/kindredkv/kindred/resp/pipeline"
	"github.com/kindredkv/kindred/resp/redis"
	"github.com/kindredkv/kindred/server/config"
)

// Node is a running node: its store, its cluster membership and its listeners.
type Node struct {
	live    *config.Live
	seams   Seams
	log     *slog.Logger
	version string
	started time.Time

	network    namedNetwork
	host       string        // the first bind address that this machine has
	seeds      []config.Seed // other members through which to find the cluster
	advertised string        // the host that other nodes are given
	founder    bool          // join also names this node

	store     *engine.Store
	snapshots *backup.Snapshots
	cluster   *cluster.Node
	joined    atomic.Bool // cluster is set; peers can send requests before that
	handler   *pipeline.Handler
	clients   *frontend.Server
	web       *http.Server
	file      *socketFile // nil without unixsocket

	certificates certificates
	settings     atomic.Pointer[command.Settings]
	quorums      atomic.Pointer[coordinator.Settings]
	bound        atomic.Pointer[memoryBound]
	sizing       sizing
	usage        keyspace.UsageTracker

	stopper         stopper
	exit            chan error      // receives an error to exit with, or nil to restart
	running         sync.WaitGroup  // listeners and background goroutines
	cancelUsersWait func()          // cancels the wait for the cluster's users
	life            context.Context // canceled when the node stops
	halt            func()
}

// Start starts a node. On return it accepts clients, though it may still be looking for other members. It runs until
// Done is closed.
//
// If stop is canceled meanwhile, the error wraps context.Canceled. The directory then stays locked until a recovery
// that has begun is over.
func Start(stop context.Context, loaded *config.Loaded, seams Seams, log *slog.Logger, version string) (*Node, error) {
	n, err := start(stop, loaded, seams, log, version)
	if err == nil {
		go n.stopOnRequest()
	}
	return n, err
}

// start is Start for a caller that receives the node's requests to stop.
func start(stop context.Context, loaded *config.Loaded, seams Seams, log *slog.Logger, version string) (*Node, error) {
	c := &loaded.Config
	if err := fitClients(c, openFiles(), log); err != nil {
		return nil, err
	}
	n := &Node{
		live: config.NewLive(*c, loaded.File), seams: seams, log: log, version: version, started: seams.Now(),
		exit: make(chan error, 1),
	}
	n.network = namedNetwork{seams.Network, directivePorts(c), stop, log}
	n.life, n.halt = context.WithCancel(context.Background())
	n.stopper = stopper{node: n, requests: make(chan stopRequest, 1), done: make(chan struct{})}
	n.stopper.stopping, n.stopper.commit = context.WithCancel(context.Background())
	n.apply(c)
	n.live.Subscribe(n.applyChange)
	// On failure, close what was opened in reverse order.
	var undo []func()
	fail := func(err error) (*Node, error) {
		for _, step := range slices.Backward(undo) {
			step()
		}
		return nil, err
	}
	warnOfEphemeral(os.DirFS("/"), n.network.ports, log)
	n.certificates.log = log
	if err := n.certificates.begin(&c.TLS); err != nil {
		return nil, err
	}
	if n.certificates.current.Load() != nil {
		n.running.Go(func() { n.certificates.watch(n.life) })
		undo = append(undo, n.halt)
	}
	listeners, err := n.listen(c)
	undo = append(undo, func() { closeAll(listeners); n.file.remove() })
	if err != nil {
		return fail(err)
	}
	if err := n.locate(stop, seedHosts(c), net.InterfaceAddrs); err != nil {
		return fail(err)
	}
	if n.store, err = interruptible(stop, func() (*engine.Store, error) { return n.openMember(c) }); err != nil {
		return fail(err)
	}
	n.store.SetMemoryBound(n.bound.Load().bytes)
	undo = append(undo, func() {
		_, _ = n.closeUnlessStarved(stop, func(context.Context) (obstacle, error) { return "", n.store.Close() })
	})
	if err := n.locateAmongMembers(stop); err != nil {
		return fail(err)
	}
	importing, err := n.planImport(c)
	if err != nil {
		return fail(err)
	}
	n.snapshots = backup.NewSnapshots(n.store)
	undo = append(undo, func() { _ = n.snapshots.Close() })
	n.handler = pipeline.New(command.Options{
		Table: redis.Table(),
		Dumps: n.newDumps(c), Snapshots: n.snapshots,
		Config: sharedConfig{n.live, n}, Settings: n.settings.Load, Stopper: &n.stopper,
		MemoryFull: n.full, DiskFull: n.store.DiskNearlyFull, Evicting: n.needsBackpressure,
		DiskFullCause: n.store.DiskFullCause,
		Usage:         &n.usage, Renames: c.Renames,
		Process: n.process(c, loaded.File), Store: n.storeFacts, Compact: n.store.Compact, Logger: log,
		Certificate: n.certificates.validity, HiddenKeys: n.hiddenKeys,
		Now: n.store.Now, Ready: func() error { return n.ready(true) },
		UserFile: config.UserFile(c.ACLFile), UsersChanged: func() { n.clients.SetLimits(n.limits(n.live.Config())) },
	})
	n.clients = frontend.NewServer(frontend.Options{Handler: n.handler, Limits: n.limits(c), Logger: log,
		Hold: func() { n.cluster.Hold() }, Release: func() { n.cluster.Release() }, Loops: eventLoops(c),
		NodeNumber: func() int { return n.cluster.Number(frontend.NodeNumbers) },
		Hung:       func() bool { return n.joined.Load() && n.cluster.Hung() },
	})
	n.handler.Clients = n.clients
	if n.cluster, err = n.join(c); err != nil {
		return fail(n.explainJoin(c, err))
	}
	n.handler.Cluster = n.cluster
	n.joined.Store(true)
	undo = append(undo, func() { _ = n.cluster.Close() })
	if importing, err = n.shareImport(c.RedisData(), importing); err != nil {
		return fail(err)
	}
	if err := n.prepareToServe(stop, c); err != nil {
		return fail(err)
	}
	n.serve(listeners)
	if err := n.importRedis(stop, c.RedisData(), importing); err != nil {
		return nil, errors.Join(err, n.stopNow())
	}
	return n, nil
}

// prepareToServe starts what depends on the cluster, and must run before the first client.
func (n *Node) prepareToServe(stop context.Context, c *config.Config) error {
	if err := n.shareUsers(stop, c); err != nil {
		return err
	}
	if err := n.listenForRegions(c); err != nil {
		return err
	}
	n.awaitPeers(stop)
	n.shareConfig()
	n.keepAnnouncing()
	n.startReplication(c)
	n.reconcileShare(c)
	n.warnOfHiddenKeys()
	n.live.Guard(n.check)
	return nil
}

// peersTimeout is how long a starting node waits for the remaining members, which may be down.
const peersTimeout = 500 * time.Millisecond

// awaitPeers delays serving until this node routes commands as the other members do.
func (n *Node) awaitPeers(stop context.Context) {
	ctx, cancel := context.WithTimeout(stop, peersTimeout)
	defer cancel()
	n.cluster.AwaitCoordinators(ctx)
}

// check validates a CONFIG SET against the running node.
func (n *Node) check(change config.Change) *config.Fault {
	if failure := checkClients(change); failure != nil {
		return failure
	}
	if failure := n.checkShare(change); failure != nil {
		return failure
	}
	failure := n.checkRegion(change)
	if failure == nil {
		failure = n.checkCertificates(change)
	}
	if failure != nil { // region-port goes back to the settings that stay in effect
		failure.Err = errors.Join(failure.Err, n.listenForRegions(n.live.Config()))
	}
	return failure
}

// checkCertificates reloads the certificates if a TLS directive changes. It must be the last check, because the reload
// takes effect immediately.
func (n *Node) checkCertificates(change config.Change) *config.Fault {
	i := slices.IndexFunc(change.Names, func(name string) bool { return strings.HasPrefix(name, "tls-") })
	if i < 0 || n.certificates.current.Load() == nil {
		return nil
	}
	if err := n.certificates.read(&change.Config.TLS); err != nil {
		return &config.Fault{Directive: change.Names[i], Err: err}
	}
	return nil
}

// openStore opens the store. A corrupt store is quarantined only if there are seeds to bootstrap from; otherwise the
// node would come up as an empty cluster of its own.
func (n *Node) openStore(c *config.Config) (*engine.Store, error) {
	if len(n.seeds) == 0 {
		return engine.Open(n.storeOptions(c))
	}
	s, _, err := engine.OpenOrQuarantine(n.storeOptions(c))
	return s, err
}

// explainOpen adds advice to the most common failures: a directory in use, and corrupt files.
func explainOpen(dir string, err error) error {
	switch {
	case errors.Is(err, engine.ErrLocked):
		return fmt.Errorf("the directory %q is in use by another node", dir)
	case errors.Is(err, engine.ErrBroken):
		return fmt.Errorf("%w. It is left as it is: this node knows no peer to bootstrap from. Name one with join, "+
			"restore a backup into %q, or empty that directory to discard the data", err, dir)
	}
	return err
}

// applyChange applies a CONFIG SET.
func (n *Node) applyChange(change config.Change) {
	n.apply(change.Config)
	if slices.Contains(change.Names, "maxmemory") || slices.Contains(change.Names, "maxmemory-policy") {
		n.warnOfPolicy(change.Config)
	}
	if unused := change.Unused(); unused != "" {
		n.log.Warn("CONFIG SET has changed directives that have no effect here: their values are only kept for "+
			"CONFIG GET", "directives", unused)
	}
}

// apply applies the directives that can change at runtime.
func (n *Node) apply(c *config.Config) {
	n.settings.Store(&command.Settings{
		RequirePass: string(c.RequirePass), ACLPubSubAll: c.ACLPubSubDefault == "allchannels",
		ACLLogMaxLen: c.ACLLogMaxLen, TrackingTableMaxKeys: c.TrackingTableMaxKeys,
		Databases: c.Databases, ProtoMaxBulkLen: c.ProtoMaxBulkLen, MaxInFlight: c.MaxInFlightCommands,
		Replicas: c.Replicas, ReadQuorum: c.ReadQuorum, WriteQuorum: c.WriteQuorum,
		LastWriteWins:     c.ConflictPolicy == config.ConflictLWW,
		OneSlot:           !c.CrossSlotKeys,
		LFUPolicy:         strings.HasSuffix(c.MaxMemoryPolicy, "-lfu"),
		ConflictError:     c.ConflictReply == config.ReplyError && c.ConflictPolicy != config.ConflictLWW,
		SlowlogSlowerThan: c.SlowlogLogSlowerThan, SlowlogMaxLen: c.SlowlogMaxLen,
		SlowlogMaxArgs: c.SlowlogMaxArgs, SlowlogMaxArgBytes: c.SlowlogMaxArgBytes,
		BusyReplyThreshold: c.BusyReplyThreshold,
		LatencyTracking:    c.LatencyTracking, LatencyPercentiles: c.LatencyPercentiles,
		EnableDebugCommand: c.EnableDebugCommand, Events: c.NotifyKeyspaceEvents.Enabled(),
		EndpointType: c.Announce.EndpointType, MasterNames: c.Announce.MasterNames,
		Meters:      command.MeterSettings(c.Meters),
		MinReplicas: command.MinReplicas{Count: c.MinReplicasToWrite, MaxLag: c.MinReplicasMaxLag},
		ReplTimeout: c.ReplTimeout, ClusterDatabases: c.ClusterDatabases, HasOtherSecret: c.OtherSecret != "",
	})
	n.quorums.Store(&coordinator.Settings{
		Quorum:     ring.Quorum{R: uint8(c.ReadQuorum), W: uint8(c.WriteQuorum)},
		HedgeDelay: c.HedgeDelay, Timeout: c.RequestTimeout, Unordered: !c.OrderedWrites,
		SlowThreshold: c.SlowNodeThreshold,
	})
	n.applyBound(c)
	if n.store != nil {
		n.store.SetSync(syncPolicies[c.AppendFsync])
		n.store.SetMaxSiblings(c.MaxSiblings)
		n.store.SetHintBound(c.HintMaxBytes)
	}
	if n.cluster != nil {
		n.cluster.SetBacklog(backlogBytes(c))
	}
	if n.clients != nil {
		n.clients.SetLimits(n.limits(c))
	}
}

var syncPolicies = map[config.Fsync]engine.SyncPolicy{
	config.FsyncAlways: engine.SyncAlways, config.FsyncEverySecond: engine.SyncEverySecond,
	config.FsyncNo: engine.SyncNever,
}

// limits returns the client limits of a configuration.
func (n *Node) limits(c *config.Config) frontend.Limits {
	l := frontend.DefaultLimits()
	l.MaxClients, l.Timeout, l.KeepAlive = c.MaxClients, c.Timeout, c.TCPKeepAlive
	l.NeedsAuth, l.ProtectedMode = !n.handler.Open(), c.ProtectedMode
	l.MaxBulk, l.MaxQuery = c.ProtoMaxBulkLen, c.ClientQueryBufferLimit
	out := c.ClientOutputBufferLimit.Normal
	l.OutputHard, l.OutputSoft, l.OutputSoftFor = out.Hard, out.Soft, out.SoftFor
	l.Subscribers = frontend.OutputLimit(c.ClientOutputBufferLimit.PubSub)
	l.Replicas = frontend.OutputLimit(c.ClientOutputBufferLimit.Replica)
	return l
}

func (n *Node) storeOptions(c *config.Config) engine.Options {
	o := engine.DefaultOptions()
	o.Dir, o.FS, o.Now, o.Random, o.Fatal, o.Logger = c.Dir, n.seams.FS, n.seams.Now,
		n.seams.Random, n.seams.Fatal, n.log
	o.Shards, o.OpenFiles = shards(c), divide(openFiles()).store
	o.CacheBytes, o.BlockCacheLimit = cacheBytes(c, blockCacheLimit(c)), blockCacheLimit(c)
	o.Sync = syncPolicies[c.AppendFsync]
	o.MaxSiblings, o.HintBytes = c.MaxSiblings, c.HintMaxBytes
	o.MaxDrift = c.MaxClockDrift
	return o
}

// join starts the cluster layer of this node.
func (n *Node) join(c *config.Config) (*cluster.Node, error) {
	id, err := identity(c, n.seams.FS, n.store, n.newID(c))
	if err != nil {
		return nil, err
	}
	self := membership.Record{
		ID: id, Store: n.store.Node(), Host: n.advertised,
		Port: uint16(c.BasePort()), ClusterPort: uint16(c.ClusterPort()), PeerPort: uint16(c.PeerPort()),
		GossipPort: uint16(c.GossipPort()), HTTPPort: uint16(c.HTTPPort()),
		Weight: uint16(c.Weight), Zone: c.Zone, State: ring.Member,
		Replicas: uint16(c.Replicas), Vnodes: uint16(c.Vnodes), Software: n.version,
		Databases: uint16(c.Databases), Started: n.started.UnixMilli(), Announced: announced(c),
		SerialKeys: membership.PatternsOf(c.SerialKeys), Flags: membership.Flags{InMemory: c.Dir == ""},
	}
	if len(n.seeds) > 0 {
		self.State = ring.Joining
	}
	bind, err := peerBind(c, n.host)
	if err == nil && n.seams.Gossip == nil {
		err = awaitGossip(n.network, net.JoinHostPort(bind, strconv.Itoa(c.GossipPort())))
	}
	if err != nil {
		return nil, err
	}
	if net.ParseIP(self.Host) != nil && isIPv6(self.Host) != isIPv6(bind) && !dualStack(c, bind) {
		n.log.Warn("the advertised address is of a different family than the first bind address, on which this node "+
			"listens for peers", "advertises", self.Host, "listens", bind)
	}
	join, written := gossipOf(n.seeds)
	var certificate func() (tls.Certificate, *x509.CertPool)
	if n.certificates.current.Load() != nil {
		certificate = n.certificates.Peers
	}
	var resolver dnscache.Resolver
	if n.seams.Gossip == nil { // a simulated network has its own names
		resolver = net.DefaultResolver
	}
	return cluster.Start(cluster.Options{
		Store: n.store, Runner: n.handler, Resolver: resolver, Founder: n.founder, Now: n.seams.Now, Logger: n.log,
		Eviction: func() keyspace.Eviction { return n.bound.Load().eviction }, Usage: &n.usage,
		Settings:    func() coordinator.Settings { return *n.quorums.Load() },
		RepairRate:  func() int64 { return n.live.Config().RepairRate },
		HandoffRate: func() int64 { return n.live.Config().HandoffRate },
		Deliveries: cluster.Deliveries{
			Deliver: n.handler.Deliver, Begin: n.clients.BeginPushes, End: n.clients.EndPushes,
		},
		Describe:       data.Effect,
		Caches:         cluster.Caches{Changed: n.handler.Changed, Lost: n.handler.Lost},
		Monitor:        n.handler.Monitored,
		ServeForwarded: n.serveForwarded,
		Paused:         func() bool { return n.clients.Paused() != frontend.NotPaused },
		Events:         func() pubsub.EventClass { return n.settings.Load().Events },
		Regions:        n.regionHost(),
		Standby:        c.Standby,
		Removed:        func() { n.leave(nil) },
		AutoRemoval:    n.autoRemoval,
		OtherCluster:   func() { n.leave(n.explainJoin(c, membership.ErrOtherCluster)) },
		Duplicate:      n.leave,
		Backlog:        backlogBytes(c),
		Hints: func() cluster.HintSettings {
			c := n.live.Config()
			return cluster.HintSettings{Rate: c.HintRate, MaxAge: c.HintMaxAge}
		},
		Transport: transport.Options{
			ID: string(id), Cluster: c.ClusterName, Secret: []byte(c.Secret), OtherSecret: []byte(c.OtherSecret),
			Listen: nodeListener(c, bind, c.PeerPort()), Network: n.network, Logger: n.log,
			RequestTimeout: c.RequestTimeout, MaxClockDrift: c.MaxClockDrift, Certificate: certificate,
			Watch: n.clients.Watch,
		},
		Membership: membership.Options{
			Self: self, Cluster: c.ClusterName, Secret: []byte(c.Secret), OtherSecret: []byte(c.OtherSecret),
			Bind: bind, Join: join, Written: written,
			Storage: storage{n.store}, Transport: n.seams.Gossip, Logger: n.log,
		},
	})
}

// storage persists the member records in the store.
type storage struct{ store *engine.Store }

const metaMembers = "members"

func (s storage) Load() ([]byte, error) { return s.store.LoadMeta(metaMembers), nil }
func (s storage) Save(b []byte) error   { return s.store.SaveMeta(metaMembers, b) }
