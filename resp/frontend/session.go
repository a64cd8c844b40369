package frontend

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/quorum"
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/acl"
)

// Persona is what the server presents itself as; the listener that took a connection decides.
type Persona uint8

const (
	// Single is one big Redis.
	Single Persona = iota
	// Cluster is a node of a Redis Cluster.
	Cluster
)

// Session is the state of one connection. While a batch is running it belongs to the Handler, which changes the fields
// on the connection's behalf. Those that CLIENT LIST of other connections shows are changed inside Update.
type Session struct {
	// ID rises with every connection. It is unique in the cluster when the server has a node number: see id.go.
	ID uint64
	// Persona is that of the listener.
	Persona Persona
	// RemoteAddr and LocalAddr are as CLIENT LIST shows them: host:port, with brackets around an IPv6 host.
	RemoteAddr, LocalAddr string
	// TLS says that the connection is encrypted.
	TLS bool
	// Created is when the connection was accepted.
	Created time.Time

	// The fields up to LibVer are written inside Update only.

	// DB is the selected database.
	DB uint8
	// User is the name the client authenticated as, "default" at first. Account, which only the handler uses, is whose rules it obeys.
	User    string
	Account *acl.Account
	// Name, LibName and LibVer are what the client says of itself.
	Name, LibName, LibVer string

	// Authenticated says that the client may do more than authenticate. It starts true where no password is set.
	Authenticated bool
	// Quorum is what the connection asks for; zero fields leave the node's configuration in force.
	Quorum quorum.Choice
	// NoEvict and NoTouch are the client's wishes by CLIENT NO-EVICT and NO-TOUCH; written inside Update.
	NoEvict, NoTouch bool
	// Replay says that the commands are those of a replicated stream, for which nothing has expired.
	Replay bool
	// Capa has a letter for each capability that the client has declared by CLIENT CAPA; written inside Update.
	Capa string
	// Replica says that the client is a server that replicates this one; written inside Update.
	Replica bool

	// Channels, Patterns and Shards are how many of each the client is subscribed to; written by Subscribed.
	Channels, Patterns, Shards int

	// Tracking is how the client is told of keys that change; written inside Update.
	Tracking Tracking

	// Monitor says that the client is told which commands are run; written by Monitors.
	Monitor bool

	// Multi says that the client has sent MULTI, and neither EXEC nor DISCARD since; written inside Update.
	Multi bool
	// Transaction is what it has sent since; written inside Update, as is Watched, the keys that EXEC is to look at.
	Transaction Transaction
	Watched     []Watched

	// Out takes the replies, in order. Out.Proto is the protocol version of the connection, 2 at first; change it by
	// SetProto.
	Out resp.Writer
	// Close ends the connection once Out has been sent.
	Close bool
	// Stretch is the handler's, kept from batch to batch: how many commands it runs at once, by the size of the replies. 0 at first.
	Stretch int
	// Subscriber and Tracker are the handler's, too: what it knows of the client's subscriptions, and of what the client is told of changes. nil at
	// first.
	Subscriber, Tracker any
	// Debugger is the handler's session for SCRIPT DEBUG, nil without one.
	Debugger any

	conn     *conn
	replies  ReplyMode
	proto    atomic.Uint32
	lastUsed atomic.Int64           // Unix milliseconds of the last bytes read or written, or of the end of a batch
	command  atomic.Pointer[string] // last command

	mu     sync.Mutex // guards what Update writes, against readers other than the handler; ctx and cancel
	ctx    context.Context
	cancel context.CancelFunc
	gone   bool // the connection is closed
}

// Tracking is how a client is told of keys that change, as CLIENT LIST shows it.
type Tracking struct {
	On        bool
	Broadcast bool
	// Redirect is the client that is told in its place, 0 for none. Broken says that it is gone.
	Redirect uint64
	Broken   bool
}

// Redirected is what CLIENT LIST shows of Redirect.
func (t Tracking) Redirected() int64 {
	if !t.On {
		return -1
	}
	return int64(t.Redirect)
}

// Update changes the fields that others may look at. The handler itself reads them freely.
func (s *Session) Update(change func()) {
	s.mu.Lock()
	change()
	s.mu.Unlock()
}

// Subscribed notes to how many channels, patterns and sharded channels the client is subscribed.
func (s *Session) Subscribed(channels, patterns, shards int) {
	s.Update(func() { s.Channels, s.Patterns, s.Shards = channels, patterns, shards })
	if s.conn != nil {
		s.conn.subscriber.Store(s.Subscriptions() > 0 || s.Monitor)
	}
}

// Monitors says whether the client is told which commands are run. Like a subscriber it may be silent, and has the bounds of one.
func (s *Session) Monitors(on bool) {
	s.Update(func() { s.Monitor = on })
	s.Subscribed(s.Channels, s.Patterns, s.Shards)
}

// Listens reports whether the client is subscribed to something. Any goroutine may ask.
func (s *Session) Listens() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.Subscriptions() > 0
}

// Subscriptions is to how many channels and patterns of all kinds the client is subscribed.
func (s *Session) Subscriptions() int { return s.Channels + s.Patterns + s.Shards }

// Version is the protocol version of the connection, 2 or 3, for other goroutines than the handler's.
func (s *Session) Version() uint8 { return uint8(s.proto.Load()) }

// SetProto changes the protocol version of replies from the next one on, to 2 or 3.
func (s *Session) SetProto(version uint8) {
	s.Out.Proto = version
	s.proto.Store(uint32(version))
}

// Ran notes the full name of the last command, for CLIENT LIST. The string must not change.
func (s *Session) Ran(command *string) { s.command.Store(command) }

// Context is done when the connection is closed or the client has hung up, and when the server stops without waiting
// any longer. It is made when first asked for, so that quick commands do not pay for it.
func (s *Session) Context() context.Context {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx == nil {
		s.ctx, s.cancel = context.WithCancel(context.Background())
		if s.gone {
			s.cancel()
		}
	}
	return s.ctx
}

// QueryBytes is how many bytes had been received when the batch began: those of the batch, and perhaps of what comes behind.
func (s *Session) QueryBytes() int64 {
	if s.conn == nil {
		return 0
	}
	return s.conn.query.Load()
}

// BeginWait says that the handler goes on with the batch when other clients have done something, perhaps never. It has copied
// what it needs of the batch, so many bytes. The replies so far are sent, and Context ends as soon as the client hangs up or the server begins to stop.
func (s *Session) BeginWait(copied int) {
	c := s.conn
	if c == nil {
		return
	}
	c.copied.Store(int64(copied))
	s.Queue(nil) // what is pushed from here on comes behind it
	c.waiting.Store(true)
	c.server.blocked.Add(1)
	c.link.unload()
	if c.hungUp.Load() != 0 || c.stopping.Load() || c.doomed.Load() {
		c.hangUp()
	}
}

// EndWait ends BeginWait.
func (s *Session) EndWait() {
	if c := s.conn; c != nil {
		c.pushes.mu.Lock() // what is pushed from here on waits
		c.waiting.Store(false)
		c.pushes.mu.Unlock()
		c.server.blocked.Add(-1)
	}
}

// hangUp ends Context.
func (s *Session) hangUp() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.gone = true
	if s.cancel != nil {
		s.cancel()
	}
}
