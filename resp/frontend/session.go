package frontend

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/acl"
)

// ClusterRules are what cluster-port allows its clients. The zero value stands for a client of another port.
type ClusterRules struct {
	Databases int  // at least 1
	OneSlot   bool // cross-slot-keys no
	// Scope is the keyspace.Scope of the client's node if that has forwarded a script, and otherwise empty.
	Scope string
}

// Persona is the kind of server that a client sees. It depends on the listener that accepted the connection.
type Persona uint8

const (
	// Single presents the whole cluster as one standalone Redis.
	Single Persona = iota
	// Cluster presents the server as a node of a Redis Cluster.
	Cluster
)

// Session is the client-visible state of one connection. While a batch is running, the Handler owns it. Fields that
// other connections can read, as through CLIENT LIST, must be changed inside Update.
type Session struct {
	// ID increases with every connection. It is unique in the cluster if Options.NodeNumber is set; see id.go.
	ID uint64
	// Persona is inherited from the listener.
	Persona Persona
	// RemoteAddr and LocalAddr are as CLIENT LIST shows them: host:port, with brackets around an IPv6 host.
	RemoteAddr, LocalAddr string
	// TLS is true if the connection is encrypted.
	TLS bool
	// Created is when the connection was accepted.
	Created time.Time

	// The fields up to LibVer are written inside Update only.

	// DB is the selected database.
	DB uint8
	// User is the name the client authenticated as, initially "default". Account holds that user's ACL rules; only the
	// handler uses it.
	User    string
	Account *acl.Account
	// Name, LibName and LibVer are the values of CLIENT SETNAME and CLIENT SETINFO.
	Name, LibName, LibVer string

	// Authenticated is true if the client may run commands other than those that authenticate. It starts true if no
	// password is required.
	Authenticated bool
	// Quorum overrides the node's quorum settings for this connection. Zero fields use the node's configuration.
	Quorum ring.Quorum
	// LowestW is the lowest W that the client has ever chosen, or 0.
	LowestW uint8
	// NoEvict and NoTouch are set by CLIENT NO-EVICT and CLIENT NO-TOUCH; written inside Update.
	NoEvict, NoTouch bool
	// Replay is true if the commands come from a replication stream, for which no key counts as expired.
	Replay bool
	// Forwarded is true if another node has admitted the commands, and given them their canonical names. That
	// node also counts them, and shows them to MONITOR.
	Forwarded bool
	// ForwardedRules are those of the cluster-port at which the client of forwarded commands is connected.
	ForwardedRules ClusterRules
	// WaitID identifies the blocking command that another region has forwarded, or is empty.
	WaitID string
	// Deadline returns when the lease of an in-process client ends. It is nil without a lease.
	Deadline func() time.Time
	// Capa has a letter for each capability that the client has declared by CLIENT CAPA; written inside Update.
	Capa string
	// Replica is true if the client is a server that replicates this one; written inside Update.
	Replica bool

	// Channels, Patterns and Shards count the client's subscriptions; written by SetSubscriptions.
	Channels, Patterns, Shards int

	// Tracking is the state of CLIENT TRACKING; written inside Update.
	Tracking Tracking

	// Monitor is true if the client runs MONITOR; written by SetMonitor.
	Monitor bool

	// Multi is true between MULTI and EXEC or DISCARD; written inside Update.
	Multi bool
	// Transaction holds the commands queued since MULTI, and Watched the keys that EXEC must validate; both are written
	// inside Update.
	Transaction Transaction
	Watched     []Watched

	// Out receives the replies, in order. Out.Proto is the connection's protocol version, initially 2; change it with
	// SetProto.
	Out resp.Writer
	// Close ends the connection once Out has been sent.
	Close bool
	// SegmentSize is handler state kept between batches: how many pipelined commands to run at once, adapted to the
	// size of their replies. It is initially 0.
	SegmentSize int
	// Subscriber and Tracker are the handler's state for Pub/Sub and client-side caching, initially nil.
	Subscriber, Tracker any
	// Debugger is the handler's state for SCRIPT DEBUG, or nil.
	Debugger any

	conn     *conn
	replies  ReplyMode
	proto    atomic.Uint32
	lastUsed atomic.Int64           // time of the last I/O or end of a batch, in Unix ms
	command  atomic.Pointer[string] // last command

	mu     sync.Mutex // guards ctx, cancel, gone and the fields written inside Update
	ctx    context.Context
	cancel context.CancelCauseFunc
	gone   error // why ctx is done
}

// Tracking is the client-side caching state that CLIENT LIST shows.
type Tracking struct {
	On        bool
	Broadcast bool
	// Redirect is the id of the client that receives the invalidations, or 0. Broken is true if that client has
	// disconnected.
	Redirect uint64
	Broken   bool
}

// Redirected returns the redir field of CLIENT LIST.
func (t Tracking) Redirected() int64 {
	if !t.On {
		return -1
	}
	return int64(t.Redirect)
}

