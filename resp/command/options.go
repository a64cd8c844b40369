package command

import (
	"context"
	"io"
	"iter"
	"log/slog"
	"time"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/backup"
	"github.com/kindredkv/kindred/cluster/blocking"
	"github.com/kindredkv/kindred/cluster/feed"
	"github.com/kindredkv/kindred/cluster/keyspace"
	"github.com/kindredkv/kindred/cluster/metadata"
	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/cluster/rebalance"
	"github.com/kindredkv/kindred/cluster/region"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/acl"
	"github.com/kindredkv/kindred/resp/frontend"
	"github.com/kindredkv/kindred/resp/script"
)

// Cluster is what commands need from the cluster. *cluster.Node implements it.
type Cluster interface {
	// Execute runs keyed commands, each at the coordinator of its slot, preserving their order per key. It returns true
	// if all have completed; otherwise done is called once, later, from another goroutine.
	Execute(batch []*cluster.Command, done func()) bool
	// ViewLocal runs read-only functions on keys of any slots, and reports whether they saw one snapshot. It requires a
	// node that has all keys, which Standalone reports.
	ViewLocal(funcs iter.Seq[engine.Func]) bool
	Standalone() bool
	// LeavesRegion reports whether a batch will wait for another region.
	LeavesRegion(batch []*cluster.Command) bool
	// StandaloneStore returns the store if commands that are not serial may run on it in place, and otherwise nil.
	StandaloneStore() *engine.Store
	// EvictInPlace makes up for what they have written, if the store is full.
	EvictInPlace()
	// RunTxn runs a transaction on keys of any slots. It returns true if it has completed; otherwise done is called
	// once, later, from another goroutine.
	RunTxn(s *cluster.Txn, done func()) bool
	// OverlappingQuorum is for the commands that this node runs for a copy or a restore, whatever its clients use.
	OverlappingQuorum() ring.Quorum
	// RaiseReadQuorum is for a transaction that flushes. It raises R only as far as primaries are reachable.
	RaiseReadQuorum(choice ring.Quorum) ring.Quorum
	// MayMissWrites reports whether those are so few that acknowledged writes could survive the flush.
	MayMissWrites() bool
	// ValidatesReads reports whether a read-only transaction on so many keys first tries to run without locks.
	ValidatesReads(choice ring.Quorum, keys int) bool
	// ReportUses tells the coordinators of some keys, which decide on their eviction, that a transaction has used them.
	ReportUses(keys []object.Key)
	// SupportsTxns reports whether the coordinator of a slot supports transactions. Older versions do not.
	SupportsTxns(slot object.Slot) bool
	// LagsForTxns reports whether transactions should run on another node, while this one catches up.
	LagsForTxns(ring.Quorum) bool
	// IsSerial reports whether a command on the named keys is ordered by consensus. SerialLeader returns the node that
	// orders a slot, or "" without a majority.
	IsSerial(choice ring.Quorum, names [][]byte) bool
	HasSerialKey(choice ring.Quorum, keys []object.Key) bool
	SerialLeader(slot object.Slot) string
	AcceptLoss() error
	SerialStatus() cluster.SerialStatus
	// Regions returns the links to other regions, or nil.
	Regions() *region.Service
	// Wait makes a client attempt its keys and then wait for them. Leave ends the wait without a reply, unless the
	// client is already being served.
	Wait(w *cluster.Waiter)
	Leave(w *cluster.Waiter)
	// HasWaiters reports whether a client of this node waits for a key.
	HasWaiters(key blocking.Key) bool
	// WaitedKeys is the number of keys that clients of this node wait for.
	WaitedKeys() int
	// PublishEvents publishes the keyspace events of a command whose keys had several coordinators.
	PublishEvents(list []pubsub.Event)
	// EventOrder publishes those of commands that run in place.
	EventOrder() *pubsub.EventOrder
	// Channels manages subscriptions and publishes messages.
	Channels() *pubsub.Service
	// Changes notifies the handler of changed keys while it is subscribed. TracksWrites reports whether that covers
	// every acknowledged write to a slot.
	Changes() *feed.KeyFeed
	TracksWrites(slot object.Slot) bool
	// Tail reads the change logs of all nodes, for Redis replicas.
	Tail() *feed.ChangeLog
	// Monitor delivers commands to MONITOR clients.
	Monitor() *feed.Monitor
	Scan(ctx context.Context, r keyspace.ScanRequest) (keyspace.ScanResult, error)
	Count(
		ctx context.Context, StoredDB uint8, scope keyspace.Scope, slot object.Slot, choice ring.Quorum,
	) (keyspace.KeyCount, error)
	CountEach(ctx context.Context, dbs []uint8, scope keyspace.Scope, choice ring.Quorum) ([]keyspace.KeyCount, error)
	OwnScope() keyspace.Scope
	RandomKey(ctx context.Context, StoredDB uint8, choice ring.Quorum) (string, bool, error)
	// Databases maps the database numbers that clients use to stored numbers. Commands and the other methods take
	// stored numbers; SwapDatabases and Waiters take client numbers.
	Databases() *metadata.Databases
	SwapDatabases(a, b uint8) error
	// Swaps counts the swaps of a database that this node has seen. It takes a client number.
	Swaps(db uint8) uint32
	// ExpireNow tries to remove what has expired of some keys, and waits. It may change the slice.
	ExpireNow(keys []object.Key)
	// Flush empties a database, all of them when db is negative.
	Flush(StoredDB int) error
	// ConfirmRegions waits until a number of regions have this one's acknowledged writes.
	ConfirmRegions(regions uint8) error
	Status() cluster.Status
	Presence(node string) cluster.Presence
	// Preference is the preference list of a slot, as node ids.
	Preference(slot object.Slot) (primaries, fallbacks []string)
	// IsPrimary reports whether this node is a primary of a slot.
	IsPrimary(slot object.Slot) bool
	// Where returns what each node in the key's preference list holds.
	Where(ctx context.Context, key object.Key) []keyspace.Replica
	// Tokens returns a node's tokens in order. node may be a prefix of its id.
	Tokens(node string) ([]uint64, error)
	// RingStage stages a ring change, RingPlan previews the staged changes, and RingClear discards them. RingCommit
	// starts the given changes, or else the staged ones.
	RingStage(change rebalance.Change) error
	RingPlan() (rebalance.Plan, error)
	RingClear()
	RingCommit(changes ...rebalance.Change) error
	// RingStatus and Transfers report the progress of the current change, cluster-wide and on this node.
	RingStatus() rebalance.Status
	Transfers() (list []rebalance.Transfer, keys, bytes int64)
	// RepairStart begins a run of repair at this node over the slots from first to last.
	RepairStart(full bool, first, last object.Slot) error
	// RepairPause pauses or resumes the repairs that this node starts.
	RepairPause(paused bool)
	RepairStatus() cluster.RepairStatus
	HintStatus() cluster.HintStatus
	// WaitReplicas returns how many replicas some acknowledged writes have, and Sync on how many disks they are after a
	// sync. Both may stop counting at want.
	WaitReplicas(ctx context.Context, writes cluster.Writes, want int) int
	Sync(ctx context.Context, writes cluster.Writes, want int) (disks int, err error)
	// Forward runs commands as user on another node, and returns their replies. Both are in RESP. cluster.NotForwarded
	// reports whether an error means that nothing ran.
	Forward(node, user string, commands []byte, timeout time.Duration) ([]byte, error)
	// AskNode sends a request about clients to one node, and AskNodes a question to all reachable nodes.
	AskNode(node string, request []byte) ([]byte, error)
	AskNodes(q cluster.Question) iter.Seq[cluster.Answer]
	// Quiet reports whether no write is in flight through this node.
	Quiet() bool
	// CatchUp must precede a snapshot of the store. It reports false if that may miss acknowledged serial writes.
	CatchUp() bool
}

