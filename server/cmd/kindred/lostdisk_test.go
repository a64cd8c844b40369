package main

import (
	"strconv"
	"strings"
	"testing"
)

// TestLostDirectory restarts a node on an empty directory in the three ways that docs/operating.md describes: with its
// old id, as a standby, and with unchanged flags. In the last case it is a new node, logs that, and cannot replace its
// former self.
func TestLostDirectory(t *testing.T) {
	t.Parallel()
	nodes := threeZones(t, "--request-timeout", "500ms")
	a, lost := nodes[0], nodes[2]
	c := a.client()
	c.want("OK", "SET", "k", "v")
	again := func(flags ...string) *node {
		lost.kill()
		flags = append(append(flags, joining(a)...), "--port", strconv.Itoa(lost.port), "--dir", t.TempDir(),
			"--request-timeout", "500ms")
		n := launch(t, lost.port, "", flags...)
		n.ready()
		return n
	}
	ring := func(words ...string) {
		t.Helper()
		await(t, "RING "+strings.Join(words, " "),
			func() bool { return c.do(append([]string{"RING"}, words...)...) == "OK" })
		awaitMembers(t, a, nodes[1], lost)
	}

	old := lost.id()
	lost = again("--node-id", old)
	awaitMembers(t, a, nodes[1], lost)
	await(t, "it has bootstrapped", func() bool {
		return lost.client().do("QUORUM", "R", "1", "--", "GET", "k") == "v"
	})

	lost = again("--standby", "yes")
	await(t, "it knows of what it was", func() bool { return lost.logged("RING REPLACE " + old + " " + lost.id()) })
	wantText(t, run(t, nil, "health", "--url", "http://"+lost.address(httpPort)+"/readyz").err, "this node stands by")
	ring("REPLACE", old, lost.id())
	if nodes := c.do("RING", "NODES"); strings.Count(nodes, " zone z2 ") != 1 {
		t.Errorf("the zone was not taken over: %s", nodes)
	}

	old = lost.id()
	lost = again()
	await(t, "it knows of what it was", func() bool { return lost.logged("RING REMOVE " + old) })
	await(t, "it is a member", func() bool {
		return strings.Contains(lost.client().do("INFO", "kindred"), "node_state:member")
	})
	await(t, "it has to stay what it is", func() bool {
		return strings.Contains(c.do("RING", "REPLACE", old, lost.id()),
			"RING REMOVE "+old[:8]+" has the members take over")
	})
	ring("REMOVE", old)
}
