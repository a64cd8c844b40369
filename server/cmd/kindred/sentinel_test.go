package main

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/redis/go-redis/v9"
)

// masterAt is how SENTINEL GET-MASTER-ADDR-BY-NAME names a node.
func masterAt(n *node) string { return fmt.Sprintf("[127.0.0.1 %d]", n.port) }

func awaitMaster(t *testing.T, want string, sentinels ...*node) {
	t.Helper()
	for _, n := range sentinels {
		c := n.client()
		await(t, "the master is "+want, func() bool {
			return c.do("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "shop") == want
		})
	}
}

func TestSentinelClients(t *testing.T) {
	t.Parallel()
	nodes := threeNodes(t, "sentinel-master-name shop\n")
	first, second, third := nodes[0], nodes[1], nodes[2]
	awaitMaster(t, masterAt(first), nodes...)
	first.client().want("(nil)", "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "other")
	first.client().want("-ERR No such master with that name", "SENTINEL", "MASTER", "other")
	library := redis.NewFailoverClient(&redis.FailoverOptions{
		MasterName: "shop", SentinelAddrs: []string{first.address(0), second.address(0), third.address(0)},
	})
	defer library.Close()
	if err := library.Set(t.Context(), "k", "before", 0).Err(); err != nil {
		t.Fatal(err)
	}
	subscriber := third.client()
	subscriber.do("SUBSCRIBE", "+switch-master")

	first.kill()
	want := fmt.Sprintf("[message +switch-master shop 127.0.0.1 %d 127.0.0.1 %d]", first.port, second.port)
	if got := subscriber.next(); got != want {
		t.Errorf("the subscriber gets %s, want %s", got, want)
	}
	awaitMaster(t, masterAt(second), second, third)
	await(t, "the library goes on", func() bool { return library.Get(t.Context(), "k").Val() == "before" })
	if flags := third.client().do("SENTINEL", "SENTINELS", "shop"); strings.Count(flags, "s_down") != 1 {
		t.Errorf("the other Sentinels are %s", flags)
	}

	// A node that restarts does not draw the clients back.
	first = launch(t, first.port, "", first.cmd.Args[2:]...)
	first.ready()
	awaitMembers(t, first, second, third)
	awaitMaster(t, masterAt(second), first, second, third)
	subscriber.want("[pong ]", "PING")

	second.client().want("OK", "CONFIG", "SET", "replica-announce-ip", "db.example", "replica-announce-port", "7")
	awaitMaster(t, "[db.example 7]", first, second, third)

	// A node that cannot serve names the likely master for clients that ask no other, and flags it for those that do.
	first.kill()
	second.kill()
	await(t, "it is down", func() bool { return strings.Contains(third.client().do("SENTINEL", "MASTERS"), "s_down") })
	awaitMaster(t, "[db.example 7]", third)
	wantText(t, third.client().do("SENTINEL", "CKQUORUM", "shop"), "-NOQUORUM 1 usable")
}

func TestASentinelNamesNoMasterIfNoneCanServe(t *testing.T) {
	t.Parallel()
	a := serveFile(t, "sentinel-master-name shop\n")
	b := serveFile(t, "sentinel-master-name shop\n", joining(a)...)
	awaitMembers(t, a, b)
	awaitMaster(t, masterAt(a), b)
	a.kill()
	awaitMaster(t, "(nil)", b)
}

func TestAFollowingClusterIsAMasterToClientsThatNeedOne(t *testing.T) {
	t.Parallel()
	url := "redis://" + redisServer(t, t.TempDir(), "--repl-diskless-sync-delay", "0").address(0)
	n := serve(t, t.TempDir())
	wantRole := func(c *client, role string) {
		t.Helper()
		wantText(t, c.do("INFO", "replication"), "role:"+role, "master_link_status:")
		wantText(t, c.do("ROLE"), "["+role)
	}
	n.cli(0, "follow", url, "--as-master")
	wantRole(n.client(), "master")
	n.client().want("OK", "ACL", "SETUSER", "mover", "on", ">secret", "+follow", "+@connection")
	n.cli(0, "follow", url, "--user", "mover", "-a", "secret")
	wantRole(n.client(), "slave")
	wantRole(dial(t, n.address(clusterPort)), "master")
	n.client().do("SENTINEL", "MASTERS")
	wantRole(n.client(), "master")
}

// Lettuce asks only its first Sentinel for the master, but subscribes to a pattern at all of them.
func TestPatternsGetSwitchesOnceAnyNodeIsUsedAsASentinel(t *testing.T) {
	t.Parallel()
	nodes := threeNodes(t, "sentinel-master-name shop\n")
	subscriber := nodes[2].client()
	subscriber.do("PSUBSCRIBE", "*")
	awaitMaster(t, masterAt(nodes[0]), nodes[0])
	nodes[0].kill()
	wantText(t, subscriber.next(), switchText(nodes[0], nodes[1]))
}

func switchText(from, to *node) string {
	return fmt.Sprintf("+switch-master shop 127.0.0.1 %d 127.0.0.1 %d", from.port, to.port)
}

func TestAMasterThatIsCutOffSendsItsClientsAway(t *testing.T) {
	t.Parallel()
	nodes := threeNodes(t, "sentinel-master-name shop\n")
	awaitMaster(t, masterAt(nodes[0]), nodes...)
	application, subscriber := nodes[0].client(), nodes[0].client()
	application.want("OK", "SET", "k", "v")
	subscriber.do("SUBSCRIBE", "+switch-master")
	nodes[1].kill()
	nodes[2].kill()
	wantText(t, subscriber.next(), switchText(nodes[0], nodes[1]))
	application.wantClosed()
	subscriber.want("[pong ]", "PING")
}

// A stopping node has closed its ports, so clients are sent elsewhere while it waits for one that does not read.
func TestAMasterThatHasLeftSendsItsClientsAway(t *testing.T) {
	t.Parallel()
	nodes := threeNodes(t, "sentinel-master-name shop\n")
	awaitMaster(t, masterAt(nodes[0]), nodes...)
	application := nodes[0].client()
	application.want("OK", "SET", "k", "v")
	nodes[1].cli(0, "leave", nodes[0].id(), "-w")
	application.wantClosed()
}

func TestAStoppingNodeIsNoLongerTheMaster(t *testing.T) {
	t.Parallel()
	nodes := threeNodes(t, "sentinel-master-name shop\nshutdown-timeout 3600\n")
	awaitMaster(t, masterAt(nodes[0]), nodes...)
	stuck := nodes[0].client()
	stuck.do("SETRANGE", "k", "999999", "x")
	stuck.send(strings.Repeat(encode("GET", "k"), 100))
	stuck.next()
	nodes[0].signal(syscall.SIGTERM)
	awaitMaster(t, masterAt(nodes[1]), nodes[1:]...)
	if nodes[0].logged("stopped cleanly") {
		t.Error("the node has not waited for its client")
	}
	nodes[0].kill()
}
