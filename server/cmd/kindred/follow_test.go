package main

import (
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

type followJSON struct {
	Masters []struct {
		Node    string   `json:"node"`
		Phase   string   `json:"phase"`
		Offset  int64    `json:"offset"`
		Refused int64    `json:"refused"`
		Reasons []string `json:"reasons"`
		Error   string   `json:"error"`
	} `json:"masters"`
}

const followedPassword = "hard-to-guess"

// caughtUp waits until the cluster has everything that a Redis has written so far.
func (n *node) caughtUp(c *client) (by string) {
	n.t.Helper()
	offset := int64(0)
	for line := range strings.Lines(c.do("INFO", "replication")) {
		if text, ok := strings.CutPrefix(strings.TrimSpace(line), "master_repl_offset:"); ok {
			offset, _ = strconv.ParseInt(text, 10, 64) // it is a number
		}
	}
	await(n.t, "the cluster has caught up", func() bool {
		got := cliJSON[followJSON](n, 0, "follow")
		if len(got.Masters) != 1 {
			return false
		}
		m := got.Masters[0]
		if m.Refused > 0 {
			n.t.Fatalf("something was refused: %+v", m)
		}
		by = m.Node
		return m.Phase == "stream" && m.Offset >= offset
	})
	return by
}

// changes covers every kind of write that must take effect exactly once and in order.
const changes = `
INCR number
RPUSH list x
LPOP list
RENAME ints renamed
RENAME renamed ints
SELECT 3
APPEND other more
SELECT 0
MULTI
INCR number
RPUSH another a
EXEC
XADD stream * f v
MSET a 1 b 2 c 3
DEL a b
PEXPIRE c 100000000
`

// The cluster mirrors a Redis throughout, even when the connection is cut or the following node is killed.
func TestFollow(t *testing.T) {
	t.Parallel()
	from := redisServer(t, t.TempDir(), "--requirepass", followedPassword, "--repl-diskless-sync-delay", "0")
	c := from.client()
	c.all("AUTH " + followedPassword + everyType)
	nodes := []*node{serve(t, filepath.Join(t.TempDir(), "a"))}
	for range 2 {
		nodes = append(nodes, serve(t, filepath.Join(t.TempDir(), "n"), joining(nodes[0])...))
	}
	awaitMembers(t, nodes...)
	url := "redis://" + from.address(0)
	wantText(t, nodes[0].cli(1, "follow", url).err, "NOAUTH")
	secret := "KINDRED_FOLLOW_AUTH=" + followedPassword
	if r := run(t, []string{secret}, "follow", url, "-s", nodes[0].address(0)); r.code != 0 {
		t.Fatalf("%+v", r)
	}
	by := nodes[1].caughtUp(c)
	wantText(t, nodes[2].client().do("INFO", "replication"), "role:slave", "master_link_status:up",
		"master_port:"+strconv.Itoa(from.port))
	for range 20 {
		c.all(changes)
	}
	c.all("CLIENT KILL TYPE replica")
	for range 20 {
		c.all(changes)
	}
	rest := nodes[:0:0]
	for _, n := range nodes {
		if n.logged("node=" + by) {
			n.kill()
		} else {
			rest = append(rest, n)
		}
	}
	if len(rest) != 2 {
		t.Fatalf("%d nodes are left without %s", len(rest), by)
	}
	for range 20 {
		c.all(changes)
	}
	if again := rest[0].caughtUp(c); again == by {
		t.Errorf("the killed node %s follows", by)
	}
	want := from.dataset("AUTH", followedPassword)
	if got := rest[1].dataset(); got != want {
		t.Errorf("there is\n%s\nand not\n%s", got, want)
	}
	rest[1].client().all("SET mine 1")
	if text := rest[1].client().do("BACKUP", "SETTINGS"); strings.Contains(text, followedPassword) {
		t.Error("a copy of the settings has the password")
	}
	rest[0].cli(0, "follow", "--stop")
	wantText(t, rest[1].cli(0, "follow").out, "follows no Redis")
	c.all("SET number 1")
	rest[1].client().want("1", "GET", "mine")
	for _, n := range nodes {
		if n.logged(followedPassword) {
			t.Error("the log has the password")
		}
	}
}