// Clients is what commands need from the node's connections. *frontend.Server implements it.
type Clients interface {
	Clients(f frontend.Filter) []*frontend.Session
	// Client returns the connection with an id, or nil if it is closed.
	Client(ID uint64) *frontend.Session
	// BeginPushes and EndPushes enclose pushes to several connections.
	BeginPushes()
	EndPushes()
	// Kill closes connections and returns their number.
	Kill(f frontend.Filter, self *frontend.Session) int
	Pause(mode frontend.PauseMode, d time.Duration)
	Unpause()
	HoldWrites() (release func())
	// Paused is called before every command.
	Paused() frontend.PauseMode
	// AwaitUnpause blocks until the current pause ends. After an error, the command must not run.
	AwaitUnpause(ctx context.Context) error
	Stats() frontend.Stats
	ResetStats()
	Limits() frontend.Limits
}

// Config is the configuration behind CONFIG. The texts of its errors are replies, complete with their code.
type Config interface {
	// Get returns alternating names and values of the directives that match the patterns.
	Get(patterns ...string) []string
	// Set takes alternating names and values, and changes all of them or none.
	Set(pairs ...string) error
	// IsPublic reports whether a directive exists, and its value is no secret.
	IsPublic(name string) bool
	// Rewrite writes the configuration and users to its file.
	Rewrite(users []*acl.User) error
}

