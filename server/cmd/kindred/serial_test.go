package main

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/kindredkv/kindred/internal/testkit"
)

const takeLock = "return redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', 600000) and redis.call('INCR', KEYS[2])"

func (c *client) takeLock(owner string) string {
	return c.do("EVAL", takeLock, "2", "lock:report", "lock:token", owner)
}

// TestSerialKeys holds a lock while the nodes are killed, one after the other.
func TestSerialKeys(t *testing.T) {
	t.Parallel()
	nodes := threeZones(t)
	nodes[0].client().want("OK", "CONFIG", "SET", "serial-keys", "lock:* queue:*")
	c := nodes[2].client()
	await(t, "the patterns spread", func() bool { return c.infoField("kindred", "serial_keys") == "lock:* queue:*" })
	if token := c.takeLock("first"); token != "1" {
		t.Fatalf("the token is %q", token)
	}
	wantText := func(got, want string) {
		t.Helper()
		if !strings.Contains(got, want) {
			t.Errorf("no %q in %q", want, got)
		}
	}
	wantText(c.do("SWAPDB", "0", "1"), "not allowed while serial-keys is set")
	wantText(nodes[2].cli(0, "status").out, "Serial keys (lock:* queue:*): 0 slots without a majority.")
	wantText(run(t, nil, "where", "lock:report", "-s", nodes[2].address(0)).out, "It is a serial key, led by ")

	nodes[0].kill()
	c.takeLock("second")
	c.want("first", "GET", "lock:report")

	nodes[1].kill()
	await(t, "no majority", func() bool { return c.infoField("kindred", "serial_slots_without_majority") == "16384" })
	c.want("OK", "QUORUM", "R", "1", "W", "1")
	c.want("1", "SADD", "cart", "tea")
	for _, command := range []string{"SET lock:report x", "MGET cart lock:report", "QUORUM SERIAL -- SCARD cart"} {
		wantText(c.do(strings.Fields(command)...), "CLUSTERDOWN not enough replicas are reachable: a serial key needs")
	}
}

// TestSerialKeysAreNotEvicted fills a standalone cache that holds a lock.
func TestSerialKeysAreNotEvicted(t *testing.T) {
	t.Parallel()
	c := serve(t, "", "--serial-keys", "lock:*", "--maxmemory", "32mb", "--maxmemory-policy", "allkeys-lru").client()
	c.takeLock("first")
	for i := range 1000 {
		c.want("OK", "SET", strconv.Itoa(i), strings.Repeat("x", 100<<10))
	}
	c.want("0", "EXISTS", "0")
	c.want("first", "GET", "lock:report")
}

// TestGuardedWritesAreEvicted fills a cluster's cache by transactions that also use a serial key, in one or two slots.
func TestGuardedWritesAreEvicted(t *testing.T) {
	t.Parallel()
	c := threeZones(t, "--dir", "", "--serial-keys", "lock:*", "--maxmemory", "32mb",
		"--maxmemory-policy", "allkeys-lru")[0].client()
	c.takeLock("first")
	c.want("OK", "QUORUM", "SERIAL", "--", "SET", "ticket", "1")
	c.want("OK", "QUORUM", "SERIAL", "--", "MSET", "a", "1", "b", "1")
	const pages = 600
	for i := range pages {
		page := "page:{" + strconv.Itoa(i) + "}"
		lock := []string{"lock:" + page, "lock:" + strconv.Itoa(-i-1)}[i%2]
		c.want("OK", "MSET", lock, "held", page, strings.Repeat("x", 100<<10))
	}
	if n, err := strconv.Atoi(c.do("DBSIZE")); err != nil || n > pages+pages*2/3 {
		t.Errorf("%d keys are left of %d locks and as many pages: %v", n, pages, err)
	}
	c.want("3", "EXISTS", "ticket", "a", "b")
	c.want("first", "GET", "lock:report")
}

// TestSerialKeysReachRedis checks that a Redis replica gets serial writes at the cost of the change.
func TestSerialKeysReachRedis(t *testing.T) {
	t.Parallel()
	master := threeZones(t, "--serial-keys", "*")[0]
	c, replica := master.client(), startReplica(t, testkit.Redis7, master)
	const element = 10_000
	for range 20 {
		c.do("RPUSH", "queue", strings.Repeat("x", element))
	}
	c.replicated(3)
	before := c.infoNumber("master_repl_offset")
	for range 20 {
		c.want("21", "RPUSH", "queue", "job")
		c.want("OK", "LTRIM", "queue", "0", "19")
		c.replicated(3)
	}
	if sent := c.infoNumber("master_repl_offset") - before; sent > 3*20*element {
		t.Errorf("40 small writes have cost %d bytes", sent)
	}
	wantSameState(t, master, replica, false)
}

// TestExpensiveSerialCommands has commands that are stopped on the event loop, and run again on a worker.
func TestExpensiveSerialCommands(t *testing.T) {
	t.Parallel()
	for i, n := range threeZones(t, "--serial-keys", "*") {
		c := n.client()
		c.want("20001", slices.Concat([]string{"RPUSH", "{a}list"}, slices.Repeat([]string{"x"}, 20_000),
			[]string{"last"})...)
		c.want("20000", "LPOS", "{a}list", "last")
		c.want("OK", "MULTI")
		c.want("QUEUED", "INCR", "{a}n")
		c.want("QUEUED", "LREM", "{a}list", "0", "x")
		c.do("EXEC")
		c.want(strconv.Itoa(i+1), "GET", "{a}n")
		c.want("last", "LPOP", "{a}list")

		c.want("3000001", "SETRANGE", "{a}text", "3000000", "y")
		c.want("3000002", "APPEND", "{a}text", "z")
		if got := c.do("GETDEL", "{a}text"); got != strings.Repeat("\x00", 3_000_000)+"yz" {
			t.Errorf("the string has %d bytes", len(got))
		}
	}
}

// A serial string can grow beyond what one write may change, and is restored all the same.
func TestRestoreOfLongSerialString(t *testing.T) {
	t.Parallel()
	from, dir := serve(t, t.TempDir()), t.TempDir()
	c := from.client()
	const keys, deadline = 100, "4102444800"
	value := strings.Repeat("0123456789x", 3<<20)
	c.want("OK", "SET", "log", value, "EXAT", deadline)
	c.want("OK", "SET", "ordinary", value[:5<<20])
	digests := map[string]string{"log": c.do("DIGEST", "log"), "ordinary": c.do("DIGEST", "ordinary")}
	for i := range keys {
		c.want("OK", "SET", strconv.Itoa(i), "v")
	}
	from.cli(0, "backup", dir)
	from.stop()

	nodes := threeZones(t)
	c = nodes[0].client()
	c.want("OK", "CONFIG", "SET", "serial-keys", "log")
	wantText(t, nodes[0].cli(0, "restore", dir).out, "102 keys written")
	c.want(strconv.Itoa(keys+2), "DBSIZE")
	c.want(deadline, "EXPIRETIME", "log")
	for key, digest := range digests {
		nodes[1].client().want(digest, "DIGEST", key)
	}

	c.want("OK", "SET", "ordinary", "newer")
	wantText(t, nodes[0].cli(0, "restore", dir, "--keep").out, "0 keys written, 102 kept")
	c.want("newer", "GET", "ordinary")
}
