package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
)

// threeNodes starts a cluster.
func threeNodes(t *testing.T, directives string) []*node {
	t.Helper()
	file := "secret nobody-knows\n" + directives
	nodes := []*node{serveFile(t, file)}
	for range 2 {
		nodes = append(nodes, serveFile(t, file, joining(nodes[0])...))
	}
	awaitMembers(t, nodes...)
	return nodes
}

// next reads a reply or a message.
func (c *client) next() string {
	c.t.Helper()
	c.wait()
	reply, err := c.r.reply()
	if err != nil {
		c.t.Fatal(err)
	}
	return reply
}

// wantClosed checks that the server ends the connection.
func (c *client) wantClosed() {
	c.t.Helper()
	await(c.t, "the connection is closed", func() bool {
		_, err := c.Write([]byte(encode("PING")))
		if err == nil {
			_, err = c.r.reply()
		}
		return err != nil
	})
}

func awaitBlocked(t *testing.T, admin *client, id string) {
	t.Helper()
	await(t, "the client is blocked", func() bool {
		return strings.Contains(admin.do("CLIENT", "LIST", "ID", id), " flags=b ")
	})
}

func TestClientsOfAllNodes(t *testing.T) {
	t.Parallel()
	nodes := threeNodes(t, "")
	for _, step := range []struct {
		name string
		run  func(*testing.T, []*node)
	}{
		{"list", listsAllClients}, {"kill", killsAtAllNodes}, {"pause", pausesAllNodes}, {"unblock", unblocksElsewhere},
		{"redirect", redirectsToAnotherNode}, {"invalidate", invalidatesOnce}, {"events", eventsComeFromOneMaster},
		{"flush", flushLeavesNoKeys}, {"frozen", frozenNodeIsLeftOut},
	} {
		t.Run(step.name, func(t *testing.T) { step.run(t, nodes) })
	}
}

func listsAllClients(t *testing.T, nodes []*node) {
	var ids []uint64
	for i := range 30 {
		c := dial(t, nodes[i%3].address(0))
		c.want("OK", "CLIENT", "SETNAME", "worker")
		id, _ := strconv.ParseUint(c.do("CLIENT", "ID"), 10, 53)
		ids = append(ids, id)
	}
	slices.Sort(ids)
	var listed []uint64
	for line := range strings.Lines(dial(t, nodes[0].address(0)).do("CLIENT", "LIST", "NAME", "worker")) {
		id, _ := strconv.ParseUint(strings.TrimPrefix(strings.Fields(line)[0], "id="), 10, 64)
		listed = append(listed, id)
	}
	if !slices.Equal(listed, ids) || len(slices.Compact(ids)) != 30 {
		t.Errorf("the clients are %v, listed are %v", ids, listed)
	}
	if list := dial(t, nodes[0].address(clusterPort)).do("CLIENT", "LIST"); strings.Count(list, "name=worker") != 10 {
		t.Errorf("cluster-port lists %s", list)
	}
}

func killsAtAllNodes(t *testing.T, nodes []*node) {
	admin := dial(t, nodes[0].address(0))
	admin.want("OK", "ACL", "SETUSER", "u", "on", ">p", "+@all")
	var victims []*client
	for _, n := range nodes {
		c := dial(t, n.address(0))
		c.want("OK", "AUTH", "u", "p")
		victims = append(victims, c)
	}
	full := dial(t, nodes[1].address(0))
	full.want("OK", "CONFIG", "SET", "maxclients", "1")
	admin.want("3", "CLIENT", "KILL", "USER", "u")
	full.want("OK", "CONFIG", "SET", "maxclients", "1000")
	byAddress := dial(t, nodes[2].address(0))
	byAddress.want("PONG", "PING")
	dial(t, nodes[0].address(clusterPort)).want("-ERR No such client", "CLIENT", "KILL", byAddress.LocalAddr().String())
	admin.want("OK", "CLIENT", "KILL", byAddress.LocalAddr().String())
	for _, c := range append(victims, byAddress) {
		c.wantClosed()
	}
}

func pausesAllNodes(t *testing.T, nodes []*node) {
	admin, writer := dial(t, nodes[0].address(0)), dial(t, nodes[1].address(0))
	id := writer.do("CLIENT", "ID")
	for _, mode := range []string{"WRITE", "ALL"} {
		admin.want("OK", "CLIENT", "PAUSE", "600000", mode)
		writer.send(encode("SET", "paused", mode))
		if mode == "WRITE" {
			awaitBlocked(t, admin, id)
			admin.want("(nil)", "GET", "paused")
		}
		dial(t, nodes[2].address(0)).want("OK", "CLIENT", "UNPAUSE")
		if got := writer.next(); got != "OK" {
			t.Errorf("SET after the pause: %s", got)
		}
	}
	master := dial(t, nodes[0].address(clusterPort))
	master.want("OK", "CLIENT", "PAUSE", "600000", "WRITE")
	writer.want("OK", "SET", "paused", "elsewhere")
	master.want("OK", "CLIENT", "UNPAUSE")
}

func unblocksElsewhere(t *testing.T, nodes []*node) {
	admin, c := dial(t, nodes[0].address(0)), dial(t, nodes[1].address(0))
	id := c.do("CLIENT", "ID")
	admin.want("0", "CLIENT", "UNBLOCK", id)
	c.send(encode("BLPOP", "empty", "0"))
	awaitBlocked(t, admin, id)
	await(t, "the client is unblocked", func() bool { return admin.do("CLIENT", "UNBLOCK", id, "ERROR") == "1" })
	wantText(t, c.next(), "-UNBLOCKED")
}

