package main

import (
	"strconv"
	"strings"
	"testing"

	"github.com/kindredkv/kindred/internal/testkit"
)

// masterOfSlots starts a node of a Redis Cluster, and gives it a range of slots unless that is empty.
func masterOfSlots(t *testing.T, dir, slots string, args ...string) *node {
	n := source(t, testkit.Redis7, dir, append([]string{"--cluster-enabled", "yes"}, args...)...)
	if slots != "" {
		n.client().all("CLUSTER ADDSLOTSRANGE " + slots)
	}
	return n
}

// formCluster introduces nodes to each other, and returns a client of each.
func formCluster(nodes ...*node) (clients []*client) {
	for i, n := range nodes {
		c := n.client()
		c.all("CLUSTER MEET 127.0.0.1 " + strconv.Itoa(nodes[(i+1)%len(nodes)].port))
		clients = append(clients, c)
	}
	for _, c := range clients {
		await(c.t, "the cluster has formed", func() bool {
			known := strings.Count(c.do("CLUSTER", "NODES"), "master")
			return known == len(nodes) && strings.Contains(c.do("CLUSTER", "INFO"), "state:ok")
		})
	}
	return clients
}

// awaitProbes waits until a server has been asked for its slots some more times.
func awaitProbes(c *client, more int) {
	calls := func() int {
		text, _, _ := strings.Cut(c.infoField("commandstats", "cmdstat_cluster|nodes"), ",")
		n, _ := strconv.Atoi(strings.TrimPrefix(text, "calls=")) // 0 before the first
		return n
	}
	goal := calls() + more
	await(c.t, "the master is asked for its slots", func() bool { return calls() >= goal })
}

// Another server has taken the address of the URL. It is copied only on request.
func TestFollowStaysWithItsRedisCluster(t *testing.T) {
	t.Parallel()
	for name, flags := range map[string][]string{"standalone": nil, "cluster": {"--cluster-enabled", "yes"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			master, entry := masterOfSlots(t, t.TempDir(), "0 16383"), masterOfSlots(t, t.TempDir(), "")
			c, n := formCluster(master, entry)[0], serve(t, t.TempDir())
			c.all("SET a 1")
			n.cli(0, "follow", entry.url(), "--wait")
			n.stop()
			c.all("CLUSTER FORGET " + entry.client().do("CLUSTER", "MYID"))
			entry.kill()
			other := redisServerAt(t, entry.port, t.TempDir(), append(flags, "--repl-diskless-sync-delay", "0")...)
			if flags != nil {
				other.client().all("CLUSTER ADDSLOTSRANGE 0 16383")
			}
			n = n.restartWith()
			for range 2 {
				awaitProbes(c, 6)
				wantText(t, n.cli(0, "follow", entry.url(), "--wait").out, master.address(0))
				n.client().want("1", "GET", "a")
			}
		})
	}
}

// A master's address is not enough to be copied, and a cluster is recognized under a new address.
func TestFollowRecognizesItsRedisCluster(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	master, n := masterOfSlots(t, dir, "0 16383"), serve(t, t.TempDir())
	formCluster(master)[0].all("SET a 1\nSAVE")
	n.cli(0, "follow", master.url(), "--wait")
	master.kill()
	other := redisServerAt(t, master.port, t.TempDir(), "--repl-diskless-sync-delay", "0")
	to := n.client()
	await(t, "the server is refused", func() bool { return strings.Contains(to.do("FOLLOW", "STATUS"), "--replace") })
	to.want("1", "GET", "a")

	moved := masterOfSlots(t, dir, "")
	formCluster(moved)[0].all("INCR a")
	to.want("OK", "REPLICAOF", "127.0.0.1", strconv.Itoa(moved.port))
	await(t, "the cluster is followed", func() bool { return to.do("GET", "a") == "2" })

	other.client().all("SET b 1")
	to.want("OK", "REPLICAOF", "127.0.0.1", strconv.Itoa(other.port))
	n.cli(0, "follow", "--wait")
	to.want("[b]", "KEYS", "*")
}

// Only the two masters between which a slot moves know of it.
func TestFollowDoesNotStopWhileASlotMoves(t *testing.T) {
	t.Parallel()
	var nodes []*node
	for _, slots := range []string{"0 0", "1 16382", "16383 16383"} {
		nodes = append(nodes, masterOfSlots(t, t.TempDir(), slots))
	}
	clients, n := formCluster(nodes...), serve(t, t.TempDir())
	from, target, to := clients[1], clients[2], n.client()
	from.all("SET moved 1")
	n.cli(0, "follow", nodes[0].url(), "--wait")
	slot := from.do("CLUSTER", "KEYSLOT", "moved")
	target.all("CLUSTER SETSLOT " + slot + " IMPORTING " + from.do("CLUSTER", "MYID"))
	from.all("CLUSTER SETSLOT " + slot + " MIGRATING " + target.do("CLUSTER", "MYID"))
	from.all("MIGRATE 127.0.0.1 " + strconv.Itoa(nodes[2].port) + " moved 0 60000")
	await(t, "the key is missing", func() bool { return to.do("EXISTS", "moved") == "0" })
	awaitProbes(clients[0], 2)
	wantText(t, to.do("REPLICAOF", "NO", "ONE"), "has not caught up")
	nodes[1].kill()
	nodes[2].kill()
	wantText(t, to.do("REPLICAOF", "NO", "ONE"), "has not caught up")
}

