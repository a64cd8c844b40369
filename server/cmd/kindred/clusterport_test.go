package main

import (
	"fmt"
	"maps"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/kindredkv/kindred/internal/testkit"
)

// oneMaster starts a real server as a cluster of one master, and connects to it.
func oneMaster(t *testing.T, server testkit.Server) *client {
	t.Helper()
	port := strconv.Itoa(freePort(t))
	server.Start(t, "--port", port, "--bind", "127.0.0.1", "--cluster-enabled", "yes")
	c := dial(t, net.JoinHostPort("127.0.0.1", port))
	c.want("OK", "CLUSTER", "ADDSLOTSRANGE", "0", "16383")
	await(t, "the master serves", func() bool { return strings.Contains(c.do("CLUSTER", "INFO"), "cluster_state:ok") })
	return c
}

// agreeAsMaster compares the replies of a real master with those of a node's cluster-port, ignoring what varies.
func agreeAsMaster(t *testing.T, server testkit.Server, varies string, lines ...string) {
	t.Helper()
	theirs, ours := oneMaster(t, server), dial(t, serve(t, "").address(clusterPort))
	mask := regexp.MustCompile(varies)
	for _, line := range lines {
		args := strings.Fields(line)
		got, want := mask.ReplaceAllString(ours.do(args...), "#"), mask.ReplaceAllString(theirs.do(args...), "#")
		if got != want {
			t.Errorf("%s\nours:   %s\ntheirs: %s", line, got, want)
		}
	}
}

// prefixed puts a command before each argument.
func prefixed(command string, args ...string) (lines []string) {
	for _, arg := range args {
		lines = append(lines, command+" "+arg)
	}
	return lines
}

func TestClusterPortAgreesWithValkey(t *testing.T) {
	t.Parallel()
	const varies = `\b[0-9a-f]{40}\b|\b\d{10}\b|127\.0\.0\.1:\d+|@\d+| 0 0 \d+ connected|cpu-usec \d+`
	agreeAsMaster(t, testkit.Valkey, varies, slices.Concat(
		[]string{"set a 1", "rpush {x}1 1"},
		prefixed("clusterscan", "0", "0 slot 15495", "0 match {x}*", "0 match a", "0 match a*", "0 match {}*",
			"0-{06S}-0 count 1000 type list", "0-{x}-0", "0-{x}-0 slot 16287", "0-{x}-0 slot 1", "0-{a}-0 slot 15495",
			"0-{x}-0 match {x}*", "0-{x}-0 match {a}*", "0 match {a}* slot 1", "0-{x}-x", "1", "0 slot 16384",
			"0-{06S}-0 match {x}*", "0 slot 1 slot 2", "0 count 0", "0 count x", "0 count", "0 type x", "0 x y",
			"0 novalues"),
		prefixed("cluster slot-stats", "slotsrange 15495 15496",
			"slotsrange 2 1", "slotsrange x 1", "slotsrange 1 16384",
			"slotsrange 1", "orderby key-count limit 3", "orderby key-count asc limit 2", "orderby cpu-usec", "x y",
			"orderby key-count limit 0", "orderby key-count asc desc", "orderby key-count limit 1 limit 1",
			"orderby key-count limit"),
		[]string{"config set cluster-slot-stats-enabled yes", "config resetstat", "set a 12345", "get a"},
		prefixed("cluster slot-stats", "slotsrange 15495 15495", "orderby network-bytes-out limit 1"),
		[]string{
			"config set commandlog-request-larger-than 31 commandlog-reply-larger-than 11 slowlog-log-slower-than -1",
			"commandlog reset slow", "commandlog reset large-request", "set a 1234", "get a", "set a 12345", "get a",
		},
		prefixed("commandlog", "get -1 large-reply", "get 3 LARGE-REQUEST", "len large-request",
			"len slow", "get 1 slow",
			"get -2 x", "get 1 x", "len x", "reset large-reply", "len large-reply", "len"),
		[]string{"config set cluster-announce-port 7 cluster-announce-ip 10.0.0.1", "cluster slots", "cluster nodes"},
		[]string{"config set cluster-announce-client-ipv4 10.0.0.2 cluster-announce-client-port 8", "cluster slots"},
		[]string{"config set cluster-preferred-endpoint-type hostname", "cluster slots"},
		[]string{"config set cluster-announce-hostname db.example", "cluster slots", "cluster nodes"},
		[]string{"config set cluster-preferred-endpoint-type unknown-endpoint", "cluster slots"},
		[]string{"config set cluster-preferred-endpoint-type ip", "cluster slots"},
	)...)
}

func TestHotkeysAgreeWithRedis(t *testing.T) {
	t.Parallel()
	const varies = `-(us|ms) \d+|by-cpu-time-us \[[^]]*]`
	agreeAsMaster(t, testkit.Redis8, varies, slices.Concat(
		prefixed("hotkeys", "get", "stop", "reset", "x", "get x", "start", "start metrics 0", "start metrics 2 cpu",
			"start metrics 1 x", "start metrics 2 cpu cpu", "start metrics 2 net net"),
		prefixed("hotkeys start metrics 1 net", "count 0", "count 65", "duration 0", "sample 0", "x 1", "count",
			"slots 0", "slots 2 1", "slots 1 x", "slots 2 1 1", "slots 1 1 slots 1 2"),
		[]string{
			"hotkeys start metrics 2 net cpu count 2", "hotkeys start metrics 1 net", "hotkeys reset",
			"set a 12345", "get a", "mset {x}1 1 {x}2 2", "mget {x}1 {x}1", "ping", "hotkeys get", "hotkeys stop",
			"get a", "hotkeys get", "hotkeys start metrics 1 net slots 4 15495 3 1 2", "get a", "get b", "hotkeys stop",
			"hotkeys get", "hotkeys start metrics 1 cpu sample 5 duration 1000 slots 1 7", "hotkeys stop",
			"hotkeys get", "hotkeys reset", "hotkeys get",
		},
	)...)
}

func TestClusterPortOfThreeNodes(t *testing.T) {
	t.Parallel()
	nodes := threeNodes(t, "cluster-announce-ip 10.0.0.1\n")
	var masters []*client
	for _, n := range nodes {
		masters = append(masters, dial(t, n.address(clusterPort)))
	}
	want := map[string]bool{}
	for i := range 100 {
		want[fmt.Sprint("k", i)] = true
		masters[0].want("OK", "SET", fmt.Sprint("k", i), "v")
	}

	// A cursor is valid at any node.
	got := map[string]bool{}
	for cursor, step := "0", 0; step == 0 || cursor != "0"; step++ {
		reply := masters[step%3].do("CLUSTERSCAN", cursor)
		words := strings.Fields(strings.NewReplacer("[", "", "]", "").Replace(reply))
		cursor = words[0]
		if cursor[0] == '-' {
			t.Fatal(reply)
		}
		for _, key := range words[1:] {
			got[key] = true
		}
	}
	if !maps.Equal(got, want) {
		t.Errorf("CLUSTERSCAN finds %d of %d keys", len(got), len(want))
	}

	slots := 0
	for _, c := range masters {
		slots += strings.Count(c.do("CLUSTER", "SLOT-STATS", "SLOTSRANGE", "0", "16383"), "key-count")
	}
	if slots != 16384 {
		t.Errorf("the masters have statistics of %d slots", slots)
	}

	masters[1].want("OK", "CONFIG", "SET", "cluster-announce-port", "7")
	for _, c := range masters {
		await(t, "all announce the port", func() bool {
			return strings.Contains(c.do("CLUSTER", "SLOTS"), "[10.0.0.1 7 ")
		})
	}
}
