package config

import (
	"fmt"
	"io"
	"log/slog"
	"maps"
	"strings"
	"time"

	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/resp/acl"
	"github.com/kindredkv/kindred/resp/command"
)

// maxPort is the highest TCP port.
const maxPort = 65535

// Config is a complete configuration. Get one from Default or Load: the zero value is not valid. It is plain data and
// safe to copy, but a shared one (see Live) must not be modified. Printing or logging it shows what differs from the
// defaults, with secrets redacted.
//
// Each field holds the directive of the same name, described in own.go or redis.go.
type Config struct {
	// Join lists the seed nodes; it is empty for a node that founds a cluster.
	Join []Seed
	// Ports holds the other ports as configured. Read them through PeerPort, GossipPort, HTTPPort and ClusterPort.
	Ports Ports
	// Console enables the web console on http-port.
	Console bool
	// ClusterName separates clusters that share a network: peers with a different name are rejected.
	ClusterName string
	// NodeID is 40 lower-case hexadecimal digits; empty: generated at the first start and kept in Dir.
	NodeID string
	// Advertise is the host name or address at which clients and peers reach this node; empty: derived from Bind.
	Advertise string
	// Announce overrides Advertise for cluster and Sentinel clients.
	Announce Announce
	// Meters configures COMMANDLOG and slot statistics.
	Meters Meters
	// Zone is the failure domain of this node; replicas go to distinct zones first. Empty is a zone too.
	Zone string
	// Weight multiplies Vnodes: the share of data relative to other nodes.
	Weight int
	// Vnodes is the number of ring tokens per unit of weight.
	Vnodes int
	// Replicas is N, how many nodes hold a key; equal on all nodes.
	Replicas int
	// ReadQuorum is R, how many replicas a read consults. At most Replicas.
	ReadQuorum int
	// WriteQuorum is W, how many replicas confirm a write. At most Replicas.
	WriteQuorum int
	// ConflictPolicy selects how concurrent values are resolved; equal on all nodes.
	ConflictPolicy ConflictPolicy
	// CrossSlotKeys lets cluster clients use keys of several slots at once.
	CrossSlotKeys bool
	// ConflictReply selects the reply to a read of concurrent values.
	ConflictReply ConflictReply
	// MaxSiblings bounds the concurrent values of one cell.
	MaxSiblings int
	// SerialKeys are the glob patterns of the keys whose commands are strictly serializable.
	SerialKeys []string
	// Region is the directives for links to other regions.
	Region Region
	// OrderedWrites has a majority vote on commands that read before they write.
	OrderedWrites bool
	// HedgeDelay is how long to wait for a replica before sending a hedged request. Less than RequestTimeout.
	HedgeDelay time.Duration
	// SlowNodeThreshold is the latency up to which no node is bypassed as slow; 0 means never.
	SlowNodeThreshold time.Duration
	// MaxInFlightCommands limits the work that clients have in the cluster at once; 0 means no limit.
	MaxInFlightCommands int
	// RequestTimeout is how long a command may wait for its quorum.
	RequestTimeout time.Duration
	// MaxClockDrift is how far a node's clock may be ahead of the majority's.
	MaxClockDrift time.Duration
	// RepairRate throttles anti-entropy, in bytes per second; 0 pauses it.
	RepairRate int64
	// HandoffRate throttles this node's transfers during a ring change, in bytes per second; 0 pauses them.
	HandoffRate int64
	// Standby makes a joining node wait until an operator adds it to the ring.
	Standby bool
	// AutoRemove says which in-memory nodes are removed once they have been down for AutoRemoveAfter.
	AutoRemove      AutoRemove
	AutoRemoveAfter time.Duration
	// ReplBacklogSize bounds the memory for the latest changes of large collections and strings.
	ReplBacklogSize int64
	// HintMaxBytes limits the total size of hints.
	HintMaxBytes int64
	// HintMaxAge is the age after which a hint is dropped, provided that other primaries have its data.
	HintMaxAge time.Duration
	// HintRate throttles hinted handoff, in bytes per second; 0 pauses it.
	HintRate int64
	// Secret authenticates peers and encrypts gossip; equal on all nodes. Empty: peers on loopback only.
	Secret Secret
	// OtherSecret is accepted from peers too, while Secret is being changed.
	OtherSecret Secret

	// Port is the plaintext client port; 0: TLS only.
	Port int
	// TLS holds the TLS directives.
	TLS TLS
	// Bind holds the bind directive as configured. Read it through Addresses.
	Bind []string
	// UnixSocket is the path of the Unix socket; empty: none. UnixSocketPerm is its mode, 0 for the system default, and
	// UnixSocketGroup its group, empty for the process's.
	UnixSocket      string
	UnixSocketPerm  int
	UnixSocketGroup string
	// ProtectedMode refuses clients from other machines while RequirePass is empty.
	ProtectedMode bool
	// RequirePass is the default user's password; empty: none.
	RequirePass Secret
	// Dir is the data directory; empty: in memory only.
	Dir string
	// AppendFsync selects when the WAL is synced.
	AppendFsync Fsync
	// MaxMemory limits the data in memory, or all data if Dir is empty, in bytes. 0: no explicit limit.
	MaxMemory int64
	// MaxMemoryPolicy is the eviction policy of an in-memory store.
	MaxMemoryPolicy string
	// MaxClients bounds the client connections.
	MaxClients int
	// Timeout is the idle timeout of client connections, in whole seconds; 0: none.
	Timeout time.Duration
	// TCPKeepAlive is the interval of keep-alive probes; 0: none. Whole seconds.
	TCPKeepAlive time.Duration
	// TCPBacklog is the backlog of listeners.
	TCPBacklog int
	// Databases is the number of databases available to SELECT.
	Databases int
	// ClusterDatabases is how many of them cluster-port has.
	ClusterDatabases int
	// LogLevel is the minimum level that is logged.
	LogLevel LogLevel
	// LogFile is where logs go; empty: standard error.
	LogFile string
	// ProtoMaxBulkLen bounds one argument, in bytes.
	ProtoMaxBulkLen int64
	// ClientOutputBufferLimit limits the replies buffered for a client.
	ClientOutputBufferLimit OutputLimits
	// MinReplicasToWrite is how many other nodes and Redis replicas a write needs to be accepted. A Redis replica
	// counts for MinReplicasMaxLag, in whole seconds, after each acknowledgement. Either is 0 for no such check.
	MinReplicasToWrite int
	MinReplicasMaxLag  time.Duration
	// ReplTimeout is how long a Redis replica may stop acknowledging before it is disconnected.
	ReplTimeout time.Duration
	// ClientQueryBufferLimit bounds the bytes of one command.
	ClientQueryBufferLimit int64
	// SlowlogLogSlowerThan is the SLOWLOG threshold, in whole microseconds; negative: log nothing; 0: log everything.
	SlowlogLogSlowerThan time.Duration
	// SlowlogMaxLen bounds the entries of SLOWLOG.
	SlowlogMaxLen int
	// SlowlogMaxArgs and SlowlogMaxArgBytes bound what an entry keeps of a command.
	SlowlogMaxArgs, SlowlogMaxArgBytes int
	// BusyReplyThreshold bounds the time that a script keeps other clients waiting; 0 is no bound.
	BusyReplyThreshold time.Duration
	// LatencyTracking keeps a histogram of durations for each command.
	LatencyTracking bool
	// LatencyPercentiles are the percentiles, 0 to 100, that INFO latencystats shows.
	LatencyPercentiles []float64
	// NotifyKeyspaceEvents selects the keyspace notifications to publish.
	NotifyKeyspaceEvents pubsub.EventClass
	// ShutdownTimeout limits the wait for running commands at shutdown, in whole seconds.
	ShutdownTimeout time.Duration
	// EnableDebugCommand is yes, no, or local: the DEBUG command only from loopback.
	EnableDebugCommand string

	// ACLFile is the path of the ACL file; empty: none.
	ACLFile string
	// ACLPubSubDefault is the channel permission of new users: allchannels or resetchannels.
	ACLPubSubDefault string
	// ACLLogMaxLen bounds the entries of ACL LOG.
	ACLLogMaxLen int
	// TrackingTableMaxKeys limits the keys tracked for client-side caching; 0: no limit.
	TrackingTableMaxKeys int
	// Users holds the users of `user` lines, which are not in the directive table.
	Users []*acl.User
	// IgnoredUsers holds those of the lines that only restate the default user.
	IgnoredUsers []*acl.User

	// Renames holds the rename-command lines in order. They are not in the directive table, so CONFIG GET omits them.
	Renames []command.Rename

	// inert holds the values of inert directives by name, formatted; replaced, not changed, once the Config is shared.
	inert map[string]string
}

