package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/kindredkv/kindred/internal/testkit"
)

// Keys and fields whose TTL was renewed in time survive, however late the renewal is applied. Readers do not see
// expired keys meanwhile, and expiry resumes after the migration.
func TestFollowLeavesExpiryToTheMaster(t *testing.T) {
	t.Parallel()
	from, nodes := source(t, testkit.Redis8, t.TempDir()), moveCluster(t)
	c, to, link := from.client(), nodes[1].client(), relayTo(from)
	nodes[0].cli(0, "follow", link.url, "--wait")
	link.holding(func() { // all arrives after the first deadlines
		c.all("MULTI\nSET session v PX 1000\nRPUSH list a\nPEXPIRE list 1000\nHSETEX hash PX 1000 FIELDS 1 f v")
		c.all("SET brief v PX 1000\nEXPIRE session 3600\nRPUSH list b\nMOVE list 1\nHPERSIST hash FIELDS 1 f")
		c.all("SELECT 1\nPERSIST list\nSELECT 0\nEXEC")
		c.outlive(1000)
		c.want("0", "EXISTS", "brief")
	})
	nodes[0].cli(0, "follow", "--wait")
	to.want("v", "GET", "session")
	wantSame(t, "after a lag", nodes[1].conn(), from.conn())

	to.all("SET mine v PX 1")
	to.outlive(2000) // longer than expired keys are normally kept
	to.want("0", "EXISTS", "mine")
	to.want("4", "DBSIZE")
	nodes[0].cli(0, "follow", "--stop")
	await(t, "expired keys are removed", func() bool { return to.do("DBSIZE") == "2" })
}

// A new snapshot also removes expired keys, because the stream that follows would build on them.
func TestFollowReplacesExpiredKeys(t *testing.T) {
	t.Parallel()
	first, second := source(t, testkit.Redis7, t.TempDir()), source(t, testkit.Redis7, t.TempDir())
	n := serve(t, t.TempDir())
	n.cli(0, "follow", first.url(), "--wait")
	to := n.client()
	to.all("RPUSH list old\nPEXPIRE list 50")
	to.outlive(50)
	n.cli(0, "follow", second.url(), "--replace", "--wait")
	second.client().all("RPUSH list new")
	n.cli(0, "follow", "--wait")
	to.want("[new]", "LRANGE", "list", "0", "-1")
}

func TestFollowWarnsOfKeysThatASnapshotDeletes(t *testing.T) {
	t.Parallel()
	first, second := source(t, testkit.Redis7, t.TempDir()), source(t, testkit.Redis7, t.TempDir())
	first.client().all("MSET a 1 b 2 c 3")
	second.client().all("SET a 1")
	n := serve(t, t.TempDir())
	n.cli(0, "follow", first.url(), "--wait")
	n.cli(0, "follow", second.url(), "--replace", "--wait")
	wantText(t, n.log.String(), `level=WARN msg="a full resynchronization has deleted keys`, "deleted=2 received=1")
}

func TestFollowFlushesHashesWithExpiredFields(t *testing.T) {
	t.Parallel()
	from, nodes := source(t, testkit.Redis8, t.TempDir(), "--enable-debug-command", "local"), moveCluster(t)
	c, to := from.client(), nodes[1].client()
	nodes[0].cli(0, "follow", from.url(), "--wait")
	c.all("DEBUG SET-ACTIVE-EXPIRE 0\nHSETEX key PX 50 FIELDS 1 f v")
	c.outlive(50)
	c.all("FLUSHALL\nRPUSH key new")
	nodes[0].cli(0, "follow", "--wait")
	to.want("[new]", "LRANGE", "key", "0", "-1")
}

