package main

import (
	"crypto/rand"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/kindredkv/kindred/internal/testkit"
)

func (c *client) awaitWritable(want bool) {
	c.t.Helper()
	await(c.t, "min-replicas-to-write has taken effect", func() bool {
		return strings.Contains(c.do("SET", "k", "v"), "NOREPLICAS") != want
	})
}

// withoutReplicas is what a server answers that needs a replica and has none.
func withoutReplicas(n *node) (transcript []string) {
	c, queued := n.client(), n.client()
	queued.all("SET k v\nMULTI\nSET k queued")
	c.all("CONFIG SET min-replicas-to-write 1")
	transcript = append(transcript, queued.do("EXEC"), c.field("min_slaves_good_slaves"))
	for _, shebang := range []string{"#!lua", "#!lua flags=no-writes"} {
		transcript = append(transcript, c.do("EVAL", shebang+"\nreturn 1", "1", "k"))
	}
	for line := range strings.SplitSeq("SET k new;MSET a 1 b 2;DEL k;FLUSHALL;BLPOP l 1;GET k;PUBLISH c m;"+
		"MULTI;SET k new;EXEC;MULTI;GET k;EXEC;EVAL return(redis.call('GET','k')) 0;"+
		"EVAL return(redis.pcall('SET','k','new')) 0;EVAL return(redis.pcall('SET',KEYS[1],'new')) 1 k;GET k;"+
		"CONFIG SET min-replicas-max-lag 0;SET k new", ";") {
		transcript = append(transcript, line+": "+c.do(strings.Fields(line)...))
	}
	return append(transcript, c.field("min_slaves_good_slaves"))
}

func TestWritesWithoutReplicasAreRefusedAsByRedis(t *testing.T) {
	t.Parallel()
	want := withoutReplicas(startServer(t, testkit.Redis8))
	for i, got := range withoutReplicas(serve(t, "")) {
		if got != want[i] {
			t.Errorf("step %d: %s; Redis has %s", i, got, want[i])
		}
	}
}

func TestMinReplicasCountsNodesAndReplicas(t *testing.T) {
	t.Parallel()
	nodes := moveCluster(t, "--min-replicas-to-write", "3", "--min-replicas-max-lag", "2")
	c := nodes[0].client()
	c.all("SET k v")
	replica := startReplica(t, testkit.Redis7, nodes[1])
	await(t, "the replica counts", func() bool { return c.field("min_slaves_good_slaves") == "3" })
	replica.signal(syscall.SIGSTOP)
	c.awaitWritable(false)
	replica.signal(syscall.SIGCONT)
	c.awaitWritable(true)
}

func TestASilentReplicaIsDisconnectedAndResumes(t *testing.T) {
	t.Parallel()
	n := serve(t, "")
	c, replica := n.client(), startReplica(t, testkit.Redis7, n)
	c.all("SET k before")
	c.replicated(1)
	replica.signal(syscall.SIGSTOP)
	c.all("CONFIG SET repl-timeout 1")
	await(t, "it is disconnected", func() bool { return c.field("connected_slaves") == "0" })
	c.all("CONFIG SET repl-timeout 60\nSET k meanwhile")
	replica.signal(syscall.SIGCONT)
	c.replicated(1)
	replica.client().want("meanwhile", "GET", "k")
	if got := c.field("sync_full"); got != "1" {
		t.Errorf("it took %s snapshots", got)
	}
}

// A node that follows a Redis applies its stream however few replicas it has, and counts the bytes of both directions.
func TestReplicationThroughANode(t *testing.T) {
	t.Parallel()
	const size = 10_000
	from, n := source(t, testkit.Redis7, t.TempDir(), "--rdbcompression", "no"), serve(t, "")
	c := n.client()
	c.all("CONFIG SET min-replicas-to-write 2")
	from.client().all("SET snapshot " + strings.Repeat("x", size))
	n.cli(0, "follow", from.url(), "--wait")
	startReplica(t, testkit.Redis7, n)
	from.client().all("SET stream " + strings.Repeat("x", size))
	n.cli(0, "follow", "--wait")
	c.replicated(1)
	for _, field := range []string{"total_net_repl_input_bytes", "total_net_repl_output_bytes"} {
		if got := c.infoNumber(field); got < 2*size || got > 3*size {
			t.Errorf("%s is %d", field, got)
		}
	}
}

func TestSlowReplicaIsDisconnectedAndRecovers(t *testing.T) {
	t.Parallel()
	n := serve(t, "", "--client-output-buffer-limit", "replica 1mb 0 0")
	c := n.client()
	c.want("OK", "SET", "above the limit", strings.Repeat("x", 8<<20))
	replica := startReplica(t, testkit.Redis7, n)
	c.replicated(1)
	const cuts = "client_output_buffer_limit_disconnections"
	if c.infoNumber(cuts) != 0 {
		t.Fatal("the snapshot counts for the limit")
	}
	replica.signal(syscall.SIGSTOP)
	await(t, "the replica is disconnected", func() bool {
		c.want("OK", "SET", "k", strings.Repeat("x", 512<<10))
		return c.infoNumber(cuts) > 0
	})
	c.all("SET k last")
	replica.signal(syscall.SIGCONT)
	c.replicated(1)
	replica.client().want("last", "GET", "k")
}

// A key whose changes have left the queue is sent whole. A disconnect for that would lead to the same again.
func TestKeyAboveTheOutputLimitIsSentAgain(t *testing.T) {
	t.Parallel()
	n := serve(t, "", "--client-output-buffer-limit", "replica 80mb 0 0")
	c, element := n.client(), make([]byte, 1<<20)
	_, _ = rand.Read(element) // so that it is not compressed
	replica := startReplica(t, testkit.Redis7, n)
	c.replicated(1)
	replica.signal(syscall.SIGSTOP)
	for i := range 150 {
		c.want("1", "HSET", "large", strconv.Itoa(i), string(element))
	}
	replica.signal(syscall.SIGCONT)
	c.replicated(1)
	replica.client().want("150", "HLEN", "large")
	if cuts := c.infoNumber("client_output_buffer_limit_disconnections"); cuts != 0 {
		t.Errorf("the replica was disconnected %d times", cuts)
	}
}
