package main

import (
	"fmt"
	"strings"
	"testing"
)

func movedTo(n *node, slot int) string {
	return fmt.Sprint("-MOVED ", slot, " ", n.address(clusterPort))
}

// The others may be serving behind a partition, and most cluster clients refresh their map only after MOVED.
func TestANodeThatIsCutOffRedirectsClusterClients(t *testing.T) {
	t.Parallel()
	nodes := threeNodes(t, "")
	c := dial(t, nodes[2].address(clusterPort))
	c.want("OK", "SET", "b", "v")
	nodes[0].kill()
	nodes[1].kill()
	await(t, "it redirects", func() bool { return strings.HasPrefix(c.do("GET", "b"), "-MOVED") })
	low, high := nodes[0], nodes[1]
	if strings.Contains(c.do("CLUSTER", "SLOTS"), fmt.Sprint("[0 8191 [127.0.0.1 ", high.port+clusterPort)) {
		low, high = high, low
	}
	c.want(movedTo(low, 3300), "SET", "b", "w")
	c.want(movedTo(high, 15495), "EVAL", "return 1", "1", "a")
	c.want("OK", "MULTI")
	c.want(movedTo(high, 15495), "INCR", "a")
	wantText(t, c.do("EXEC"), "-EXECABORT")
	if lines := c.do("CLUSTER", "NODES"); strings.Contains(lines, "fail") {
		t.Errorf("clients would ignore the slots of these nodes:\n%s", lines)
	}
	wantText(t, nodes[2].client().do("GET", "b"), "-CLUSTERDOWN")
	c.want("OK", "QUORUM", "R", "1", "W", "1", "--", "SET", "a", "1")
	c.want("OK", "QUORUM", "R", "1", "W", "1", "--", "MULTI")
	c.want("QUEUED", "INCR", "a")
	c.want("[2]", "EXEC")
}

func TestASmallerQuorumEndsTheRedirection(t *testing.T) {
	t.Parallel()
	const config = "read-quorum 3\nwrite-quorum 3\n"
	nodes := []*node{serveFile(t, config)}
	for range 4 {
		nodes = append(nodes, serveFile(t, config, joining(nodes[0])...))
	}
	awaitMembers(t, nodes...)
	c := dial(t, nodes[0].address(clusterPort))
	await(t, "the ring is settled", func() bool { return strings.Contains(c.do("INFO", "kindred"), "ring_changing:0") })
	for _, n := range nodes[2:] {
		n.kill()
	}
	await(t, "it redirects", func() bool { return strings.HasPrefix(c.do("SET", "a", "1"), "-MOVED") })
	if reply := c.do("QUORUM", "W", "2", "--", "SET", "a", "1"); strings.HasPrefix(reply, "-MOVED") {
		t.Errorf("a write that needs only the two nodes gets %s", reply)
	}
	c.want("OK", "CONFIG", "SET", "read-quorum", "2", "write-quorum", "2")
	await(t, "it serves", func() bool { return c.do("SET", "a", "1") == "OK" })
}

func TestANodeThatHasLeftSendsItsClientsAway(t *testing.T) {
	t.Parallel()
	a := serve(t, "")
	b := serve(t, "", joining(a)...)
	awaitMembers(t, a, b)
	subscriber, blocked, c := b.client(), b.client(), dial(t, b.address(clusterPort))
	subscriber.do("SUBSCRIBE", "news")
	blocked.send(encode("BLPOP", "jobs", "0"))
	a.cli(0, "leave", b.id(), "-w")
	subscriber.wantClosed()
	blocked.wantClosed()
	c.want(movedTo(a, 15495), "GET", "a")
	for _, command := range []string{"SUBSCRIBE news", "PSUBSCRIBE *", "PUBLISH news hello"} {
		wantText(t, c.do(strings.Fields(command)...), "-CLUSTERDOWN this node is no member any more")
	}
}
