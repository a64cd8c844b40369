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

// StallPoint is a point in a node's work at which its process can be paused.
type StallPoint uint8

const (
	// Receiving means that bytes have arrived which the process has not seen yet.
	Receiving StallPoint = iota
	// Sending means that the process is about to write to a connection.
	Sending
	// Running is just before or just after a write command runs; see StallingRunner.
	Running
	// StallPoints is the number of stall points.
	StallPoints
)

func (m StallPoint) String() string {
	return [...]string{"receives", "sends", "runs a command"}[m]
}

// stall pauses a process in the middle of its work, as SIGSTOP or an overloaded machine does. Receiving, sending and
// running commands block until it resumes, and connections stay open.
//
// It differs from a real pause in two ways. Timers still fire on time, and only their effects are delayed. Disk writes
// complete, because some locks are held across them and fake time cannot advance while a goroutine waits for a lock.
type stall struct {
	mu     sync.Mutex    // guards the fields below
	armed  bool          // a pause is scheduled
	at     StallPoint    // where it begins
	after  int           // how many times that point is passed first
	lasts  time.Duration // how long it lasts
	resume chan struct{} // closed when the process resumes; nil while it runs
}

// pass begins a pause that is scheduled for this point, and blocks while the process is paused.
func (s *stall) pass(m StallPoint) {
	s.mu.Lock()
	if s.armed && m == s.at {
		s.after--
		if s.after < 0 {
			s.stop(s.lasts)
		}
	}
	resume := s.resume
	s.mu.Unlock()
	if resume != nil {
		<-resume
	}
}

// mayBlock reports whether the process is paused, or will pause at a point.
func (s *stall) mayBlock(m StallPoint) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.resume != nil || (s.armed && m == s.at)
}

// stop pauses the process. The caller holds mu.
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

// StallAt schedules a pause of a node's process: it passes the point `after` times and pauses the next time.
func (c *Cluster) StallAt(i int, at StallPoint, after int, lasts time.Duration) {
	s := &c.Nodes[i].stall
	s.mu.Lock()
	defer s.mu.Unlock()
	s.armed, s.at, s.after, s.lasts = true, at, after, lasts
}

// Stall pauses a node's process immediately.
func (c *Cluster) Stall(i int, lasts time.Duration) {
	s := &c.Nodes[i].stall
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stop(lasts)
}

// Unstall cancels a scheduled pause that has not begun.
func (c *Cluster) Unstall(i int) {
	s := &c.Nodes[i].stall
	s.mu.Lock()
	defer s.mu.Unlock()
	s.armed = false
}

// Stalled reports whether a node's process is paused.
func (c *Cluster) Stalled(i int) bool {
	s := &c.Nodes[i].stall
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.resume != nil
}

// Pass begins a pause that is scheduled for this point, and blocks while the process is paused.
func (n *Node) Pass(m StallPoint) { n.stall.pass(m) }

// StallingRunner wraps a runner so that its process can be paused just before and just after a write.
type StallingRunner struct {
	Node   *Node
	Runner cluster.Runner
}

// Run implements cluster.Runner.
func (s StallingRunner) Run(access *engine.Access, c *cluster.Command) {
	if c.Mode&cluster.Write == 0 {
		s.Runner.Run(access, c)
		return
	}
	s.Node.Pass(Running)
	s.Runner.Run(access, c)
	s.Node.Pass(Running)
}

// RunSimple implements coordinator.SimpleRunner. It must not block, so it leaves the pauses to Run.
func (s StallingRunner) RunSimple(access *engine.SimpleAccess, c *cluster.Command) bool {
	runner, ok := s.Runner.(coordinator.SimpleRunner)
	return ok && !s.Node.stall.mayBlock(Running) && runner.RunSimple(access, c)
}

// DryRun implements coordinator.DryRunner.
func (s StallingRunner) DryRun(c *cluster.Command) func(*engine.Access) {
	if runner, ok := s.Runner.(coordinator.DryRunner); ok {
		return runner.DryRun(c)
	}
	return nil
}

// stalledListener and stalledConn block while their process is paused.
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

// Read reports an access to a key to the wrapped runner.
func (s StallingRunner) Read(key object.Key, absent bool) {
	if users, ok := s.Runner.(coordinator.UsageRecorder); ok {
		users.Read(key, absent)
	}
}
