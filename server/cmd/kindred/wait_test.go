package main

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/kindredkv/kindred/internal/testkit"
)

var roleNumbers = regexp.MustCompile(`(\[master|\[127\.0\.0\.1 \d+) \d+`)

// countedReplicas is what a server answers as it gets two replicas, one with an append-only file, and loses them.
func countedReplicas(t *testing.T, master *node) (transcript []string) {
	c := master.client()
	ask := func(lines ...string) {
		for _, line := range lines {
			reply := c.do(strings.Fields(line)...)
			switch line {
			case "ROLE": // its ports and offsets differ
				reply = roleNumbers.ReplaceAllString(reply, "[")
			case "CLIENT LIST TYPE replica":
				reply = strconv.Itoa(strings.Count(reply, " flags=S "))
			}
			transcript = append(transcript, line+": "+reply)
		}
		for _, field := range []string{"connected_slaves", "sync_full", "sync_partial_ok", "sync_partial_err"} {
			transcript = append(transcript, field+": "+c.field(field))
		}
	}
	const long = " 50000"
	ask("SET k v", "WAIT 0 0", "WAIT 1 20", "WAITAOF 0 1 20", "ROLE", "CLIENT LIST TYPE replica")
	plain := startReplica(t, testkit.Redis8, master)
	ask("SET k v", "WAIT 1"+long, "WAIT 2 1000", "WAITAOF 0 1 20", "ROLE")
	ask("MULTI", "WAIT 2 0", "DISCARD")
	await(t, "the replica is not among the connected clients", func() bool {
		return c.infoNumber("connected_clients") == strings.Count(c.do("CLIENT", "LIST", "TYPE", "normal"), "\n")
	})
	c.want("1", "CLIENT", "KILL", "TYPE", "replica")
	await(t, "the replica is back", func() bool { return c.infoNumber("sync_partial_ok") == 1 })
	ask("SET k v", "WAIT 1"+long)
	logging := startReplica(t, testkit.Redis8, master, "--appendonly", "yes", "--appendfsync", "always")
	ask("SET k v", "WAIT 2"+long, "WAIT 3 1000", "ROLE", "CLIENT LIST TYPE replica")
	plain.signal(syscall.SIGSTOP)
	ask("SET k v", "WAIT 1"+long, "WAIT 2 1000", "ROLE")
	plain.kill()
	await(t, "one replica is left", func() bool { return c.infoNumber("connected_slaves") == 1 })
	ask("SET k v", "WAITAOF 0 1"+long, "ROLE")
	logging.kill()
	await(t, "no replica is left", func() bool { return c.infoNumber("connected_slaves") == 0 })
	ask("SET k v", "WAIT 1 20", "ROLE", "MULTI", "WAIT 1 0", "WAITAOF 0 1 0", "EXEC")
	return transcript
}

// WAIT, WAITAOF, ROLE, INFO and CLIENT LIST count Redis replicas as a Redis does.
func TestReplicasAreCountedAsByRedis(t *testing.T) {
	t.Parallel()
	want := countedReplicas(t, startServer(t, testkit.Redis8, "--repl-diskless-sync-delay", "0"))
	got := countedReplicas(t, serve(t, "")) // in memory, as that Redis is
	if !slices.Equal(got, want) {
		for i := range want {
			if got[i] != want[i] {
				t.Errorf("step %d: %s; Redis has %s", i, got[i], want[i])
			}
		}
	}
}

// WAIT counts both other nodes and a Redis replica of any node, also when it times out.
func TestWaitCountsNodesAndReplicas(t *testing.T) {
	t.Parallel()
	nodes := startNodes(t, 3)
	c := nodes[0].client()
	c.all("SET k v")
	c.replicated(2)
	c.want("2", "WAIT", "3", "1500")
	replica := startReplica(t, testkit.Redis7, nodes[1])
	c.all("SET k new")
	c.replicated(3)
	replica.client().want("new", "GET", "k")
	wantText(t, c.do("ROLE"), "[127.0.0.1 "+strconv.Itoa(replica.port)+" ")
}

// A node that stops lets its replica catch up first, and takes no writes meanwhile.
func TestStopWaitsForReplicas(t *testing.T) {
	t.Parallel()
	for name, stop := range map[string]func(*node){
		"SHUTDOWN": func(n *node) { n.client().send(encode("SHUTDOWN")) },
		"SIGTERM":  func(n *node) { n.signal(syscall.SIGTERM) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := serve(t, "", "--shutdown-timeout", "60")
			replica, c, late := startReplica(t, testkit.Redis7, n), n.client(), n.client()
			replica.signal(syscall.SIGSTOP)
			c.all("SET k v")
			stop(n)
			await(t, "writes are paused", func() bool {
				late.send(encode("INCR", "late"))
				return c.infoNumber("blocked_clients") == 1
			})
			acknowledged := c.do("GET", "late")
			c.want("OK", "CLIENT", "UNPAUSE") // as at the end of a backup
			replica.signal(syscall.SIGCONT)
			if code := n.wait(); code != 0 || n.logged("have not caught up") {
				t.Errorf("exit code %d", code)
			}
			replica.client().want("[v "+acknowledged+"]", "MGET", "k", "late")
			kept, _ := strconv.Atoi(acknowledged) // 0 without the key
			for reply, err := late.r.reply(); err == nil; reply, err = late.r.reply() {
				if number, _ := strconv.Atoi(reply); number > kept {
					t.Fatalf("INCR has replied %s, but the replica has %s", reply, acknowledged)
				}
			}
		})
	}
}

// SHUTDOWN ABORT ends the wait for a replica and the pause of writes. A replica delays shutdown only for a limited
// time.
func TestStopWithAStalledReplica(t *testing.T) {
	t.Parallel()
	n := serve(t, "", "--shutdown-timeout", "600")
	replica, c, stopper := startReplica(t, testkit.Redis7, n), n.client(), n.client()
	replica.signal(syscall.SIGSTOP)
	c.all("SET k v")
	stopper.send(encode("SHUTDOWN"))
	await(t, "the stop is aborted", func() bool { return c.do("SHUTDOWN", "ABORT") == "OK" })
	if reply, err := stopper.r.reply(); !strings.Contains(reply, "Errors trying to SHUTDOWN") {
		t.Fatalf("SHUTDOWN answers %q, %v", reply, err)
	}
	c.all("SET k new\nCONFIG SET shutdown-timeout 1")
	stopper.send(encode("SHUTDOWN"))
	if code := n.wait(); code != 0 || !n.logged("have not caught up") {
		t.Errorf("exit code %d", code)
	}
}

// A configuration that was written for a Redis with replicas does not stop the writes of a single node.
func TestMinReplicasToWriteLeavesASingleNodeWritable(t *testing.T) {
	t.Parallel()
	serve(t, "", "--min-replicas-to-write", "1").client().want("OK", "SET", "k", "v")
}