// Settings are the directives that affect commands. A Settings is immutable.
type Settings struct {
	// RequirePass is the default user's password while that user has no shared rules. Empty means no password.
	RequirePass string
	// HasOtherSecret says that other-secret is set.
	HasOtherSecret bool
	// ACLPubSubAll gives new users access to all channels.
	ACLPubSubAll bool
	// ReplTimeout is how long a Redis replica may stop acknowledging; 0 means no limit.
	ReplTimeout time.Duration
	// ACLLogMaxLen bounds the entries of ACL LOG.
	ACLLogMaxLen int
	// TrackingTableMaxKeys limits the keys tracked for client-side caching; 0 means no limit.
	TrackingTableMaxKeys int
	// Databases is the number of databases that SELECT knows, at most 256.
	Databases int
	// ClusterDatabases is how many of them cluster-port has.
	ClusterDatabases int
	// ProtoMaxBulkLen bounds a string value, in bytes.
	ProtoMaxBulkLen int64
	// Replicas, ReadQuorum and WriteQuorum are N, R and W.
	Replicas, ReadQuorum, WriteQuorum int
	// MaxInFlight is max-inflight-commands; 0 means no limit.
	MaxInFlight int
	// LastWriteWins shows only the newest of concurrent values.
	LastWriteWins bool
	// ConflictError says that a read of concurrent values answers -CONFLICT.
	ConflictError bool
	// SlowlogSlowerThan is the minimum duration that SLOWLOG keeps. A negative value disables it.
	SlowlogSlowerThan time.Duration
	// SlowlogMaxLen bounds the entries of SLOWLOG.
	SlowlogMaxLen int
	// SlowlogMaxArgs and SlowlogMaxArgBytes bound what an entry keeps of a command.
	SlowlogMaxArgs, SlowlogMaxArgBytes int
	// BusyReplyThreshold is how long a script that must hold locks may block other clients; 0 means no limit.
	BusyReplyThreshold time.Duration
	// OneSlot rejects multi-slot commands from cluster clients.
	OneSlot bool
	// LFUPolicy says that maxmemory-policy is an LFU policy, even if it has no effect.
	LFUPolicy bool
	// LatencyTracking keeps the histograms that INFO latencystats shows.
	LatencyTracking bool
	// LatencyPercentiles are what it shows of them, 0 to 100.
	LatencyPercentiles []float64
	// Events are the enabled classes of keyspace events.
	Events pubsub.EventClass
	// EndpointType is cluster-preferred-endpoint-type.
	EndpointType string
	// MasterNames are the names that SENTINEL knows the cluster by.
	MasterNames []string
	Meters      MeterSettings
	MinReplicas MinReplicas
	// EnableDebugCommand is yes, no, or local: DEBUG only from loopback.
	EnableDebugCommand string
}

// Quorum returns the configured R and W.
func (s *Settings) Quorum() ring.Quorum {
	return ring.Quorum{R: uint8(s.ReadQuorum), W: uint8(s.WriteQuorum)}
}

// ShutdownMode holds the options of SHUTDOWN.
type ShutdownMode struct {
	// Now skips waiting for commands and clients; Force stops even when the store cannot be flushed.
	Now, Force bool
}

// Stopper stops the node.
type Stopper interface {
	// Shutdown waits for running commands, except those of s, and returns nil once the node is certain to stop. Clients
	// are disconnected soon after. An error means that the node keeps running.
	Shutdown(ctx context.Context, s *frontend.Session, mode ShutdownMode) error
	// AbortShutdown cancels a Shutdown that still waits. It reports false when there is none.
	AbortShutdown() bool
}

