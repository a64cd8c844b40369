package clustertest

import (
	"net"
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// Moment is a place in the work of a node at which its process may be stopped.
type Moment uint8

const (
	// Receiving: bytes have arrived that the process has not seen.
	Receiving Moment = iota
	// Sending: the process is about to write to a connection.
	Sending
	// Running: it is about to run a command, or has just run one. The runner says so: see Stopping.
	Running
	// Moments is how many there are.
	Moments
)

func (m Moment) String() string {
	return [...]string{"receives", "sends", "runs a command"}[m]
}

// stall stops a process in the middle of its work, as SIGSTOP does, or a machine that has other things to do. What it has received, is about to
// send, and has to run, waits until it goes on, and connections stay. Its timers go on, which those of a stopped process do not: they end late
// there, and here what they have to say. Its disk takes what is on its way, for fake time stands still while somebody waits for a lock, and
// some are held while a disk is written to.
type stall struct {
	mu     sync.Mutex    // guards all below
	armed  bool          // the process stops at the moment in question
	at     Moment        // there
	after  int           // when it has passed so many
	lasts  time.Duration // for so long
	resume chan struct{} // closed when the process goes on; nil while it runs
}

// pass waits while the process is stopped.
func (s *stall) pass(m Moment) {
	s.mu.Lock()
	if s.armed && m == s.at {
		if s.after--; s.after < 0 {
			s.stop(s.lasts)
		}
	}
	resume := s.resume
	s.mu.Unlock()
	if resume != nil {
		<-resume
	}
}

// stop stops the process. mu is held.
func (s *stall) stop(lasts time.Duration) {
	s.armed = false
	if s.resume != nil {
		return
	}
	resume := make(chan struct{})
	s.resume = resume
	time.AfterFunc(lasts, func() {
		s.mu.Lock()
		s.resume = nil
		s.mu.Unlock()
		close(resume)
	})
}

// StallAt stops the process of a node for a while when it has passed so many moments of a kind and comes to the next.
func (c *Cluster) StallAt(i int, at Moment, after int, lasts time.Duration) {
	s := &c.Nodes[i].stall
	s.mu.Lock()
	defer s.mu.Unlock()
	s.armed, s.at, s.after, s.lasts = true, at, after, lasts
}

// Stall stops the process of a node at once, for a while.
func (c *Cluster) Stall(i int, lasts time.Duration) {
	s := &c.Nodes[i].stall
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stop(lasts)
}

// Unstall forgets a stop that has not come about.
func (c *Cluster) Unstall(i int) {
	s := &c.Nodes[i].stall
	s.mu.Lock()
	defer s.mu.Unlock()
	s.armed = false
}

// Stalled reports whether the process of a node is stopped.
func (c *Cluster) Stalled(i int) bool {
	s := &c.Nodes[i].stall
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.resume != nil
}

// Pass waits while the process is stopped, and stops it there if it is to be.
func (n *Node) Pass(m Moment) { n.stall.pass(m) }

// Stopping is a runner whose process may be stopped just before it runs a write, and just after.
type Stopping struct {
	Node   *Node
	Runner cluster.Runner
}

// Run is the runner's.
func (s Stopping) Run(access *engine.Access, c *cluster.Command) {
	if c.Mode&cluster.Write == 0 {
		s.Runner.Run(access, c)
		return
	}
	s.Node.Pass(Running)
	s.Runner.Run(access, c)
	s.Node.Pass(Running)
}

// stalledListener and stalledConn are those of a process that may be stopped.
type stalledListener struct {
	net.Listener
	stall *stall
}

func (l stalledListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return stalledConn{c, l.stall}, nil
}

type stalledConn struct {
	net.Conn
	stall *stall
}

func (c stalledConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.stall.pass(Receiving)
	return n, err
}

func (c stalledConn) Write(b []byte) (int, error) {
	c.stall.pass(Sending)
	return c.Conn.Write(b)
}

// Read passes the use of a key on.
func (s Stopping) Read(key object.Key) {
	if users, ok := s.Runner.(coordinator.Users); ok {
		users.Read(key)
	}
}
