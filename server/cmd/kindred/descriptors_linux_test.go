package main

import (
	"strconv"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// takeDescriptors lowers the limit of open files of a running node until it can open none.
func (n *node) takeDescriptors() (giveBack func()) {
	n.t.Helper()
	prlimit := func(set, get *unix.Rlimit) {
		if err := unix.Prlimit(n.cmd.Process.Pid, unix.RLIMIT_NOFILE, set, get); err != nil {
			n.t.Fatal(err)
		}
	}
	var old unix.Rlimit
	prlimit(nil, &old)
	prlimit(&unix.Rlimit{Cur: 3, Max: old.Max}, nil)
	return func() { prlimit(&old, nil) }
}

const waitsForDescriptor = "the store waits for a file descriptor"

var largeValue = strings.Repeat("x", 1<<20)

// fillSegment writes enough for the store to need a new segment of its log, and returns the number of keys.
func fillSegment(c *client) (keys int) {
	c.t.Helper()
	for ; keys < 18; keys++ {
		c.want("OK", "SET", strconv.Itoa(keys), largeValue)
	}
	return keys
}

func wantLargeValues(c *client, keys int) {
	c.t.Helper()
	for key := range keys {
		if got := c.do("GET", strconv.Itoa(key)); got != largeValue {
			c.t.Errorf("key %d is %.40q", key, got)
		}
	}
}

// A node that has no free file descriptor stops on a signal, and keeps what it has acknowledged.
func TestStopWithoutDescriptors(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		peers   int
		waiting bool // the store waits before the signal, and not only for its last checkpoint
	}{"idle": {}, "waiting": {waiting: true}, "one of three": {peers: 2, waiting: true}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			n := serve(t, dir, "--shutdown-timeout", "3600")
			nodes := []*node{n}
			for range test.peers {
				nodes = append(nodes, serve(t, t.TempDir(), joining(n)...))
			}
			awaitMembers(t, nodes...)
			c, keys := n.client(), 0
			c.want("PONG", "PING")
			n.takeDescriptors()
			if test.waiting {
				keys = fillSegment(c)
				await(t, "the store waits", func() bool { return n.logged(waitsForDescriptor) })
			}
			c.want("OK", "SET", "last", "v")
			n.stop()
			wantText(t, n.log.String(), waitsForDescriptor, "stopped while no file descriptor was free")

			n = launch(t, n.port, "", basics(n.port, dir)...)
			n.ready()
			nodes[0] = n
			awaitMembers(t, nodes...)
			c = n.client()
			c.want("v", "GET", "last")
			wantLargeValues(c, keys)
		})
	}
}

// Connections and the store wait for file descriptors, and continue when there are some.
func TestDescriptorsReturn(t *testing.T) {
	t.Parallel()
	n := serve(t, t.TempDir())
	c := n.client()
	c.want("PONG", "PING")
	giveBack := n.takeDescriptors()
	late := n.client()
	await(t, "the cause is logged", func() bool { return n.logged(syscall.EMFILE.Error()) })
	keys := fillSegment(c)
	await(t, "the store waits", func() bool { return n.logged(waitsForDescriptor) })
	giveBack()
	wantLargeValues(late, keys)
	await(t, "the store continues", func() bool { return n.logged("the store has a file descriptor again") })
	n.stop()
	wantText(t, n.log.String(), "stopped cleanly")
}

// Writers do not wait for a checkpoint that has no file descriptor, because they would hold up all other clients.
func TestWritesAreRefusedWithoutDescriptors(t *testing.T) {
	t.Parallel()
	n := serve(t, t.TempDir(), "--maxmemory", "128mb")
	c := n.client()
	c.want("OK", "SET", "small", "v")
	giveBack := n.takeDescriptors()
	keys, reply := -1, "OK"
	for reply == "OK" && keys < 200 {
		keys++
		reply = c.do("SET", strconv.Itoa(keys), largeValue)
	}
	wantText(t, reply, "MISCONF no file descriptor is free")
	c.want("PONG", "PING")
	wantText(t, c.do("INFO"), "disk_nearly_full:1", "disk_descriptors_missing:1", "disk_directory_missing:0")
	c.want("v", "GET", "small")
	c.want("1", "DEL", "small")

	giveBack()
	await(t, "writes are accepted", func() bool { return c.do("SET", "small", "w") == "OK" })
	wantText(t, c.do("INFO"), "disk_nearly_full:0", "disk_descriptors_missing:0")
	wantLargeValues(c, keys)
	n.stop()
	wantText(t, n.log.String(), "refused until a checkpoint has a file descriptor", "stopped cleanly")
}
