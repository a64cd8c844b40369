package main

import (
	"testing"

	"github.com/kindredkv/kindred/internal/testkit"
)

// A replica gets no XNACK. What was released must still be claimable there at once.
func TestWayBackOfReleasedEntries(t *testing.T) {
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
