package main

import (
	"slices"
	"strings"
	"testing"
)

// TestMonitor monitors all nodes from one node, and a single node from its cluster port. Passwords must not appear.
func TestMonitor(t *testing.T) {
	t.Parallel()
	const file = "secret nobody-knows\nreplicas 3\n"
	nodes := []*node{serveFile(t, file)}
	for range 2 {
		nodes = append(nodes, serveFile(t, file, joining(nodes[0])...))
	}
	awaitMembers(t, nodes...)
	everything, own := nodes[0].client(), dial(t, nodes[1].address(clusterPort))
	everything.want("OK", "MONITOR")
	own.want("OK", "MONITOR")
	const password = "never-shown"
	var wanted []string
	for i, n := range nodes {
		c, name := n.client(), "key"+string(rune('0'+i))
		c.want("OK", "SET", name, "v")
		c.want("OK", "CONFIG", "SET", "requirepass", password)
		c.want("OK", "AUTH", password)
		c.want("OK", "CONFIG", "SET", "requirepass", "")
		c.want("v", "GET", name)
		wanted = append(wanted, `"SET" "`+name+`" "v"`, `"AUTH" "(redacted)"`, `"GET" "`+name+`"`)
	}
	see := func(c *client, count int) (lines []string) {
		t.Helper()
		for range count {
			line, err := c.r.reply()
			if err != nil {
				t.Fatalf("after %q: %v", lines, err)
			}
			_, command, _ := strings.Cut(line, "] ")
			lines = append(lines, command)
		}
		return lines
	}
	if got := see(own, 3); !slices.Equal(got, wanted[3:6]) {
		t.Errorf("the cluster port of a node shows %q, want %q", got, wanted[3:6])
	}
	// Commands of different nodes are not ordered.
	got := see(everything, len(wanted))
	slices.Sort(got)
	slices.Sort(wanted)
	if !slices.Equal(got, wanted) {
		t.Errorf("shows %q, want %q", got, wanted)
	}
}