func TestReplicaOfKeepsWhatClientsWrote(t *testing.T) {
	t.Parallel()
	from, other := source(t, testkit.Redis7, t.TempDir()), source(t, testkit.Redis7, t.TempDir())
	from.client().all("SET a old")
	n := serve(t, t.TempDir())
	to := n.client()
	to.want("OK", "REPLICAOF", "127.0.0.1", strconv.Itoa(from.port))
	n.cli(0, "follow", "--wait")
	to.all("MSET a new b new")
	to.want("OK", "REPLICAOF", "127.0.0.1", strconv.Itoa(other.port))
	wantText(t, n.cli(2, "follow", "--wait").err, "clients have written")
	wantText(t, to.do("REPLICAOF", "NO", "ONE"), "FORCE")
	n.cli(0, "follow", "--stop", "--force")
	wantText(t, to.do("REPLICAOF", "127.0.0.1", strconv.Itoa(from.port)), "--replace")
	to.want("[new new]", "MGET", "a", "b")
}

// A full node cannot apply what it receives. It is promoted only when it has, even if the master is gone by then.
func TestReplicaOfNoOneDropsNothing(t *testing.T) {
	t.Parallel()
	from, n := source(t, testkit.Redis7, t.TempDir()), serve(t, "")
	c, to := from.client(), n.client()
	c.all("SET a 1")
	n.cli(0, "follow", from.url(), "--wait")
	to.all("CONFIG SET maxmemory 1")
	c.all("INCR a")
	await(t, "the follower waits", func() bool { return strings.Contains(to.do("FOLLOW", "STATUS"), "OOM") })
	from.kill()
	wantText(t, to.do("REPLICAOF", "NO", "ONE"), "has not caught up")
	to.all("CONFIG SET maxmemory 0")
	await(t, "the node is promoted", func() bool { return to.do("REPLICAOF", "NO", "ONE") == "OK" })
	to.want("2", "GET", "a")
}

func TestReplicaOfWithTLS(t *testing.T) {
	t.Parallel()
	files := func(host string) (cert, key string) {
		c, k := testkit.PEM(t, host)
		return writeFile(t, string(c)), writeFile(t, string(k))
	}
	theirs, theirKey := files("redis.example")
	ours, ourKey := files("kindred.example")
	port := strconv.Itoa(freePort(t))
	from := source(t, testkit.Redis7, t.TempDir(),
		"--tls-port", port, "--tls-cert-file", theirs, "--tls-key-file", theirKey, "--tls-ca-cert-file", ours)
	from.client().all("SET a 1")
	n := serve(t, t.TempDir(),
		"--tls-replication", "yes", "--tls-cert-file", ours, "--tls-key-file", ourKey, "--tls-ca-cert-file", ours)
	c := n.client()
	wantText(t, c.do("REPLICAOF", "127.0.0.1", port), "unknown authority")
	c.all("CONFIG SET tls-ca-cert-file " + theirs + "\nREPLICAOF 127.0.0.1 " + port)
	n.cli(0, "follow", "--wait")
	c.want("1", "GET", "a")
}

func TestFollowAReplica(t *testing.T) {
	t.Parallel()
	master, replica := source(t, testkit.Redis7, t.TempDir()), source(t, testkit.Redis7, t.TempDir())
	replica.replicate(master)
	c, n := master.client(), serve(t, t.TempDir())
	c.all("SELECT 5\nSET first 1")
	awaitOffset(replica.client(), c)
	n.cli(0, "follow", replica.url(), "--wait")
	c.all("SET second 1")
	awaitOffset(replica.client(), c)
	n.cli(0, "follow", "--wait")
	wantSame(t, "following a replica", n.conn(), master.conn())
}

func TestRenamedCommandsAreReplayed(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	conf := strings.Fields("--appendonly yes --appendfsync always --rename-command FLUSHALL wipe")
	from, n := source(t, testkit.Redis7, dir, conf...), serve(t, t.TempDir(), conf...)
	n.cli(0, "follow", from.url(), "--wait")
	from.client().all("SET a 1\nWIPE\nSET b 1")
	n.cli(0, "follow", "--wait")
	n.client().want("[b]", "KEYS", "*")
	from.kill()
	serve(t, dir, conf...).client().want("[b]", "KEYS", "*")
}