// AutoRemove is no, safe or minority.
type AutoRemove string

const (
	// RemoveNone leaves all removals to operators.
	RemoveNone AutoRemove = "no"
	// RemoveSafely removes nodes if the others have all acknowledged writes, and room for the data.
	RemoveSafely AutoRemove = "safe"
	// RemoveMinority removes nodes whenever most are up.
	RemoveMinority AutoRemove = "minority"
)

// ConflictPolicy is siblings or lww.
type ConflictPolicy string

const (
	// ConflictSiblings keeps concurrent values visible until a write that has seen them.
	ConflictSiblings ConflictPolicy = "siblings"
	// ConflictLWW shows only the newest of concurrent values.
	ConflictLWW ConflictPolicy = "lww"
)

// ConflictReply is newest or error.
type ConflictReply string

const (
	// ReplyNewest replies with the newest of the concurrent values.
	ReplyNewest ConflictReply = "newest"
	// ReplyError replies with -CONFLICT.
	ReplyError ConflictReply = "error"
)

// Fsync is a value of appendfsync.
type Fsync string

const (
	// FsyncAlways acknowledges a write after it is on disk.
	FsyncAlways Fsync = "always"
	// FsyncEverySecond syncs once per second.
	FsyncEverySecond Fsync = "everysec"
	// FsyncNo leaves it to the operating system.
	FsyncNo Fsync = "no"
)

