package command

import (
	"context"
	"io"
	"iter"
	"log/slog"
	"time"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/backup"
	"github.com/kindredkv/kindred/cluster/events"
	"github.com/kindredkv/kindred/cluster/feed"
	"github.com/kindredkv/kindred/cluster/keyspace"
	"github.com/kindredkv/kindred/cluster/metadata"
	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/cluster/quorum"
	"github.com/kindredkv/kindred/cluster/rebalance"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/usage"
	"github.com/kindredkv/kindred/resp/frontend"
	"github.com/kindredkv/kindred/resp/script"
)

// Cluster is what commands ask of the cluster. *cluster.Node implements it.
type Cluster interface {
	// Execute runs keyed commands, each at the coordinator of its slot, those of one key in order. It returns true when
	// all are done; otherwise done is called once, later, from another goroutine.
	Execute(batch []*cluster.Command, done func()) bool
	// Here runs bodies that only read, on keys of any slots, and reports whether they have seen one moment. That takes
	// a node with all keys, as Sole tells.
	Here(bodies iter.Seq[engine.Body]) bool
	Sole() bool
	// Together runs a step on keys of any slots. It returns true when that is over; otherwise done is called once,
	// later, from another goroutine.
	Together(ctx context.Context, s *cluster.Step, done func()) bool
	// Steps reports whether the coordinator of a slot understands transactions, as nodes of older versions do not.
	Steps(slot object.Slot) bool
	// Wait has a client attempt its keys, and wait for them. Leave has it leave without a reply, unless it is too late
	// for that.
	Wait(w *cluster.Waiter)
	Leave(w *cluster.Waiter)
	// WaitedKeys is the number of keys that clients of this node wait for.
	WaitedKeys() int
	// Happened tells what a command did to keys that had several coordinators.
	Happened(list []events.Event)
	// Channels has what clients are subscribed to, and publishes messages.
	Channels() *pubsub.Service
	// Changes has the handler told of keys that change, while it wants to know. HearsOf reports whether it hears of
	// every acknowledged write to a slot.
	Changes() *feed.Keys
	HearsOf(slot object.Slot) bool
	// Tail reads the change logs of all nodes, for Redis replicas.
	Tail() *feed.ChangeLog
	// Monitor tells clients of the commands that are run.
	Monitor() *feed.Monitor
	Scan(ctx context.Context, r keyspace.ScanRequest) (keyspace.ScanResult, error)
	Count(
		ctx context.Context, StoredDB uint8, scope keyspace.Scope, slot object.Slot, choice quorum.Choice,
	) (keyspace.KeyCount, error)
	RandomKey(ctx context.Context, StoredDB uint8, choice quorum.Choice) (string, bool, error)
	// Databases leads to the numbers that databases are stored under. The other methods and Commands take these.
	// SwapDatabases exchanges two databases by the numbers that clients know, as Waiters have them, too.
	Databases() *metadata.Databases
	SwapDatabases(ctx context.Context, a, b uint8) error
	// Flush empties a database, all of them when db is negative.
	Flush(ctx context.Context, StoredDB int) error
	Status() cluster.Status
	Presence(node string) cluster.Presence
	// Preference is the preference list of a slot, as node ids.
	Preference(slot object.Slot) (primaries, fallbacks []string)
	// Where asks every node of the key's preference list what it holds.
	Where(ctx context.Context, key object.Key) []keyspace.Replica
	// Tokens are the tokens of a node, in order. The beginning of its id will do.
	Tokens(node string) ([]uint64, error)
	// RingStage adds a change of the ring to those that RingCommit begins together, RingClear forgets them, and
	// RingPlan tells what they would come to. RingCommit begins the changes that it is given, or those that are staged.
	RingStage(change rebalance.Change) error
	RingPlan() (rebalance.Plan, error)
	RingClear()
	RingCommit(changes ...rebalance.Change) error
	// RingStatus and Transfers tell how far the change under way is, everywhere and at this node.
	RingStatus() rebalance.Status
	Transfers() (list []rebalance.Transfer, keys, bytes int64)
	// RepairStart begins a run of repair at this node over the slots from first to last.
	RepairStart(full bool, first, last object.Slot) error
	// RepairPause pauses what this node's repair begins, or lets it go on.
	RepairPause(paused bool)
	RepairStatus() cluster.RepairStatus
	HintStatus() cluster.HintStatus
	// WaitReplicas returns how many other nodes have all that this node sent them before the call.
	WaitReplicas(ctx context.Context, want int) (int, error)
	// Sync returns when all that this node acknowledged is on its disk.
	Sync(ctx context.Context) error
	// Errand has another node run commands of a user, and returns their replies. Both are in RESP.
	// cluster.NoErrand tells from its error whether the other node has run nothing.
	Errand(node, user string, commands []byte, timeout time.Duration) ([]byte, error)
	// AskNode sends a request about its clients to another node, and AskNodes to all that answer. Both are in RESP.
	AskNode(node string, request []byte) ([]byte, error)
	AskNodes(request []byte) []cluster.Answer
	// Quiet reports that no write is under way through this node.
	Quiet() bool
}

