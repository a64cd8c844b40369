//go:build linux

package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/gomodule/redigo/redis"
)

// node is one kindred process, running or not, with its network and its disk.
type node struct {
	w       *harness
	index   int
	id      string
	ids     *rand.Rand // source of its node ids
	address string
	disk    *disk
	logFile string
	standby bool // start with --standby yes next time

	mu      sync.Mutex // guards the fields below; never held together with harness.mu
	cmd     *exec.Cmd  // nil if not running
	done    chan struct{}
	stopped string // if set, it may exit by itself with this text in its log
	ending  bool   // its exit is expected
}

const clientPort = "6379"

func newNode(w *harness, index int) (*node, error) {
	n := &node{
		w: w, index: index, address: address(index),
		logFile: filepath.Join(w.folder, logFolder, fmt.Sprintf("n%d.log", index)),
	}
	n.ids = rand.New(rand.NewPCG(w.plan.seed, uint64(index)+1))
	n.drawID()
	if err := w.net.add(index); err != nil {
		return nil, err
	}
	var err error
	n.disk, err = newDisk(w.folder, index)
	return n, err
}

func (n *node) drawID() {
	n.id = fmt.Sprintf("%016x%016x%08x", n.ids.Uint64(), n.ids.Uint64(), n.ids.Uint32())
}

// renew turns a former member into a new node, with an empty disk and a new id.
func (n *node) renew() error {
	n.drawID()
	return n.disk.format()
}

func (n *node) String() string { return fmt.Sprintf("node %d", n.index) }

// server returns the node's client address.
func (n *node) server() string { return n.address + ":" + clientPort }

// args returns the arguments of nsenter that run the node. Writes are synced before they are acknowledged, so a kill or
// power failure may lose none.
func (n *node) args() []string {
	args := []string{
		"--net=" + netnsPath(n.index), "--", n.w.binary, "serve", "--bind", n.address, "--port", clientPort,
		"--dir", n.disk.data(),
		"--protected-mode", "no", "--secret", "chaos", "--node-id", n.id,
		"--appendfsync", "always", "--maxmemory", "32mb", "--serial-keys", n.w.serialKeys,
		"--standby", map[bool]string{true: "yes", false: "no"}[n.standby],
		"--replicas", fmt.Sprint(replicas), "--read-quorum", fmt.Sprint(quorum),
		"--write-quorum", fmt.Sprint(quorum), "--join",
	}
	var seeds []string
	for i := range n.w.plan.nodes {
		seeds = append(seeds, address(i)+":"+clientPort)
	}
	return append(args, strings.Join(seeds, ","))
}

// start starts the process.
func (n *node) start() error { return n.startToStop("") }

// startToStop starts the process with mayStop(why) in effect from the beginning.
func (n *node) startToStop(why string) error {
	out, err := os.OpenFile(n.logFile, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer func() { _ = out.Close() }() // the child has its own descriptor
	cmd := exec.Command("nsenter", n.args()...)
	cmd.Stdout, cmd.Stderr = out, out
	cmd.Env = n.w.environment()
	if err := cmd.Start(); err != nil {
		return err
	}
	done := make(chan struct{})
	n.mu.Lock()
	n.cmd, n.done, n.ending, n.stopped = cmd, done, false, why
	n.mu.Unlock()
	go func() {
		err := cmd.Wait()
		n.ended(cmd, err)
		close(done)
	}()
	return nil
}

// ended records a violation if the process's exit was not expected.
func (n *node) ended(cmd *exec.Cmd, err error) {
	n.mu.Lock()
	said := n.lastLines(20) // once cmd is nil, the next process may write to the log
	if n.cmd == cmd {
		n.cmd = nil
	}
	ending, reason := n.ending, n.stopped
	n.mu.Unlock()
	switch {
	case ending:
	case reason != "" && strings.Contains(said, reason):
		n.w.logf("%s stopped, saying why: %s", n, reason)
	default:
		n.w.violate(violation{Rule: "a node that nobody stopped ended", Text: fmt.Sprintf("%s: %v\n%s", n, err, said)})
	}
}

// lastLines returns the end of the node's log, or the start of a recent panic.
func (n *node) lastLines(count int) string {
	text, err := os.ReadFile(n.logFile)
	if err != nil {
		return err.Error()
	}
	lines := strings.Split(strings.TrimRight(string(text), "\n"), "\n")
	from := max(0, len(lines)-count)
	for i := len(lines) - 1; i >= 0 && i > len(lines)-200; i-- {
		if strings.HasPrefix(lines[i], "panic:") || strings.HasPrefix(lines[i], "fatal error:") {
			from = i
			break
		}
	}
	return strings.Join(lines[from:min(len(lines), from+count)], "\n")
}

// mayStop allows the process to exit by itself, provided that its log contains why.
func (n *node) mayStop(why string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.stopped = why
}

// mayEnd allows the process to exit for any reason, as a node does after leaving.
func (n *node) mayEnd() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.ending = true
}

