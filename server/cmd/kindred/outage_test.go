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
