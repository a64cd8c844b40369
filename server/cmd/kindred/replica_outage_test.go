package main

import (
	"strconv"
	"strings"
	"testing"

	"github.com/kindredkv/kindred/internal/testkit"
)

// A Redis replica has a key that its node has missed. That node is then the only one left.
func TestAReplicaKeepsItsDataWithoutAQuorum(t *testing.T) {
	t.Parallel()
	nodes, dirs := []*node{}, []string{t.TempDir(), t.TempDir(), t.TempDir()}
	nodes = append(nodes, serve(t, dirs[0]))
	for _, dir := range dirs[1:] {
		nodes = append(nodes, serve(t, dir, joining(nodes[0])...))
	}
	awaitMembers(t, nodes...)
	nodes[2].stop()
	nodes[0].client().all("SET key value")
	replica := source(t, testkit.Redis7, t.TempDir())
	replica.replicate(nodes[0])
	nodes[0].kill()
	nodes[1].kill()

	alone, c := nodes[2].again(dirs[2]), replica.client()
	c.all("REPLICAOF 127.0.0.1 " + strconv.Itoa(alone.port))
	up := func() bool { return c.field("master_link_status") == "up" }
	await(t, "the node has answered", func() bool { return replica.logged("NOMASTERLINK") || up() })
	if got := c.do("EXISTS", "key"); got != "1" || up() {
		t.Fatalf("EXISTS is %s, and the link is up: %v", got, up())
	}
	if got := alone.client().do("FLUSHALL"); !strings.Contains(got, "CLUSTERDOWN") {
		t.Errorf("FLUSHALL, which cannot delete the key, is %s", got)
	}

	nodes[1].again(dirs[1])
	await(t, "the replica's link is up", up)
	if got := c.do("EXISTS", "key"); got != "1" {
		t.Errorf("with a quorum, EXISTS is %s", got)
	}
}

// The nodes that are left are a quorum, but some slots have fewer than R primaries among them.
func TestAReplicaKeepsItsDataWhileSlotsLackPrimaries(t *testing.T) {
	t.Parallel()
	const keys = 300
	for _, outage := range []struct{ r, down int }{{r: 1, down: 3}, {r: 2, down: 2}} {
		t.Run("R="+strconv.Itoa(outage.r), func(t *testing.T) {
			nodes := startNodes(t, 5)
			c := nodes[0].client()
			for i := range keys {
				c.want("OK", "SET", strconv.Itoa(i), "value")
			}
			replica := startReplica(t, testkit.Redis7, nodes[0])
			copied := replica.client()
			await(t, "the replica has the keys", func() bool { return copied.do("DBSIZE") == strconv.Itoa(keys) })
			c.all("CONFIG SET read-quorum " + strconv.Itoa(outage.r))
			copied.all("REPLICAOF NO ONE")
			for _, n := range nodes[len(nodes)-outage.down:] {
				n.kill()
			}
			await(t, "the nodes are down", func() bool { return members(c) == len(nodes)-outage.down })

			copied.all("REPLICAOF 127.0.0.1 " + strconv.Itoa(nodes[0].port))
			await(t, "the node has answered", func() bool {
				return replica.logged("NOMASTERLINK") || copied.field("master_link_status") == "up" ||
					c.infoNumber("sync_full") > 2
			})
			if got := c.infoNumber("sync_full"); got != 1 {
				t.Errorf("%d snapshots have begun during the outage", got-1)
			}
			copied.want(strconv.Itoa(keys), "DBSIZE")
		})
	}
}