func TestFollowNamesWhatItSkips(t *testing.T) {
	t.Parallel()
	from, n := source(t, testkit.Redis8, t.TempDir()), serve(t, t.TempDir(), "--databases", "4")
	c, to := from.client(), n.client()
	c.all("SET plain 1\nSELECT 1\nARSET sparse 0 x\nSELECT 0")
	wantText(t, n.cli(2, "follow", from.url()).err, `"sparse" in database 1`, "array")
	to.want("0", "DBSIZE")
	wantText(t, n.cli(2, "follow", from.url(), "--force", "--wait").err, `"sparse"`)
	c.all("MULTI\nINCR plain\nARSET other 0 x\nEXEC\nSELECT 9\nSET far 1\nSELECT 0\nSET later 1")
	wantText(t, n.cli(2, "follow", "--wait").err, `ARSET "other"`, `SET "far"`, "database 9")
	to.want("[2 (nil) 1]", "MGET", "plain", "far", "later")
	wantText(t, n.cli(2, "follow", "--stop").err, "--force")
	wantText(t, n.cli(2, "follow", "--stop", "--now").err, "--force")
	n.cli(0, "follow", "--stop", "--force")
}

func TestFlushMakesACopyIncomplete(t *testing.T) {
	t.Parallel()
	from, n := source(t, testkit.Redis7, t.TempDir()), serve(t, "")
	n.cli(0, "follow", from.url(), "--wait")
	from.client().all("FLUSHALL\nSET k v")
	n.cli(0, "follow", "--wait")
	n.client().want("OK", "FLUSHALL")
	wantText(t, n.cli(2, "follow", from.url(), "--wait").err, "flushed")

	// --force accepts what is missing, but still waits for what is on its way.
	from.signal(syscall.SIGSTOP)
	wantText(t, n.cli(1, "follow", "--stop", "--force", "-t", "1s").err, "not caught up")
	from.signal(syscall.SIGCONT)
	n.cli(0, "follow", from.url(), "--replace", "--wait")
	n.client().want("v", "GET", "k")

	n.client().all("MULTI\nFLUSHALL\nSET other v\nEXEC")
	wantText(t, n.cli(2, "follow", "--wait").err, "flushed")
}

func TestEvictionMakesACopyIncomplete(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	from := source(t, testkit.Redis7, dir, "--enable-debug-command", "local")
	from.client().all("DEBUG POPULATE 8000 key 400\nSAVE")
	n := serve(t, "", "--maxmemory", "1mb", "--maxmemory-policy", "allkeys-lru")
	wantText(t, n.cli(2, "import", dir, "-t", "1m").out, "evicted")
	wantText(t, n.cli(2, "follow", from.url(), "--replace", "--wait").err, "evicted")
	wantText(t, n.cli(2, "follow", "--stop").err, "--force")
	c := n.client()
	wantText(t, c.do("REPLICAOF", "NO", "ONE"), "evicted")
	c.all("CONFIG SET maxmemory 0")
	n.cli(0, "import", dir, "-t", "1m")
	n.cli(0, "follow", from.url(), "--replace", "--wait")
	c.want("8000", "DBSIZE")
}

