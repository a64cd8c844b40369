package frontend

import "time"

// Limits bounds the resources that clients may use. Sizes are in bytes and per connection unless noted. A Limits must
// not be modified while in use.
type Limits struct {
	// MaxClients is the maximum number of connections. It must be at least 1.
	MaxClients int
	// Timeout is the idle time after which a connection is closed, checked once a second. 0 disables it.
	Timeout time.Duration
	// KeepAlive is the TCP keep-alive interval for new connections. 0 disables it.
	KeepAlive time.Duration
	// NeedsAuth is true if clients must authenticate. Tight size limits apply until they do.
	NeedsAuth bool
	// ProtectedMode refuses clients from other machines while NeedsAuth is false.
	ProtectedMode bool
	// MaxBulk is the maximum length of one argument (proto-max-bulk-len).
	MaxBulk int64
	// MaxQuery is the maximum size of one command, including parser state (client-query-buffer-limit).
	MaxQuery int64
	// A connection is closed when its unread replies exceed OutputHard, or exceed OutputSoft for longer than
	// OutputSoftFor (client-output-buffer-limit normal). With 0, only MaxMemory bounds them.
	OutputHard, OutputSoft int64
	OutputSoftFor          time.Duration
	// Subscribers is the output limit for Pub/Sub and MONITOR clients (client-output-buffer-limit pubsub).
	Subscribers OutputLimit
	// Replicas is the output limit for the replication stream of a replica (client-output-buffer-limit replica).
	Replicas OutputLimit
	// MaxMemory bounds the input and output buffers of all connections together. Above it the largest connections are
	// closed, as with Redis's maxmemory-clients. It must be at least 1.
	MaxMemory int64
}

// OutputLimit bounds a connection's unread replies. The connection is closed above Hard bytes, or after SoftFor above
// Soft bytes. 0 means no limit.
type OutputLimit struct {
	Hard, Soft int64
	SoftFor    time.Duration
}

// The classes of clients, each with its own output limit.
const (
	normalClass     uint32 = iota
	subscriberClass        // the client has subscriptions or runs MONITOR
	replicaClass
)

// output returns the output limit for a class of clients.
func (l *Limits) output(class uint32) OutputLimit {
	switch class {
	case normalClass:
		return OutputLimit{l.OutputHard, l.OutputSoft, l.OutputSoftFor}
	case subscriberClass:
		return l.Subscribers
	default:
		return l.Replicas
	}
}

// outputLimit returns the limit of a connection's class, raised by its allowance.
func (c *conn) outputLimit(l *Limits) OutputLimit {
	limit, allowance := l.output(c.class.Load()), c.allowance.Load()
	if limit.Hard > 0 {
		limit.Hard += allowance
	}
	if limit.Soft > 0 {
		limit.Soft += allowance
	}
	return limit
}

// Allow lets the client's pending output exceed its limits by so many bytes.
func (s *Session) Allow(bytes int64) {
	if s.conn != nil {
		s.conn.allowance.Store(bytes)
	}
}

// DefaultLimits returns Redis's defaults, plus a bound on the total memory of all connections.
func DefaultLimits() Limits {
	return Limits{
		MaxClients: 10_000, KeepAlive: 300 * time.Second, ProtectedMode: true,
		MaxBulk: 512 << 20, MaxQuery: 1 << 30, MaxMemory: 2 << 30,
		Subscribers: OutputLimit{Hard: 32 << 20, Soft: 8 << 20, SoftFor: time.Minute},
		Replicas:    OutputLimit{Hard: 256 << 20, Soft: 64 << 20, SoftFor: time.Minute},
	}
}
