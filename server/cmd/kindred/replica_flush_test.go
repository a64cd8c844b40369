package main

import (
	"strconv"
	"testing"

	"github.com/kindredkv/kindred/internal/testkit"
)

// A flush costs the same however many keys it deletes, leaves other databases alone, and keeps concurrent writes.
func TestReplicaGetsFlushes(t *testing.T) {
	t.Parallel()
	nodes := startNodes(t, 3)
	c, other := nodes[1].client(), nodes[2].client()
	other.all("SELECT 1")
	other.fillLarge("", 200)
	replica := startReplica(t, testkit.Redis7, nodes[0])
	at, mset := replica.client(), []string{"MSET"}
	for i := range 2000 {
		mset = append(mset, "key"+strconv.Itoa(i), "v")
	}
	for _, flush := range []string{"FLUSHDB", "FLUSHALL"} {
		c.want("OK", mset...)
		c.replicated(3)
		before := at.infoNumber("slave_repl_offset")
		c.all(flush)
		other.all("RPUSH list a")
		other.replicated(3)
		if sent := at.infoNumber("slave_repl_offset") - before; sent > 2000 {
			t.Errorf("%s: %d bytes", flush, sent)
		}
		wantSame(t, "after "+flush, replica.conn(), nodes[0].conn())
	}
	c.want("OK", mset...)
	c.fillLarge("", 200)
	writers := writeRandomly(nodes, testkit.Seed, 100)
	c.all("FLUSHDB\nFLUSHALL")
	writers.Wait()
	c.replicated(3)
	wantSameState(t, nodes[0], replica, false)
	wantClean(t, replica)
}