// invalidations returns a subscriber for redirected invalidations, and its id.
func invalidations(t *testing.T, n *node) (c *client, id string) {
	c = dial(t, n.address(0))
	id = c.do("CLIENT", "ID")
	c.do("SUBSCRIBE", "__redis__:invalidate")
	return c, id
}

func redirectsToAnotherNode(t *testing.T, nodes []*node) {
	receiver, id := invalidations(t, nodes[0])
	reader, writer := dial(t, nodes[1].address(0)), dial(t, nodes[2].address(0))
	const missing = "-ERR The client ID you want redirect to does not exist"
	reader.want(missing, "CLIENT", "TRACKING", "ON", "REDIRECT", "5")
	dial(t, nodes[1].address(clusterPort)).want(missing, "CLIENT", "TRACKING", "ON", "REDIRECT", id)
	reader.want("OK", "CLIENT", "TRACKING", "ON", "REDIRECT", id)
	reader.do("GET", "cached")
	writer.want("OK", "SET", "cached", "1")
	if got := receiver.next(); got != "[message __redis__:invalidate [cached]]" {
		t.Errorf("the receiver gets %s", got)
	}
	_ = receiver.Close()
	await(t, "the redirection is broken", func() bool {
		reader.do("GET", "cached")
		writer.do("INCR", "cached")
		return strings.Contains(reader.do("CLIENT", "TRACKINGINFO"), "broken_redirect")
	})
}

// A briefly slow node may legitimately cause a second invalidation, so the test looks for one clean round.
func invalidatesOnce(t *testing.T, nodes []*node) {
	receiver, id := invalidations(t, nodes[0])
	tracker, writer := dial(t, nodes[0].address(0)), dial(t, nodes[1].address(0))
	tracker.want("OK", "CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", "once", "REDIRECT", id)
	round := 0
	await(t, "each change invalidates once", func() bool {
		round++
		var keys []string
		for i := range 30 {
			keys = append(keys, fmt.Sprint("once:", round, ":", i, "."))
		}
		for i := 0; i < len(keys); i += 3 {
			writer.want("OK", "SET", keys[i], "v")
			writer.want("OK", "MSET", keys[i+1], "v", keys[i+2], "v")
		}
		var told string
		for slices.ContainsFunc(keys, func(key string) bool { return !strings.Contains(told, key) }) {
			told += receiver.next()
		}
		return strings.Count(told, "once:") == len(keys)
	})
}

func eventsComeFromOneMaster(t *testing.T, nodes []*node) {
	const channel = "__keyevent@0__:set"
	writer := dial(t, nodes[0].address(0))
	writer.want("OK", "CONFIG", "SET", "notify-keyspace-events", "E$")
	defer writer.want("OK", "CONFIG", "SET", "notify-keyspace-events", "")
	subscribe := func(n *node, port int) *client {
		c := dial(t, n.address(port))
		c.do("SUBSCRIBE", channel)
		return c
	}
	var masters, singles []*client
	for _, n := range nodes {
		masters, singles = append(masters, subscribe(n, clusterPort)), append(singles, subscribe(n, 0))
	}
	const keys = 30
	for i := 0; i < keys; i += 3 {
		writer.want("OK", "SET", fmt.Sprint("event", i), "v")
		writer.want("OK", "MSET", fmt.Sprint("event", i+1), "v", fmt.Sprint("event", i+2), "v")
	}
	for _, c := range singles {
		for range keys {
			wantText(t, c.next(), "event")
		}
	}
	writer.do("PUBLISH", channel, "end") // which is no event, and reaches all
	for i, c := range masters {
		var got []string
		for message := c.next(); !strings.HasSuffix(message, " end]"); message = c.next() {
			got = append(got, strings.Trim(strings.Fields(message)[2], "]"))
		}
		own := strings.Fields(strings.Trim(dial(t, nodes[i].address(clusterPort)).do("KEYS", "event*"), "[]"))
		slices.Sort(got)
		if !slices.Equal(got, slices.Sorted(slices.Values(own))) {
			t.Errorf("master %d has the keys %v, and events of %v", i, own, got)
		}
	}
}

func flushLeavesNoKeys(t *testing.T, nodes []*node) {
	var clients []*client
	for _, n := range nodes {
		clients = append(clients, dial(t, n.address(0)))
	}
	for round := range 30 {
		mset := []string{"MSET"}
		for i := range 100 {
			mset = append(mset, fmt.Sprint("flushed", round, i), "v")
		}
		clients[round%3].want("OK", mset...)
		clients[round/3%3].want("OK", "FLUSHALL")
		for _, c := range clients {
			c.want("0", "DBSIZE")
		}
	}
}

func frozenNodeIsLeftOut(t *testing.T, nodes []*node) {
	admin, other := dial(t, nodes[0].address(0)), dial(t, nodes[1].address(0))
	other.want("OK", "CLIENT", "SETNAME", "awake")
	_, id := invalidations(t, nodes[2])
	tracker := dial(t, nodes[0].address(0))
	tracker.want("OK", "CLIENT", "TRACKING", "ON", "BCAST", "REDIRECT", id)
	nodes[2].signal(syscall.SIGSTOP)
	await(t, "the other node is listed", func() bool { return strings.Contains(admin.do("CLIENT", "LIST"), "awake") })
	admin.want("OK", "CLIENT", "UNPAUSE")
	tracker.wantClosed() // its invalidations cannot be delivered
}
