package main

import (
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// A redis-server replicates the cluster through any node, resumes after a disconnection, and has all data when it is
// promoted.
func TestReplica(t *testing.T) {
	t.Parallel()
	a := serve(t, t.TempDir())
	b := serve(t, filepath.Join(t.TempDir(), "b"), joining(a)...)
	awaitMembers(t, a, b)
	a.client().all(everyType)
	a.client().do("FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('seven',function() return 7 end)")
	to := redisServer(t, t.TempDir())
	c := to.client()
	c.all("REPLICAOF 127.0.0.1 " + strconv.Itoa(b.port))
	equal := func(what string) {
		t.Helper()
		want := a.dataset()
		await(t, "the replica has "+what, func() bool { return to.dataset() == want })
	}
	equal("the snapshot")
	a.client().all(strings.ReplaceAll(changes, "SELECT 0", "SELECT 3\nSET only-there 1\nSELECT 0"))
	equal("what another node changed")
	wantText(t, b.client().do("INFO", "replication"),
		"role:master", "connected_slaves:1", "state=online", "port="+strconv.Itoa(to.port))
	c.all("CLIENT KILL TYPE master")
	a.client().all(changes + "DEL string")
	equal("what was changed while it was away")
	if !to.logged("Successful partial resynchronization") {
		t.Error("it did not go on where it was")
	}
	a.client().all("FLUSHALL\nSET left 1")
	equal("an empty cluster")
	c.all("REPLICAOF NO ONE\nSET mine 1")
	c.want("1", "GET", "left")
	c.want("7", "FCALL", "seven", "0")
}

// redis-cli --rdb gets a file of the whole cluster that redis-server opens.
func TestFileOverTheWire(t *testing.T) {
	t.Parallel()
	n := serve(t, t.TempDir())
	n.client().all(everyType)
	if got, want := redisServer(t, fetchFile(t, n)).dataset(), n.dataset(); got != want {
		t.Errorf("it has\n%s\nand not\n%s", got, want)
	}
}
