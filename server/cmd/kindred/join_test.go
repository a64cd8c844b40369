package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"
)

// again restarts a stopped node on the same port.
func (n *node) again(dir string, args ...string) *node {
	n.t.Helper()
	return launch(n.t, n.port, "", append([]string{"--port", strconv.Itoa(n.port), "--dir", dir}, args...)...)
}

// TestJoinIsForgotten starts four nodes without join and writes to one. Restarted with join, the others join that one,
// and no client sees data of theirs.
func TestJoinIsForgotten(t *testing.T) {
	t.Parallel()
	three := []string{"--replicas", "3"}
	a := serve(t, t.TempDir(), three...)
	first, last := a.client(), make([]int, 100)
	for i := range last {
		last[i] = 1000
		first.want("OK", "SET", fmt.Sprint("c", i), "1000")
		first.want("OK", "SET", fmt.Sprint("lock", i), "held")
	}
	use := func(c *client, i int) {
		t.Helper()
		// a failed command may still have taken effect
		if reply := c.do("INCR", fmt.Sprint("c", i)); !strings.HasPrefix(reply, "-") {
			n, err := strconv.Atoi(reply)
			if err != nil || n <= last[i] {
				t.Fatalf("INCR answers %s after %d", reply, last[i])
			}
			last[i] = n
		}
		if reply := c.do("SET", fmt.Sprint("lock", i), "taken", "NX"); reply != "(nil)" &&
			!strings.HasPrefix(reply, "-") {
			t.Fatalf("a lock that is held is granted: %s", reply)
		}
	}
	nodes, dirs := []*node{a}, []string{t.TempDir(), t.TempDir(), t.TempDir()}
	for _, dir := range dirs {
		n := serve(t, dir, three...)
		n.stop()
		nodes = append(nodes, n)
	}
	for i, dir := range dirs {
		nodes[i+1] = nodes[i+1].again(dir, append(three, joining(a)...)...)
	}
	var clients []*client
	for _, n := range nodes[1:] {
		n.ready()
		wantText(t, n.log.String(), "an empty standalone cluster")
		clients = append(clients, n.client())
	}
	for all := false; !all; all = members(first) == len(nodes) {
		for i := range last {
			use(clients[i%3], i)
		}
	}
	awaitMembers(t, nodes...)
	for i := range last {
		use(clients[i%3], i)
	}
}

// TestJoinWithOwnKeys starts a node with join that was a separate cluster and has keys. It exits without serving them
// and logs the remedies, also if it meets the others later. If the others have no cluster yet, they join this node's.
func TestJoinWithOwnKeys(t *testing.T) {
	t.Parallel()
	dirs := []string{t.TempDir(), t.TempDir(), t.TempDir()}
	a, own := serve(t, dirs[0]), serve(t, dirs[1])
	own.client().want("OK", "SET", "k", "own")
	own.client().want("OK", "SET", "gone", "own")
	own.client().want("1", "DEL", "gone")
	own.stop()
	why := []string{dirs[1], "with 1 keys", "without join", "move the directory away"}
	own = own.again(dirs[1], joining(a)...)
	if own.wait() == 0 || own.logged("ready for clients") {
		t.Errorf("a node with keys of another cluster has joined")
	}
	wantText(t, own.log.String(), why...)

	a.stop()
	own = own.again(dirs[1], joining(a)...)
	own.ready()
	own.client().want("own", "GET", "k")
	a = a.again(dirs[0])
	if own.wait() == 0 {
		t.Errorf("a node with keys of another cluster has joined later")
	}
	wantText(t, own.log.String(), why...)
	a.ready()
	a.client().want("(nil)", "GET", "k")

	own = own.again(dirs[1])
	own.ready()
	own.client().want("own", "GET", "k")
	own.stop()
	newcomer := serve(t, dirs[2], joining(own)...)
	own = own.again(dirs[1], joining(newcomer)...)
	own.ready()
	awaitMembers(t, own, newcomer)
	newcomer.client().want("own", "GET", "k")
}

