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
