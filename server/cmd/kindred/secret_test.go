package main

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

// The secret is changed by the steps of docs/security.md, while clients of the other nodes write.
func TestSecretRotation(t *testing.T) {
	t.Parallel()
	const leaked, fresh = "leaked-93ab", "fresh-93ab"
	c := newRestartable(t, "--secret", leaked)
	loads := []*checkedLoad{{name: "a"}, {name: "b"}}
	for _, flags := range [][]string{
		{"--secret", leaked, "--other-secret", fresh},
		{"--secret", fresh, "--other-secret", leaked},
		{"--secret", fresh},
	} {
		for i := range c.nodes {
			stopped := c.nodes[i]
			c.restartUnder(t, loads, i, flags...)
			if stopped.logged("93ab") || stopped.logged("another secret") || stopped.logged("the secrets differ") {
				t.Fatalf("a secret is logged, or a member refused:\n%s", stopped.log)
			}
			c.nodes[i].client().config("other-secret", "")
			if got, want := c.nodes[i].logged("other-secret is set"), len(flags) > 2; got != want {
				t.Errorf("%s: warns of other-secret: %v", flags, got)
			}
		}
		report := run(t, nil, "doctor", "-s", c.nodes[0].address(0)).out
		if strings.Contains(report, "other-secret is set") != (len(flags) > 2) || strings.Contains(report, "93ab") {
			t.Errorf("%s: doctor says:\n%s", flags, report)
		}
	}
	for _, l := range loads {
		l.verify(c.nodes[0].client())
	}

	// A member knows its peers from its store, so it tries both gossip and data connections.
	behind := c.restart(2, "--secret", leaked)
	for _, n := range c.nodes[:2] {
		await(t, "the old secret is refused", func() bool {
			return n.logged(`reason="another secret"`) && n.logged("refused: the secrets differ")
		})
	}
	awaitMembers(t, c.nodes[:2]...)
	if reply := behind.client().do("GET", "k0"); !strings.HasPrefix(reply, "-CLUSTERDOWN") {
		t.Errorf("with the old secret GET is answered %q", reply)
	}
}

// restartUnder restarts a node while each of the others serves a load.
func (c *restartable) restartUnder(t *testing.T, loads []*checkedLoad, i int, flags ...string) {
	t.Helper()
	var stop atomic.Bool
	var clients sync.WaitGroup
	defer func() { stop.Store(true); clients.Wait() }()
	for j, l := range loads {
		through := c.nodes[(i+1+j)%len(c.nodes)]
		clients.Go(func() { l.run(t, through, &stop) })
	}
	progress := func() {
		for _, l := range loads {
			goal := l.rounds.Load() + 20
			await(t, "the clients go on", func() bool { return t.Failed() || l.rounds.Load() >= goal })
		}
	}
	progress()
	n := c.restart(i, flags...)
	awaitMembers(t, c.nodes...)
	await(t, "any node may stop", func() bool { return run(t, nil, "health", "--all", "-s", n.address(0)).code == 0 })
	progress()
}
