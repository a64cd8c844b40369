package main

import (
	"testing"

	"github.com/kindredkv/kindred/internal/testkit"
)

// A replica gets no XNACK. What was released must still be claimable there at once.
func TestReplicaGetsReleasedEntries(t *testing.T) {
	n := startNodes(t, 1)[0]
	c := n.client()
	c.fillLarge("", 200)
	c.do("XREADGROUP", "GROUP", "g", "first", "COUNT", "3", "STREAMS", "stream", ">")
	replica := startReplica(t, testkit.Redis7, n)
	c.want("2", "XNACK", "stream", "g", "SILENT", "IDS", "2", "3-1", "1-1")
	c.replicated(1)
	wantClean(t, replica)

	r := replica.client()
	r.want("OK", "REPLICAOF", "NO", "ONE")
	r.want("[1-1 3-1]", "XCLAIM", "stream", "g", "next", "1000000000", "1-1", "2-1", "3-1", "JUSTID")
}

// A Redis 8.8 that loads snapshots from the socket recognizes the repeats of idempotent producers after its promotion.
// Any other replica gets the entries alone.
func TestReplicaGetsIdempotentProducers(t *testing.T) {
	t.Parallel()
	n := startNodes(t, 1)[0]
	c := n.client()
	c.fillLarge("", 200)
	ids := map[[2]string]string{}
	add := func(key, iid string) { ids[[2]string{key, iid}] = c.do("XADD", key, "IDMP", "p", iid, "*", "f", "v") }
	c.all("XGROUP CREATE small g 0 MKSTREAM\nXCFGSET small IDMP-DURATION 9000\nXCFGSET stream IDMP-DURATION 9000")
	add("stream", "before")
	add("small", "before")
	replica := startReplica(t, testkit.Redis8, n, "--repl-diskless-load", "swapdb")
	older := startReplica(t, testkit.Redis7, n)
	add("stream", "after")
	add("small", "after")
	c.all("COPY stream limited\nXCFGSET limited IDMP-MAXSIZE 1")
	add("limited", "evicted")
	add("limited", "kept")
	c.replicated(2)
	wantSameState(t, n, older, false)
	wantClean(t, older)
	wantClean(t, replica)

	r := replica.client()
	r.want("OK", "REPLICAOF", "NO", "ONE")
	r.want(ids[[2]string{"limited", "kept"}], "XADD", "limited", "IDMP", "p", "kept", "*", "f", "v")
	delete(ids, [2]string{"limited", "kept"})
	for message, id := range ids {
		got := r.do("XADD", message[0], "IDMP", "p", message[1], "*", "f", "v")
		if repeat := message[1] != "evicted"; (got == id) != repeat {
			t.Errorf("%s was %s, and is %s at the replica", message, id, got)
		}
	}
}
