package demo

import (
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/gomodule/redigo/redis"
)

// condition is the state that the demo has put a node in.
type condition string

const (
	serving condition = "serves"
	killed  condition = "killed"
	paused  condition = "paused"
	cutOff  condition = "cut off"
	left    condition = "has left"
)

// node is a process of the demo.
type node struct {
	port    int
	args    []string
	logFile string

	region string       // its name, if the node is a region
	open   atomic.Bool  // the region takes orders
	orders atomic.Int64 // how many it has acknowledged

	mu      sync.Mutex // guards all below
	id      string     // 40 hexadecimal digits; changes when the node rejoins
	state   condition
	process *exec.Cmd
	control io.WriteCloser
	ended   chan struct{} // closed when the process has ended
}

func (n *node) address() string { return net.JoinHostPort(host, strconv.Itoa(n.port)) }

func (n *node) dir() string { return filepath.Join(filepath.Dir(n.logFile), strconv.Itoa(n.port)) }

func (n *node) condition() condition {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.state
}

func (n *node) identity() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.id
}

// observe refreshes the node's id and membership: the user may have made it leave.
func (n *node) observe() {
	if n.condition() != serving && n.condition() != left {
		return
	}
	id, state := field(n, "node_id"), field(n, "node_state")
	n.mu.Lock()
	defer n.mu.Unlock()
	if id != "" {
		n.id = id
	}
	if n.state == serving && state == "removed" {
		n.state = left
	}
}

// newNode describes a node with its data under dir. It joins first, unless that is nil.
func newNode(program []string, dir string, port int, first *node) *node {
	var id [20]byte
	_, _ = rand.Read(id[:]) // it never fails
	n := &node{
		id: hex.EncodeToString(id[:]), port: port, logFile: filepath.Join(dir, fmt.Sprint(port, ".log")), state: killed,
	}
	n.args = append(program[:len(program):len(program)], "--port", strconv.Itoa(port),
		"--dir", filepath.Join(dir, strconv.Itoa(port)), "--bind", host, "--serial-keys", "lock:*")
	if first != nil {
		n.args = append(n.args, "--join", first.address())
	}
	return n
}

// start starts the process in its own process group, so that terminal signals reach only the demo, which stops the
// nodes itself.
func (n *node) start() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	log, err := os.OpenFile(n.logFile, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer func() { _ = log.Close() }() // the child has its own descriptor
	// An existing store keeps its node id.
	args := n.args
	if _, err := os.Stat(n.dir()); errors.Is(err, os.ErrNotExist) {
		args = append(args[:len(args):len(args)], "--node-id", n.id)
	}
	p := exec.Command(args[0], args[1:]...)
	p.Stdout, p.Stderr, p.SysProcAttr = log, log, ownProcessGroup()
	if n.control, err = p.StdinPipe(); err != nil {
		return err
	}
	if err := p.Start(); err != nil {
		return err
	}
	ended := make(chan struct{})
	n.process, n.ended, n.state = p, ended, serving
	go func() {
		_ = p.Wait() // its log has the cause
		n.mu.Lock()
		defer n.mu.Unlock()
		if n.process == p {
			n.state = killed
		}
		close(ended)
	}()
	return nil
}

var errNotNow = errors.New("that cannot be done to the node as it is now")

// do applies an action to the node: kill, pause, cut or back.
func (n *node) do(what string) error {
	n.mu.Lock()
	state, process, control, ended := n.state, n.process, n.control, n.ended
	next, err := state, errNotNow
	switch {
	case what == "kill" && state != killed:
		next, err = killed, process.Process.Kill()
	case what == "pause" && state == serving:
		next, err = paused, process.Process.Signal(syscall.SIGSTOP)
	case what == "cut" && state == serving:
		_, err = io.WriteString(control, controlCut+"\n")
		next = cutOff
	case what == "back" && state == paused:
		next, err = serving, process.Process.Signal(syscall.SIGCONT)
	case what == "back" && state == cutOff:
		_, err = io.WriteString(control, controlHeal+"\n")
		next = serving
	case what == "back" && (state == killed || state == left):
		_ = process.Process.Kill() // it may have exited
		n.mu.Unlock()
		<-ended // wait until it releases its ports
		return n.start()
	}
	if err == nil {
		n.state = next
	}
	n.mu.Unlock()
	return err
}

// end terminates the process. If its data is kept, it first gets time to shut down cleanly.
func (n *node) end(kept bool) {
	n.mu.Lock()
	process, control, ended := n.process, n.control, n.ended
	n.mu.Unlock()
	if process == nil {
		return
	}
	if kept {
		_ = process.Process.Signal(syscall.SIGCONT) // it may have exited
		_ = process.Process.Signal(syscall.SIGTERM)
		select {
		case <-ended:
		case <-time.After(stopTimeout):
		}
	}
	_ = process.Process.Kill()
	<-ended
	_ = control.Close()
}

// stopTimeout limits a node's clean shutdown.
const stopTimeout = 15 * time.Second

// call runs a command on the node over a new connection.
func (n *node) call(timeout time.Duration, command string, args ...any) (any, error) {
	c, err := dial(n, timeout)
	if err != nil {
		return nil, err
	}
	defer func() { _ = c.Close() }() // no command is in flight
	return c.Do(command, args...)
}

func dial(n *node, timeout time.Duration) (redis.Conn, error) {
	return redis.Dial("tcp", n.address(), redis.DialConnectTimeout(timeout), redis.DialReadTimeout(timeout),
		redis.DialWriteTimeout(timeout))
}