// Update runs change under the session's lock, for fields that other goroutines read. The handler may read those fields
// without the lock.
func (s *Session) Update(change func()) {
	s.mu.Lock()
	before := s.interests()
	change()
	if now := s.interests(); now != before && s.conn != nil {
		s.conn.server.countInterests(before, now)
	}
	s.mu.Unlock()
}

// SetSubscriptions records the number of channels, patterns and shard channels that the client is subscribed to.
func (s *Session) SetSubscriptions(channels, patterns, shards int) {
	s.Update(func() { s.Channels, s.Patterns, s.Shards = channels, patterns, shards })
	class := normalClass
	if s.Subscriptions() > 0 || s.Monitor {
		class = subscriberClass
	}
	s.setClass(class)
}

// LimitAsReplica gives the client the output limit of replicas, and exempts it from the idle timeout.
func (s *Session) LimitAsReplica() { s.setClass(replicaClass) }

func (s *Session) setClass(class uint32) {
	if s.conn != nil {
		s.conn.class.Store(class)
	}
}

// SetMonitor records whether the client runs MONITOR. Like a subscriber, such a client is exempt from the idle timeout
// and has the Pub/Sub output limit.
func (s *Session) SetMonitor(on bool) {
	s.Update(func() { s.Monitor = on })
	s.SetSubscriptions(s.Channels, s.Patterns, s.Shards)
}

// IsSubscribed reports whether the client has any subscription. Any goroutine may call it.
func (s *Session) IsSubscribed() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.Subscriptions() > 0
}

// Subscriptions returns the total number of the client's subscriptions.
func (s *Session) Subscriptions() int { return s.Channels + s.Patterns + s.Shards }

// Version returns the connection's protocol version, 2 or 3. Any goroutine may call it.
func (s *Session) Version() uint8 { return uint8(s.proto.Load()) }

// SetProto sets the protocol version, 2 or 3, starting with the next reply.
func (s *Session) SetProto(version uint8) {
	s.Out.Proto = version
	s.proto.Store(uint32(version))
}

// SetLastCommand records the full name of the last command for CLIENT LIST. *command must not change afterwards.
func (s *Session) SetLastCommand(command *string) {
	if s.command.Load() != command { // a load is much cheaper than a store
		s.command.Store(command)
	}
}

// Context returns a context that is done when the connection is closed, the client hangs up, or Shutdown stops waiting.
// It is created on first use, so that fast commands do not pay for it.
func (s *Session) Context() context.Context {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx == nil {
		s.ctx, s.cancel = context.WithCancelCause(context.Background())
		if s.gone != nil {
			s.cancel(s.gone)
		}
	}
	return s.ctx
}

// Killed reports whether the server has closed the connection. Context may learn of that later.
func (s *Session) Killed() bool { return s.conn != nil && s.conn.killed.Load() }

// QueryBytes returns the size of the input when the batch began: the batch itself and any bytes after it.
func (s *Session) QueryBytes() int64 {
	if s.conn == nil {
		return 0
	}
	return s.conn.query.Load()
}

// BeginWait marks the batch as blocked on other clients, possibly forever, as in BLPOP. The handler must have copied
// what it needs from the batch; copied is the size of that copy. The replies so far are sent, and Context is done as
// soon as the client hangs up or Shutdown begins. For Shutdown its cause is ErrServerClosed, and the client still gets
// its replies.
func (s *Session) BeginWait(copied int) {
	c := s.conn
	if c == nil {
		return
	}
	c.copied.Store(int64(copied))
	s.Queue(nil) // later pushes must follow the replies so far
	c.blocked.Store(true)
	c.server.blocked.Add(1)
	c.driver.releaseInput()
	if c.hungUp.Load() != 0 || c.killed.Load() {
		c.hangUp()
	} else if c.stopping.Load() {
		c.interrupt(ErrServerClosed)
	}
}

// EndWait ends the blocked state that BeginWait began. Messages that have arrived so far precede the reply, even if
// that is in Out already: a worker must not get a job before the invalidations of what was written for it.
func (s *Session) EndWait() {
	if c := s.conn; c != nil {
		c.pushes.mu.Lock() // later pushes wait for the end of the batch
		c.blocked.Store(false)
		c.pushes.mu.Unlock()
		c.server.blocked.Add(-1)
		reply := s.Out.Buf
		s.Out.Buf = nil
		s.TakePushes()
		s.Queue(nil)
		s.Out.Buf = reply
	}
}

// hangUp cancels Context.
func (s *Session) hangUp() { s.interrupt(context.Canceled) }

func (s *Session) interrupt(cause error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.gone = cause
	if s.cancel != nil {
		s.cancel(cause)
	}
}

// Late reports whether the client's lease has ended.
func (s *Session) Late() bool { return s.Deadline != nil && !time.Now().Before(s.Deadline()) }