// Clients is what commands ask of the connections. *resp.Server implements it.
type Clients interface {
	Clients(f frontend.Filter) []*frontend.Session
	// Client is the connection with a number, nil when it is gone.
	Client(ID uint64) *frontend.Session
	// BeginPushes and EndPushes enclose pushes to several connections.
	BeginPushes()
	EndPushes()
	// Kill closes connections and returns their number.
	Kill(f frontend.Filter, self *frontend.Session) int
	Pause(mode frontend.PauseMode, d time.Duration)
	Unpause()
	// Paused is asked before every command.
	Paused() frontend.PauseMode
	// PauseEnded is closed when the present pause is over; nil when there is none.
	PauseEnded() <-chan struct{}
	Stats() frontend.Stats
	ResetStats()
	Limits() frontend.Limits
}

// Config is the configuration behind CONFIG. The texts of its errors are replies, complete with their code.
type Config interface {
	// Get returns name, value, name, value … of what matches the patterns.
	Get(patterns ...string) []string
	// Set changes name, value, name, value …: all or, on an error, none.
	Set(pairs ...string) error
	// Rewrite brings the configuration to its file.
	Rewrite() error
}

// Settings are the directives that commands go by. A Settings is immutable.
type Settings struct {
	// RequirePass is the password of the default user, as long as the cluster has no rules for that user; empty: none
	// is asked for.
	RequirePass string
	// ACLPubSubAll has new users use all channels.
	ACLPubSubAll bool
	// ACLLogMaxLen bounds the entries of ACL LOG.
	ACLLogMaxLen int
	// TrackingTableMaxKeys bounds the keys that are remembered for clients to be told of; 0: nothing does.
	TrackingTableMaxKeys int
	// Databases is the number of databases that SELECT knows, at most 256.
	Databases int
	// ProtoMaxBulkLen bounds a string value, in bytes.
	ProtoMaxBulkLen int64
	// Replicas, ReadQuorum and WriteQuorum are N, R and W.
	Replicas, ReadQuorum, WriteQuorum int
	// LastWriteWins shows only the newest of concurrent values.
	LastWriteWins bool
	// ConflictError says that a read of concurrent values answers -CONFLICT.
	ConflictError bool
	// SlowlogSlowerThan is the least duration that SLOWLOG keeps; negative: none is kept.
	SlowlogSlowerThan time.Duration
	// SlowlogMaxLen bounds the entries of SLOWLOG.
	SlowlogMaxLen int
	// BusyReplyThreshold is how long a script may keep other clients waiting, if it has to; 0: for any time.
	BusyReplyThreshold time.Duration
	// OneSlot says that cluster clients are refused keys of several slots.
	OneSlot bool
	// LatencyTracking keeps the histograms that INFO latencystats shows.
	LatencyTracking bool
	// LatencyPercentiles are what it shows of them, 0 to 100.
	LatencyPercentiles []float64
	// Events are the classes of what commands do to keys that is to be told.
	Events events.Class
	// EndpointType is cluster-preferred-endpoint-type.
	EndpointType string
	// MasterNames are the names that SENTINEL knows the cluster by.
	MasterNames []string
	Meters      MeterSettings
	// EnableDebugCommand is yes, no, or local: DEBUG only from loopback.
	EnableDebugCommand string
}

