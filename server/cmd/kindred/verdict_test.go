package main

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// withKeys gives a cluster more data than a throttled node can fetch during a test.
func withKeys(n *node) {
	c := n.client()
	for i := range 300 {
		c.want("OK", "SET", strconv.Itoa(i), strings.Repeat("x", 10_000))
	}
}

// loseStore restarts a node with nothing but its id.
func loseStore(t *testing.T, n *node, flags ...string) *node {
	t.Helper()
	n.kill()
	args := slices.Clone(n.cmd.Args[2:])
	dir, empty := &args[slices.Index(args, "--dir")+1], t.TempDir()
	if err := os.Rename(filepath.Join(*dir, "node-id"), filepath.Join(empty, "node-id")); err != nil {
		t.Fatal(err)
	}
	*dir = empty
	return launch(t, n.port, "", append(args, flags...)...)
}

func TestAFillingNodeIsNoPartOfAReadQuorum(t *testing.T) {
	t.Parallel()
	nodes := threeZones(t)
	withKeys(nodes[0])
	loseStore(t, nodes[2], "--handoff-rate", "1kb")
	await(t, "it is filling, and reachable", func() bool {
		r := run(t, nil, "health", "--all", "-s", nodes[0].address(0))
		return r.code == 2 && strings.Contains(r.out, "1 filling")
	})
	await(t, "the others serve", func() bool { return status(t, nodes[0], "/readyz?strict") == 200 })
	wantText(t, nodes[0].cli(2, "doctor").out, "has lost its store")

	nodes[1].kill()
	await(t, "the slots are degraded", func() bool { return status(t, nodes[0], "/readyz?strict") == 503 })
	wantText(t, nodes[0].cli(2, "health").out, "2 of 3 nodes reachable, 16384 slots without a quorum")
	wantText(t, nodes[0].client().do("INFO", "kindred"), "members_filling:1", "readiness:16384 slots have too few")
}

func TestWatchingALeaveThatIsCanceledFails(t *testing.T) {
	t.Parallel()
	a := serve(t, t.TempDir())
	b := serve(t, t.TempDir(), joining(a)...)
	awaitMembers(t, a, b)
	a.cli(0, "changes", "-w")
	b.kill()
	left := make(chan ran, 1)
	go func() { left <- run(t, nil, "leave", a.address(0), "-w", "-s", a.address(0)) }()
	c := a.client()
	await(t, "it is leaving", func() bool { return strings.Contains(c.do("RING", "NODES"), " leaving ") })
	a.cli(0, "remove", b.address(0), "--force")
	if r := <-left; r.code != 2 || !strings.Contains(r.err, "was canceled") {
		t.Errorf("%+v", r)
	}
}