// mayNotStop cancels mayStop and mayEnd.
func (n *node) mayNotStop() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.stopped, n.ending = "", false
	return nil
}

func (n *node) running() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.cmd != nil
}

// signal sends a signal, unless the process has ended.
func (n *node) signal(s syscall.Signal) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.cmd == nil {
		return nil
	}
	if err := n.cmd.Process.Signal(s); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	return nil
}

// end sends a terminating signal and waits for the process to exit.
func (n *node) end(s syscall.Signal, timeout time.Duration) error {
	n.mu.Lock()
	n.ending = true
	done := n.done
	n.mu.Unlock()
	if err := n.signal(s); err != nil || done == nil {
		return err
	}
	select {
	case <-done:
		return nil
	case <-time.After(timeout):
		return fmt.Errorf("%s does not end by %v within %s", n, s, timeout)
	}
}

func (n *node) kill() error { return n.end(syscall.SIGKILL, time.Minute) }

// stop shuts the node down gracefully.
func (n *node) stop() error {
	if err := n.end(syscall.SIGTERM, time.Minute); err != nil {
		n.w.violate(violation{
			Rule: "a node does not stop when it is told to", Text: err.Error() + "\n" + n.lastLines(20),
		})
		return n.kill()
	}
	return nil
}

// startUnlessRunning restarts the node if it has exited, and waits until it accepts clients.
func (n *node) startUnlessRunning() error {
	if !n.running() {
		if err := n.start(); err != nil {
			return err
		}
	}
	return n.awaitReady()
}

// rollbackDetection bounds how long peers take to tell a node that its disk is an old copy.
const rollbackDetection = 5 * time.Second

// startRolledBack starts the node on an old copy of its disk. Unless the copy is nearly current, the node exits when
// its peers detect that; the next start quarantines the store and bootstraps a new one.
func (n *node) startRolledBack() error {
	if err := n.startToStop("the store was put back to an old copy"); err != nil {
		return err
	}
	for end := time.Now().Add(rollbackDetection); n.running() && time.Now().Before(end); {
		time.Sleep(50 * time.Millisecond)
	}
	if err := n.startUnlessRunning(); err != nil {
		return err
	}
	return n.mayNotStop()
}

// cutPower kills the node, leaving only synced data in the copy of its disk. The node is paused before the copy, so
// that it neither syncs nor acknowledges anything afterwards.
func (n *node) cutPower() error {
	if err := n.signal(syscall.SIGSTOP); err != nil {
		return err
	}
	if err := n.disk.copy(); err != nil {
		return err
	}
	return n.kill()
}

// copyDisk takes a backup of the running node's disk.
func (n *node) copyDisk() error {
	if err := n.signal(syscall.SIGSTOP); err != nil {
		return err
	}
	return errors.Join(n.disk.copy(), n.signal(syscall.SIGCONT))
}

// call sends one command to the node.
func (n *node) call(command string, args ...any) (any, error) {
	conn, err := dial(n.server())
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close() }() // nothing is in flight
	return conn.Do(command, args...)
}

// awaitReady waits until the node accepts clients.
func (n *node) awaitReady() error {
	return n.w.await(n.String()+"  accepts clients", func() error {
		if !n.running() {
			return fmt.Errorf("it ended:\n%s", n.lastLines(20))
		}
		_, err := n.call("PING")
		return err
	})
}

// memberView is one node's view of another.
type memberView struct {
	ID    string `redis:"id"`
	State string `redis:"state"`
	Alive bool   `redis:"alive"`
}

// members returns the node's view of the cluster, by node id.
func (n *node) members() (map[string]memberView, error) {
	reply, err := redis.Values(n.call("RING", "NODES"))
	if err != nil {
		return nil, err
	}
	out := map[string]memberView{}
	for _, r := range reply {
		fields, err := redis.Values(r, nil)
		if err != nil {
			return nil, err
		}
		var s memberView
		if err := redis.ScanStruct(fields, &s); err != nil {
			return nil, err
		}
		out[s.ID] = s
	}
	return out, nil
}

// isMember returns nil if the node reports itself as a member.
func (n *node) isMember() error {
	nodes, err := n.members()
	if err == nil && nodes[n.id].State != "member" {
		err = fmt.Errorf("%s is %s", n, nodes[n.id].State)
	}
	return err
}

// hasForgotten returns nil if the node does not list id, or lists it as removed.
func (n *node) hasForgotten(id string) error {
	nodes, err := n.members()
	if s, ok := nodes[id]; err == nil && ok && s.State != "removed" {
		err = fmt.Errorf("%s is %s to %s", id, s.State, n)
	}
	return err
}