// LogLevel is one of Redis's levels: debug, verbose, notice, warning, nothing.
type LogLevel string

// Level is the level for slog handlers: verbose lies between slog's debug and info, notice is info, and nothing is
// above error.
func (l LogLevel) Level() slog.Level {
	switch l {
	case "debug":
		return slog.LevelDebug
	case "verbose":
		return slog.LevelDebug + 2
	case "warning":
		return slog.LevelWarn
	case "nothing":
		return slog.LevelError + 4
	}
	return slog.LevelInfo
}

// Default returns the configuration of a node that was given no directive.
func Default() Config {
	c := Config{
		Ports: Ports{Peer: Derived, Gossip: Derived, HTTP: Derived, Cluster: Derived}, inert: map[string]string{},
	}
	for i := range table {
		d := &table[i]
		if d.unset {
			continue
		}
		if err := d.set(&c, d.defaultWords()); err != nil {
			panic(fmt.Sprintf("config: default of %s is not a value of it: %v", d.Name, err))
		}
	}
	return c
}

// clone returns a copy that may be changed without changing c.
func (c *Config) clone() *Config {
	next := *c
	// Slices need no copy: they are replaced, never modified.
	next.inert = maps.Clone(c.inert)
	if next.inert == nil {
		next.inert = map[string]string{}
	}
	return &next
}

// String lists the directives that differ from their defaults as `name value` joined by ", ", secrets redacted.
func (c Config) String() string {
	var b strings.Builder
	for _, a := range c.changed() {
		if b.Len() > 0 {
			b.WriteString(", ")
		}
		b.WriteString(a.Key + " " + a.Value.String())
	}
	return b.String()
}

// Format implements fmt.Formatter: every verb prints String, so that none prints a secret.
func (c Config) Format(f fmt.State, _ rune) { _, _ = io.WriteString(f, c.String()) }

// LogValue implements slog.LogValuer: a group of the directives that differ from their defaults, secrets redacted.
func (c Config) LogValue() slog.Value { return slog.GroupValue(c.changed()...) }

// changed returns the directives that differ from their defaults, in the order of the table.
func (c *Config) changed() []slog.Attr {
	defaults := Default()
	var attrs []slog.Attr
	for i := range table {
		d := &table[i]
		value := d.text(c)
		if value == d.text(&defaults) {
			continue
		}
		if d.Secret {
			value = redacted
		}
		attrs = append(attrs, slog.String(d.Name, value))
	}
	return attrs
}
