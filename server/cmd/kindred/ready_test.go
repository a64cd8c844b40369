package main

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"
)

// A node is ready while fallbacks make up a quorum, and degraded slots are reported separately.
func TestReadyWhileDegraded(t *testing.T) {
	t.Parallel()
	nodes := []*node{serve(t, t.TempDir())}
	for range 4 {
		nodes = append(nodes, serve(t, t.TempDir(), joining(nodes[0])...))
	}
	awaitMembers(t, nodes...)
	n := nodes[0]
	c, cluster := n.client(), dial(t, n.address(clusterPort))
	await(t, "the ring is settled", func() bool { return strings.Contains(c.do("INFO", "kindred"), "ring_changing:0") })
	slotRange := regexp.MustCompile(`\[(\d+) (\d+) `)
	for _, test := range []struct {
		kill         *node
		alive, ready int
		state        string
	}{
		{nodes[4], 4, 200, "ok"},
		{nodes[3], 3, 200, "ok"},
		{nodes[2], 2, 200, "fail"}, // some slots have no primary left
		{nodes[1], 1, 503, "fail"},
	} {
		test.kill.kill()
		await(t, "the node is missed", func() bool { return members(c) == test.alive })
		degraded := test.alive < 4
		_, metrics := get(t, n, "/metrics")
		ready, strict := status(t, n, "/readyz"), status(t, n, "/readyz?strict")
		if ready != test.ready || (strict == 503) != degraded ||
			strings.Contains(metrics, "\nkindred_ready 1") != (test.ready == 200) ||
			strings.Contains(metrics, "\nkindred_slots_without_quorum 0") == degraded {
			t.Errorf("with %d nodes /readyz is %d, strictly %d, or the metrics are wrong", test.alive, ready, strict)
		}
		wantText(t, cluster.do("CLUSTER", "INFO"), "cluster_state:"+test.state)
		next := 0
		for _, r := range slotRange.FindAllStringSubmatch(cluster.do("CLUSTER", "SLOTS"), -1) {
			if r[1] == strconv.Itoa(next) {
				next, _ = strconv.Atoi(r[2])
				next++
			}
		}
		if next != 16384 {
			t.Errorf("with %d nodes CLUSTER SLOTS omits slot %d", test.alive, next)
		}
		for i := range 20 {
			key := fmt.Sprint("k", test.alive, i)
			await(t, "SET agrees", func() bool { return (c.do("SET", key, "v") == "OK") == (ready == 200) })
		}
	}
}

// Whatever bytes clients put into names and errors, metrics and the log stay UTF-8 and complete.
func TestBytesThatAreNoUTF8(t *testing.T) {
	t.Parallel()
	n := serve(t, t.TempDir(), "--loglevel", "debug", "--slowlog-log-slower-than", "0")
	c := n.client()
	for _, odd := range []string{"\xff", "\xfe", `\xff`, "A:1", "A:2", "\xc3", "\"", "\x00"} {
		c.do("SET", odd, odd)
		c.do(odd, odd)
		c.do("CLIENT", "SETNAME", odd)
		c.do("ACL", "SETUSER", odd, "on", ">"+odd)
		c.do("AUTH", odd, "wrong")
		c.do("CONFIG", "SET", odd, odd)
		c.do("EVAL", "redis.log(redis.LOG_WARNING, ARGV[1]) return {err = ARGV[1] .. ' failed'}", "0", odd)
	}
	code, metrics := get(t, n, "/metrics")
	if code != 200 || !utf8.ValidString(metrics) {
		t.Errorf("/metrics answers %d:\n%.300q", code, metrics)
	}
	for _, label := range []string{`\\xff`, `\\xfe`, `\\\\xff`, "A:1", "A:2"} {
		wantText(t, metrics, `redis_errors_total{err="`+label+`"} 1`)
	}
	for _, command := range []string{"status", "top", "hotkeys"} {
		if out := n.cli(0, command).out; !utf8.ValidString(out) {
			t.Errorf("kindred %s prints %q", command, out)
		}
	}
	if log := n.log.String(); !utf8.ValidString(log) {
		t.Errorf("the log is no UTF-8: %q", log)
	}
}

func TestLogHasAddressOfConsole(t *testing.T) {
	t.Parallel()
	n := serve(t, t.TempDir())
	wantText(t, n.log.String(), "url=http://"+n.address(httpPort)+"/console/")
}