func TestFollowReplacesFunctionsFromARedisCluster(t *testing.T) {
	t.Parallel()
	load := func(c *client, library, function string) {
		c.want(library, "FUNCTION", "LOAD", "#!lua name="+library+"\n"+
			"redis.register_function('"+function+"', function() return '"+library+"' end)")
	}
	nodes := []*node{masterOfSlots(t, t.TempDir(), "0 99"), masterOfSlots(t, t.TempDir(), "100 16383")}
	clients, n := formCluster(nodes...), serve(t, t.TempDir())
	to := n.client()
	load(to, "old", "f")
	load(clients[0], "first", "f")
	load(clients[1], "second", "g")
	n.cli(0, "follow", nodes[0].url(), "--replace", "--wait")
	to.want("first", "FCALL", "f", "0")
	to.want("second", "FCALL", "g", "0")

	load(clients[1], "first", "f")
	n.cli(0, "follow", "--wait")
	load(clients[0], "rival", "g")
	wantText(t, n.cli(2, "follow", "--wait").err, "Function g already exists")
}

// replaceUnaware has the replica of a redisCluster take over from its master, which does not learn of it.
func replaceUnaware(clients []*client) {
	master, other, replica := clients[0], clients[1], clients[2]
	id := replica.do("CLUSTER", "MYID")
	await(master.t, "the replica is known", func() bool {
		return strings.Contains(other.do("CLUSTER", "NODES"), "slave")
	})
	master.all("CLUSTER FORGET " + id)
	replica.all("CLUSTER FAILOVER TAKEOVER")
	await(master.t, "the takeover is known", func() bool { return strings.Contains(other.do("CLUSTER", "SLOTS"), id) })
	await(master.t, "the replica takes writes", func() bool { return replica.do("SET", "a", "new") == "OK" })
}

// A master that is cut off from its cluster does not report its own failover.
func TestFollowAsksTheNamedNodeFirst(t *testing.T) {
	t.Parallel()
	nodes, clients := redisCluster(t)
	named, redirected := serve(t, t.TempDir()), serve(t, t.TempDir())
	named.cli(0, "follow", nodes[1].url(), "--wait")
	redirected.cli(0, "follow", nodes[0].url(), "--wait")
	replaceUnaware(clients)
	redirected.client().want("OK", "REPLICAOF", "127.0.0.1", strconv.Itoa(nodes[1].port))
	for _, to := range []*client{named.client(), redirected.client()} {
		await(t, "the new master is followed", func() bool { return to.do("GET", "a") == "new" })
	}
}

// Masters that disagree about a failover hold up the end only while they do.
func TestFollowStopsAfterADisputedFailover(t *testing.T) {
	t.Parallel()
	nodes, clients := redisCluster(t)
	n := serve(t, t.TempDir())
	n.cli(0, "follow", nodes[0].url(), "--wait")
	replaceUnaware(clients)
	awaitProbes(clients[1], 2)
	to := n.client()
	wantText(t, to.do("REPLICAOF", "NO", "ONE"), "has not caught up")
	nodes[1].kill()
	nodes[0].kill()
	to.want("OK", "REPLICAOF", "127.0.0.1", strconv.Itoa(nodes[2].port))
	await(t, "the new master is followed", func() bool { return to.do("GET", "a") == "new" })
	await(t, "following ends", func() bool { return to.do("REPLICAOF", "NO", "ONE") == "OK" })
}

func TestFollowKeepsItsProgressWhenAnotherClusterIsRefused(t *testing.T) {
	t.Parallel()
	master, other := masterOfSlots(t, t.TempDir(), "0 16383"), masterOfSlots(t, t.TempDir(), "0 16383")
	from, n := formCluster(master)[0], serve(t, t.TempDir())
	n.cli(0, "follow", master.url(), "--wait")
	to := n.client()
	to.all("SET own 1")
	wantText(t, to.do("REPLICAOF", "127.0.0.1", strconv.Itoa(other.port)), "clients have written")
	from.all("SET a 1")
	n.cli(0, "follow", "--wait")
	to.want("[1 1]", "MGET", "a", "own")
}
