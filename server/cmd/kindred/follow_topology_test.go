package main

import (
	"strconv"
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

// Naming the first address again does not lead back to a master that has been replaced, and has come back empty.
func TestRepeatedFollowKeepsThePromotedReplica(t *testing.T) {
	t.Parallel()
	master, replica := source(t, testkit.Redis7, t.TempDir()), source(t, testkit.Redis7, t.TempDir())
	replica.replicate(master)
	n := serve(t, t.TempDir())
	n.cli(0, "follow", master.url(), "--wait")
	master.kill()
	c, to := replica.client(), n.client()
	c.all("REPLICAOF NO ONE\nINCR a")
	await(t, "the new master is followed", func() bool { return to.do("GET", "a") == "1" })
	n.cli(0, "follow", "--wait")
	redisServerAt(t, master.port, t.TempDir(), "--repl-diskless-sync-delay", "0")

	for _, repeat := range []func(){
		func() { n.cli(0, "follow", master.url()) },
		func() { to.want("OK", "REPLICAOF", "127.0.0.1", strconv.Itoa(master.port)) },
	} {
		repeat()
		want := c.do("INCR", "a")
		wantText(t, n.cli(0, "follow", "--wait").out, replica.address(0))
		to.want(want, "GET", "a")
	}
	wantText(t, n.cli(0, "follow", master.url(), "--replace", "--wait").out, master.address(0))
}

// A failover that happens while the password is wrong is followed once the command is repeated.
func TestRepeatedFollowRemembersReplicas(t *testing.T) {
	t.Parallel()
	master, replica := source(t, testkit.Redis7, t.TempDir()), source(t, testkit.Redis7, t.TempDir())
	replica.replicate(master)
	old, c, n := master.client(), replica.client(), serve(t, t.TempDir())
	old.all("SET a 1")
	n.cli(0, "follow", master.url(), "--wait")
	awaitOffset(c, old)
	c.all("CONFIG SET requirepass new")
	old.all("CONFIG SET requirepass new")
	wantText(t, n.cli(1, "follow", "--stop", "--timeout", "1s").err, "NOAUTH", "--now")

	c.all("CLIENT KILL TYPE normal")
	old.all("CLIENT KILL TYPE normal\nCLIENT KILL TYPE replica")
	await(t, "following fails", func() bool { return n.logged("following a Redis has failed") })
	master.kill()
	c.all("REPLICAOF NO ONE\nINCR a")
	redisServerAt(t, master.port, t.TempDir(), "--requirepass", "new", "--repl-diskless-sync-delay", "0")
	wantText(t, n.cli(0, "follow", "redis://:new@"+master.address(0), "--wait").out, replica.address(0))
	n.client().want("2", "GET", "a")
}
