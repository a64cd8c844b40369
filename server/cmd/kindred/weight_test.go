package main

import (
	"strconv"
	"strings"
	"testing"
)

// TestWeightAndZone changes a node's weight and zone with RING STAGE, CONFIG SET and a restart with other flags. Each
// changes only what it names.
func TestWeightAndZone(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	n := serve(t, dir, "--request-timeout", "500ms")
	c := n.client()
	becomes := func(weight, zone string) {
		t.Helper()
		await(t, "weight "+weight+" and zone "+zone, func() bool {
			nodes := c.do("RING", "NODES")
			return strings.Contains(nodes, " weight "+weight+" ") && strings.Contains(nodes, " zone "+zone+" ") &&
				strings.Contains(c.do("RING", "STATUS"), " phase rest ")
		})
	}
	c.want("OK", "RING", "STAGE", "WEIGHT", n.id(), "2")
	c.want("OK", "RING", "COMMIT")
	becomes("2", "")
	c.want("OK", "CONFIG", "SET", "zone", "east")
	c.config("weight", "1")
	becomes("2", "east")
	c.want("OK", "CONFIG", "SET", "weight", "1")
	becomes("1", "east")
	c.want("OK", "RING", "STAGE", "WEIGHT", n.id(), "4")
	c.want("OK", "RING", "COMMIT")
	becomes("4", "east")

	n.stop()
	n = launch(t, n.port, "", "--port", strconv.Itoa(n.port), "--dir", dir,
		"--zone", "west", "--request-timeout", "500ms")
	n.ready()
	c = n.client()
	becomes("4", "west")
}

func TestWeightIsRefusedDuringAChange(t *testing.T) {
	t.Parallel()
	oneCopy := []string{"--replicas", "1", "--read-quorum", "1", "--write-quorum", "1"}
	a := serve(t, "", oneCopy...)
	b := serve(t, "", append(joining(a), oneCopy...)...)
	awaitMembers(t, a, b)
	c := a.client()
	atRest := func() bool { return strings.Contains(c.do("RING", "STATUS"), " phase rest ") }
	await(t, "the end of the join", atRest)
	c.want("OK", "CONFIG", "SET", "handoff-rate", "0") // the change cannot end before this node has its new slots
	c.want("OK", "CONFIG", "SET", "weight", "2")
	reply := c.do("CONFIG", "SET", "weight", "3")
	if !strings.HasPrefix(reply, "-ERR CONFIG SET failed (possibly related to argument 'weight')") ||
		!strings.Contains(reply, "under way") {
		t.Errorf("while a change is under way: %q", reply)
	}
	c.config("weight", "2")
	c.want("OK", "CONFIG", "SET", "handoff-rate", "32mb")
	await(t, "the end of the change", atRest)
	wantText(t, c.do("RING", "NODES"), " weight 2 ")
}