// Options are the dependencies of a Handler.
type Options struct {
	// Table has the commands.
	Table   *Table
	Cluster Cluster
	Config  Config
	// Settings returns the current settings. It is called for every batch and must be cheap.
	Settings func() *Settings
	Clients  Clients
	// UserFile is the file of users; nil: there is none.
	UserFile UserFile
	// UsersChanged, if set, is called after every change of users. It must not block.
	UsersChanged func()
	// Stopper stops the node.
	Stopper Stopper
	// Renames are the command renames, in order. Each must have been validated with Table.Renamed.
	Renames []Rename
	// Process describes the process, for INFO.
	Process Process
	// MemoryFull, if set, reports whether maxmemory is reached, so that DenyOOM commands are rejected. It is called
	// before each of them and must be cheap.
	MemoryFull func() bool
	// DiskFull, if set, reports whether the disk is nearly full, so that this node rejects DenyOOM commands. It must be
	// cheap.
	DiskFull func() bool
	// DiskFullCause, if set, is engine.Store.DiskFullCause.
	DiskFullCause func() error
	// Certificate, if set, returns the validity of the node's TLS certificate in Unix seconds, or zeros if it has none.
	Certificate func() (from, until int64)
	// HiddenKeys, if set, returns the number of the node's keys beyond Settings.Databases, and the number of databases
	// that all its keys need.
	HiddenKeys func() (keys int64, databases int)
	// Evicting, if set, reports whether DenyOOM commands should wait briefly for eviction to catch up. It must be
	// cheap.
	Evicting func() bool
	// LongestReply limits, in bytes, replies that can repeat a value many times. 0 means 512 MB.
	LongestReply int
	// Usage, if set, records accesses to the keys of commands that run here.
	Usage *keyspace.UsageTracker
	// Store returns the store's statistics, for INFO.
	Store func() StoreFacts
	// Ready, if set, returns why the node should not receive clients or another should not be stopped, for INFO.
	Ready func() error
	// Compact, if set, starts a full compaction of the store.
	Compact func()
	// Replicas serves Redis replicas. It may be set later, before the first command; nil disables them.
	Replicas Replicas
	// Follower follows a Redis. It may be set before the first command; nil: there is none.
	Follower Follower
	// Dumps is where SAVE writes files; nil: nowhere.
	Dumps Dumps
	// Snapshots are what BACKUP reads.
	Snapshots *backup.Snapshots
	// Now is the wall clock.
	Now    func() time.Time
	Logger *slog.Logger
}

// Process is what does not change while a node runs.
type Process struct {
	// Version is Kindred's.
	Version string
	// RunID is 40 hex digits, new with every start.
	RunID string
	// Executable and ConfigFile are absolute paths; ConfigFile is empty where there is none.
	Executable, ConfigFile string
	// Port and ClusterPort are where clients connect; 0 where they cannot.
	Port, ClusterPort int
	Started           time.Time
}

// StoreFacts are what INFO shows of the store and the memory, in bytes and counts.
type StoreFacts struct {
	// InMemory says that nothing is written to disk.
	InMemory bool
	// DiskBytes is the store's size on disk, CacheBytes that of its records and pages in memory, and HeldBytes that of
	// an in-memory store.
	DiskBytes, CacheBytes, HeldBytes int64
	// Defragmented counts the buffers that defragmentation has moved.
	Defragmented uint64
	// DiskFree is the free disk space. DiskRefused counts the writes that were rejected because of Options.DiskFull.
	DiskFree    int64
	DiskRefused uint64
	// Commits counts the store's commits, and Stalls the slow ones. LongestCommit is the slowest without a sync.
	Commits, Stalls uint64
	LongestCommit   time.Duration
	// Changes counts the writes that have changed a key of this node since it started.
	Changes uint64
	// Compactions are shown as rewrites of the append-only file.
	Compactions engine.Compactions
	// DirtyRows is how many keys the store has yet to write to its tables.
	DirtyRows int
	// MaxMemory and Policy are the directives.
	MaxMemory int64
	Policy    string
	// AppendFsync is the directive.
	AppendFsync string
	// LastSync is when the store was last known to be on disk.
	LastSync time.Time
}

// Dumps writes the RDB files of SAVE and BGSAVE.
type Dumps interface {
	// Go runs a background task. On shutdown the node cancels stop and waits for the task.
	Go(run func(stop context.Context))
	// Each visits every object in a snapshot of the store.
	Each(visit func(object.Key, *object.Object) error) error
	// Write calls write to produce a file, which replaces the previous one on success.
	Write(write func(io.Writer) error) error
}

// RedisVersion is the Redis version that the server reports to clients.
const RedisVersion = script.Version

// Kindred is the Spec.Since of Kindred's own commands.
const Kindred = "0.1.0"
