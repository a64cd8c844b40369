package main

import (
	"testing"

	"github.com/kindredkv/kindred/internal/testkit"
)

// The cluster does not copy its own changes back, from its replica or from a replica of that.
func TestFollowRefusesItsOwnReplica(t *testing.T) {
	t.Parallel()
	for _, flags := range [][]string{{"--wait"}, {"--wait", "--as-master"}} {
		from, chained := source(t, testkit.Redis7, t.TempDir()), source(t, testkit.Redis7, t.TempDir())
		c, n := from.client(), serve(t, t.TempDir())
		c.all("SET a 1")
		n.cli(0, append([]string{"follow", from.url()}, flags...)...)
		from.replicate(n)
		await(t, "following fails", func() bool { return n.logged("following a Redis has failed") })
		wantText(t, n.cli(2, "follow").err, from.address(0), "replicates from this cluster")
		chained.replicate(from)
		wantText(t, n.cli(1, "follow", chained.url(), "--replace").err, "replicates from this cluster")

		c.all("REPLICAOF NO ONE\nINCR a")
		n.cli(0, "follow", from.url(), "--wait")
		n.client().want("2", "GET", "a")
	}
}