// A failover by Sentinel is followed without a new snapshot, which clients' writes would forbid.
func TestFollowThroughSentinelFailover(t *testing.T) {
	t.Parallel()
	master, replica := source(t, testkit.Redis7, t.TempDir()), source(t, testkit.Redis7, t.TempDir())
	replica.replicate(master)
	n := serve(t, t.TempDir())
	n.cli(0, "follow", master.url(), "--wait")
	n.client().all("SET mine 1")
	sentinel := &node{t: t, port: freePort(t), log: &output{}, done: make(chan struct{})}
	conf := writeFile(t, "bind 127.0.0.1\nsentinel monitor m 127.0.0.1 "+strconv.Itoa(master.port)+" 1\n")
	sentinel.cmd = exec.Command(testkit.Redis7.Path(t), conf, "--sentinel", "--port", strconv.Itoa(sentinel.port))
	sentinel.cmd.Stdout, sentinel.cmd.Stderr = sentinel.log, sentinel.log
	sentinel.start()
	await(t, "the Sentinel knows the replica", func() bool { return sentinel.logged("+slave") })
	wantText(t, n.cli(1, "follow", sentinel.url(), "--replace").err, "is a Sentinel", master.address(0))
	s, to := sentinel.client(), n.client()
	await(t, "a failover begins", func() bool { return s.do("SENTINEL", "FAILOVER", "m") == "OK" })
	await(t, "the replica is promoted", func() bool { return sentinel.logged("+promoted-slave") })
	replica.client().all("SET after 1")
	await(t, "the new master is followed", func() bool { return to.field("master_port") == strconv.Itoa(replica.port) })
	n.cli(0, "follow", "--wait")
	to.want("[1 1]", "MGET", "mine", "after")
}

// redisCluster starts two masters, of which the first has all slots but the last, and a replica of the first.
func redisCluster(t *testing.T) (nodes []*node, clients []*client) {
	for i := range 3 {
		n := source(t, testkit.Redis7, t.TempDir(),
			"--cluster-enabled", "yes", "--cluster-replica-no-failover", "yes")
		nodes, clients = append(nodes, n), append(clients, n.client())
		clients[i].all("CLUSTER SET-CONFIG-EPOCH " + strconv.Itoa(i+1))
	}
	clients[0].all("CLUSTER ADDSLOTSRANGE 0 16382")
	clients[1].all("CLUSTER ADDSLOTS 16383")
	for i, c := range clients {
		c.all("CLUSTER MEET 127.0.0.1 " + strconv.Itoa(nodes[(i+1)%3].port))
	}
	for _, c := range clients {
		await(t, "the cluster has formed", func() bool {
			known := c.do("CLUSTER", "NODES")
			return strings.Count(known, "master") == 3 && strings.Contains(c.do("CLUSTER", "INFO"), "state:ok")
		})
	}
	clients[2].all("CLUSTER REPLICATE " + clients[0].do("CLUSTER", "MYID"))
	await(t, "the replica's link is up", func() bool { return clients[2].field("master_link_status") == "up" })
	return nodes, clients
}

func TestFollowRedisCluster(t *testing.T) {
	t.Parallel()
	nodes, clients := redisCluster(t)
	first, second, replica := clients[0], clients[1], clients[2]
	first.all("RPUSH moved a\nRPUSH stays a")
	n := serve(t, t.TempDir())
	n.cli(0, "follow", nodes[0].url(), "--wait")

	slot, target := first.do("CLUSTER", "KEYSLOT", "moved"), second.do("CLUSTER", "MYID")
	second.all("CLUSTER SETSLOT " + slot + " IMPORTING " + first.do("CLUSTER", "MYID"))
	first.all("CLUSTER SETSLOT " + slot + " MIGRATING " + target)
	first.all("MIGRATE 127.0.0.1 " + strconv.Itoa(nodes[1].port) + " moved 0 60000")
	to := n.client()
	to.want("0", "FOLLOW", "WAIT", "60000")
	second.all("CLUSTER SETSLOT " + slot + " NODE " + target + "\nRPUSH moved b")
	first.all("CLUSTER SETSLOT " + slot + " NODE " + target + "\nRPUSH stays b")
	n.cli(0, "follow", "--wait")
	to.want("[a b]", "LRANGE", "moved", "0", "-1")

	awaitOffset(replica, first)
	nodes[0].kill()
	replica.all("CLUSTER FAILOVER TAKEOVER")
	await(t, "the replica takes writes", func() bool { return replica.do("RPUSH", "stays", "c") == "3" })
	second.all("MULTI\nFLUSHALL\nRPUSH moved c\nEXEC")
	n.cli(0, "follow", "--wait")
	to.want("[a b c]", "LRANGE", "stays", "0", "-1")
	to.want("[c]", "LRANGE", "moved", "0", "-1")
}

