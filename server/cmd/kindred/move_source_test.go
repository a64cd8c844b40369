package main

import (
	"io"
	"net"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/kindredkv/kindred/internal/testkit"
)

// source starts a Redis or Valkey that sends snapshots at once, and keeps a long backlog.
func source(t *testing.T, kind testkit.Server, dir string, args ...string) *node {
	t.Helper()
	n := &node{t: t, port: freePort(t), log: &output{}, done: make(chan struct{})}
	basics := []string{
		"--port", strconv.Itoa(n.port), "--bind", "127.0.0.1", "--dir", dir, "--save", "",
		"--repl-diskless-sync-delay", "0", "--repl-backlog-size", "64mb",
	}
	n.cmd = exec.Command(kind.Path(t), append(basics, args...)...)
	n.cmd.Stdout, n.cmd.Stderr = n.log, n.log
	n.start()
	await(t, "the server takes clients", func() bool { return n.logged("Ready to accept connections") || n.ended() })
	return n
}

func (n *node) url() string { return "redis://" + n.address(0) }

// field is a field of INFO.
func (c *client) field(name string) string { return c.infoField("default", name) }

func (c *client) infoField(section, name string) string {
	_, rest, _ := strings.Cut(c.do("INFO", section), "\n"+name+":")
	value, _, _ := strings.Cut(rest, "\r")
	return value
}

// replicate makes a server the replica of another, and waits for its link.
func (n *node) replicate(master *node) {
	n.t.Helper()
	c := n.client()
	c.all("REPLICAOF 127.0.0.1 " + strconv.Itoa(master.port))
	await(n.t, "the replica's link is up", func() bool { return c.field("master_link_status") == "up" })
}

// awaitOffset waits until a replica has all that its master has written so far.
func awaitOffset(replica, master *client) {
	goal, _ := strconv.Atoi(master.field("master_repl_offset"))
	await(replica.t, "the replica has caught up", func() bool {
		offset, _ := strconv.Atoi(replica.field("slave_repl_offset"))
		return offset >= goal
	})
}

// relay is a proxy to a server that can hold back the server's output.
type relay struct {
	url  string
	held sync.RWMutex // locked while nothing passes
}

func relayTo(n *node) *relay {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() { _ = l.Close() })
	r := &relay{url: "redis://" + l.Addr().String()}
	go func() {
		for {
			from, err := l.Accept()
			if err != nil {
				return
			}
			go r.pass(from, n.address(0))
		}
	}()
	return r
}

func (r *relay) pass(from net.Conn, address string) {
	defer func() { _ = from.Close() }()
	to, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	go func() {
		_, _ = io.Copy(to, from)
		_ = to.Close()
	}()
	for b := make([]byte, 32<<10); ; {
		n, err := to.Read(b)
		r.held.RLock()
		_, failed := from.Write(b[:n])
		r.held.RUnlock()
		if err != nil || failed != nil {
			return
		}
	}
}

// holding runs a function while nothing passes.
func (r *relay) holding(do func()) {
	r.held.Lock()
	defer r.held.Unlock()
	do()
}

// outlive waits until a TTL of ms milliseconds, starting now, has expired at the server.
func (c *client) outlive(ms int64) {
	c.all("SET timer 1 PX " + strconv.FormatInt(ms, 10))
	await(c.t, "a key has expired", func() bool { return c.do("EXISTS", "timer") == "0" })
}

// moveCluster starts a cluster of three nodes.
func moveCluster(t *testing.T, args ...string) []*node {
	t.Helper()
	nodes := []*node{serve(t, t.TempDir(), args...)}
	for range 2 {
		nodes = append(nodes, serve(t, t.TempDir(), append(joining(nodes[0]), args...)...))
	}
	awaitMembers(t, nodes...)
	return nodes
}