// ShutdownMode says how SHUTDOWN was asked for.
type ShutdownMode struct {
	// Now skips waiting for commands and clients; Force stops even when the store cannot be flushed.
	Now, Force bool
}

// Stopper stops the node.
type Stopper interface {
	// Shutdown waits for the commands that are running, those of the session that asks aside, and returns nil when the
	// node is certain to stop; its clients are cut off soon after. An error says that the node goes on.
	Shutdown(ctx context.Context, s *frontend.Session, mode ShutdownMode) error
	// AbortShutdown cancels a Shutdown that still waits. It reports false when there is none.
	AbortShutdown() bool
}

// Options are the parts that a handler works with.
type Options struct {
	// Table has the commands.
	Table   *Table
	Cluster Cluster
	Config  Config
	// Settings returns the current ones. It is called for every batch and must be cheap.
	Settings func() *Settings
	Clients  Clients
	// UserFile is the file of users; nil: there is none.
	UserFile UserFile
	// UsersChanged is told whenever users have changed, and must not wait; nil: nobody is.
	UsersChanged func()
	// Stopper stops the node.
	Stopper Stopper
	// Renames are what clients call some commands, in order. Table.Renamed has taken all of them.
	Renames []Rename
	// Process tells of the process.
	Process Process
	// Full reports that commands which may need memory are to be refused. It is asked before each of them and must be
	// cheap; nil: never.
	Full func() bool
	// Short reports that the disk is nearly full, and that such commands are to be refused here. It must be cheap, too;
	// nil: never.
	Short func() bool
	// Crowded reports that such commands should wait a little, for room is being made. It must be cheap, too; nil:
	// never.
	Crowded func() bool
	// LongestReply bounds the replies that may name a value again and again, in bytes; 0: 512 MB.
	LongestReply int
	// Usage takes note of the uses of keys that run here; nil: nobody wants to know.
	Usage *usage.Tracker
	// Store tells of the store and what it takes, for INFO.
	Store func() StoreFacts
	// Replicas follow this node. They may be set before the first command; nil: none can.
	Replicas Replicas
	// Follower follows a Redis. It may be set before the first command; nil: there is none.
	Follower Follower
	// Dumps is where SAVE writes files; nil: nowhere.
	Dumps Dumps
	// Moments are what BACKUP reads.
	Moments *backup.Moments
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
	// DiskBytes is what the store takes on disk, CacheBytes what the hot cache holds, HeldBytes what a store in memory
	// does.
	DiskBytes, CacheBytes, HeldBytes int64
	// DiskFree is what the disk has free, DiskShort that it is so little that writes are refused, DiskRefused how many
	// were.
	DiskFree    int64
	DiskShort   bool
	DiskRefused uint64
	// Commits counts those of the store, and Stalls the slow ones. LongestCommit is the slowest without a sync.
	Commits, Stalls uint64
	LongestCommit   time.Duration
	// Changes counts the writes that have changed a key of this node since it started.
	Changes uint64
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

// Dumps is where such files go.
type Dumps interface {
	// Go runs something that the node waits for when it stops. stop ends then.
	Go(run func(stop context.Context))
	// Each visits all that the store holds at one moment, as engine.Store.Moment does.
	Each(visit func(object.Key, *object.Object) error) error
	// Write has write make a file. It takes the place of the earlier one when there is no error.
	Write(write func(io.Writer) error) error
}

// RedisVersion is the version of Redis that clients take the server for.
const RedisVersion = script.Version

// Kindred is the version that the Since of Kindred's own commands names.
const Kindred = "0.1.0"