// The commands of an append-only file see only the file's keys, and expire none.
func TestImportReplaysInIsolation(t *testing.T) {
	t.Parallel()
	var log strings.Builder
	for line := range strings.SplitSeq("SET session v PXAT 1000;PERSIST session;SET gone v PXAT 1000;RPUSH l a;"+
		"MOVE l 1;SADD s x;SUNIONSTORE u s theirs;SET other 1;DEL other;COPY u c DB 1;SELECT 2;FLUSHDB;SET swapped 1;"+
		"SWAPDB 2 3;SET late v PXAT 1000;MOVE late 1;SELECT 1;PERSIST late;RPUSH l b", ";") {
		log.WriteString(encode(strings.Fields(line)...))
	}
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "appendonly.aof"), []byte(log.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	n := serve(t, t.TempDir())
	c := n.client()
	c.all("SADD theirs y\nMSET other mine gone mine\nSELECT 1\nRPUSH l before\nSELECT 2\nSET two 2\nSELECT 0")
	n.cli(0, "import", filepath.Join(dir, "appendonly.aof"))
	c.want("[v mine mine]", "MGET", "session", "other", "gone")
	c.want("[x]", "SMEMBERS", "u")
	c.want("[y]", "SMEMBERS", "theirs")
	for db, want := range map[string]string{"2": "[two]", "3": "[swapped]"} {
		c.all("SELECT " + db)
		c.want(want, "KEYS", "*")
	}
	c.all("SELECT 1")
	c.want("[a b]", "LRANGE", "l", "0", "-1")
	c.want("v", "GET", "late")
	c.want("[x]", "SMEMBERS", "c")
	serve(t, dir, "--appendonly", "yes").client().want("[v (nil)]", "MGET", "session", "gone")
}

// A node that resumes after another has taken over still has the stream in its buffers.
func TestPausedFollowerRepeatsNothing(t *testing.T) {
	t.Parallel()
	from, nodes := source(t, testkit.Redis7, t.TempDir()), moveCluster(t)
	nodes[0].cli(0, "follow", from.url(), "--wait")
	at := slices.IndexFunc(nodes, func(n *node) bool { return n.logged("following a Redis") })
	paused, other, c := nodes[at], nodes[(at+1)%len(nodes)], from.client()
	paused.signal(syscall.SIGSTOP)
	for i := range 200 {
		key := "k" + strconv.Itoa(i)
		c.all("SET " + key + " 0\nINCR " + key + "\nRPUSH list x")
	}
	to := other.client()
	await(t, "another node takes over", func() bool { return to.do("LLEN", "list") == "200" })
	paused.signal(syscall.SIGCONT)
	await(t, "one node follows", func() bool { return strings.Contains(c.do("INFO"), "connected_slaves:1") })
	other.cli(0, "follow", "--wait")
	wantSame(t, "after the pause", other.conn(), from.conn())
}

// The region still stores the copy that a forced placement has left behind, so the sweep finds that key.
func TestFollowLeavesTheKeysOfAnotherHome(t *testing.T) {
	t.Parallel()
	eu, us := twoRegions(t)
	home, to := eu.client(), us.client()
	to.all("SET moved:a v\nSET stale v")
	await(t, "the key is shared", func() bool { return home.do("GET", "moved:a") == "v" })
	us.cli(0, "region", "place", "moved:*", "home", "eu", "--force")
	to.want("[moved:a]", "KEYS", "moved:*")

	from := source(t, testkit.Redis7, t.TempDir())
	from.client().all("SET followed v")
	us.cli(0, "follow", from.url(), "--replace", "--wait")
	wantText(t, us.log.String(), "deleted=1 received=1")
	to.want("[v (nil)]", "MGET", "followed", "stale")
	home.want("v", "GET", "moved:a")
}