// TestOneListForAll gives all nodes the same join list. They form one cluster, or join the one that a listed node
// started on its own and keep its keys.
func TestOneListForAll(t *testing.T) {
	t.Parallel()
	for _, alone := range []bool{false, true} {
		t.Run(fmt.Sprint("one was alone ", alone), func(t *testing.T) {
			t.Parallel()
			var nodes []*node
			var addresses []string
			for range 3 {
				n := &node{t: t, port: freePort(t)}
				nodes, addresses = append(nodes, n), append(addresses, n.address(0))
			}
			list := []string{"--join", strings.Join(addresses, ",")}
			last, dir := 2, t.TempDir()
			if alone {
				nodes[last] = nodes[last].again(dir)
				nodes[last].ready()
				nodes[last].client().want("OK", "SET", "k", "v")
			} else {
				nodes[last] = nodes[last].again(dir, list...)
			}
			for i := range last {
				nodes[i] = nodes[i].again(t.TempDir(), list...)
			}
			for _, n := range nodes {
				n.ready()
			}
			awaitMembers(t, nodes...)
			if alone {
				nodes[last].stop()
				nodes[last] = nodes[last].again(dir, list...)
				nodes[last].ready()
				awaitMembers(t, nodes...)
				nodes[0].client().want("v", "GET", "k")
			}
		})
	}
}

// TestFirstIsNoSeed starts one seed and an unlisted node with the lowest id, and starts the other seed after they have
// met. The cluster still forms.
func TestFirstIsNoSeed(t *testing.T) {
	t.Parallel()
	a, b := &node{t: t, port: freePort(t)}, &node{t: t, port: freePort(t)}
	list := []string{"--join", a.address(0) + "," + b.address(0)}
	id := func(digit string) []string { return append([]string{"--node-id", strings.Repeat(digit, 40)}, list...) }
	other := serve(t, t.TempDir(), id("0")...)
	a = a.again(t.TempDir(), id("1")...)
	await(t, "they meet", func() bool { return a.logged("peer connected") && other.logged("peer connected") })
	b = b.again(t.TempDir(), id("2")...)
	for _, n := range []*node{a, b, other} {
		n.ready()
	}
	awaitMembers(t, a, b, other)
}

// TestDirectoryIsLost wipes a member and starts it without join: it forms its own cluster, and the others accept
// nothing from it. Started with join, it is a member again.
func TestDirectoryIsLost(t *testing.T) {
	t.Parallel()
	for name, flags := range map[string][]string{
		"another id": nil, "the same id": {"--node-id", strings.Repeat("1", 40)},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			a := serve(t, dir, flags...)
			b, c := serve(t, t.TempDir(), joining(a)...), serve(t, t.TempDir(), joining(a)...)
			awaitMembers(t, a, b, c)
			client := b.client()
			for i := range 100 {
				client.want("OK", "SET", fmt.Sprint("c", i), "1000")
			}
			a.kill()
			files, err := filepath.Glob(filepath.Join(dir, "*"))
			for _, f := range files {
				if err == nil {
					err = os.RemoveAll(f)
				}
			}
			if err != nil {
				t.Fatal(err)
			}
			a = a.again(dir, flags...)
			a.ready()
			said := func(n *node) bool { return strings.Contains(problems(n), "with join, on an empty directory") }
			await(t, "all report it", func() bool { return said(a) && said(b) && said(c) })
			// several times as long as the others take to connect
			for begin := time.Now(); time.Since(begin) < 3*time.Second; {
				for i := range 100 {
					got := client.do("GET", fmt.Sprint("c", i))
					if got != "1000" && !strings.HasPrefix(got, "-CLUSTERDOWN ") {
						t.Fatalf("c%d is %s", i, got)
					}
				}
			}
			if got := members(client); got != 2 {
				t.Errorf("there are %d members", got)
			}
			a.stop()
			a = a.again(dir, append(flags, joining(b)...)...)
			a.ready()
			await(t, "it is a member", func() bool { return members(client) == 3 && members(a.client()) == 3 })
			for i := range 100 {
				a.client().want("1000", "GET", fmt.Sprint("c", i))
			}
		})
	}
}
