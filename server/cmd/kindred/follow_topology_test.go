package main

import (
	"strconv"
	"strings"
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

// Each server has its own certificate. One that is refused is named.
func TestFollowThroughFailoverWithTLS(t *testing.T) {
	t.Parallel()
	var certs, keys [2]string
	var both string
	for i, host := range []string{"127.0.0.1", "replica.example"} {
		cert, key := testkit.PEM(t, host)
		certs[i], keys[i], both = writeFile(t, string(cert)), writeFile(t, string(key)), both+string(cert)
	}
	authorities := writeFile(t, both)
	start := func(i int) (server *node, port string) {
		port = strconv.Itoa(freePort(t))
		return source(t, testkit.Redis7, t.TempDir(), "--tls-port", port, "--tls-cert-file", certs[i], "--tls-key-file",
			keys[i], "--tls-ca-cert-file", authorities, "--tls-auth-clients", "no", "--tls-replication", "yes"), port
	}
	master, port := start(0)
	replica, replicaPort := start(1)
	c, url := replica.client(), "rediss://127.0.0.1:"+port
	c.all("REPLICAOF 127.0.0.1 " + port)
	await(t, "the replica's link is up", func() bool { return c.field("master_link_status") == "up" })
	trusting, wary := serve(t, t.TempDir()), serve(t, t.TempDir())
	wantText(t, wary.cli(1, "follow", "rediss://127.0.0.1:"+replicaPort, "--redis-cacert", authorities).err, "x509")
	trusting.cli(0, "follow", url, "--redis-cacert", authorities, "--wait")
	wary.cli(0, "follow", url, "--redis-cacert", certs[0], "--wait")
	master.kill()
	c.all("REPLICAOF NO ONE\nSET a 1")
	to, stuck := trusting.client(), wary.client()
	await(t, "the new master is followed", func() bool { return to.do("GET", "a") == "1" })
	await(t, "the error is shown", func() bool {
		return strings.Contains(stuck.do("FOLLOW", "STATUS"), replicaPort+": tls: failed to verify certificate")
	})
}
