package main

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/kindredkv/kindred/engine/object"
)

func movedTo(n *node, slot int) string {
	return fmt.Sprint("-MOVED ", slot, " ", n.address(clusterPort))
}

// ownKey returns a key that a node coordinates, with a slot in the lower or the upper half.
func ownKey(t *testing.T, n *node, half int) (key string, slot int) {
	t.Helper()
	for line := range strings.Lines(dial(t, n.address(clusterPort)).do("CLUSTER", "NODES")) {
		if !strings.Contains(line, "myself") {
			continue
		}
		for i := range 10_000 {
			key = fmt.Sprint("k", i)
			slot = int(object.SlotOf(key))
			owns := func(run string) bool {
				first, last, _ := strings.Cut(run, "-")
				from, _ := strconv.Atoi(first)
				to, _ := strconv.Atoi(cmp.Or(last, first))
				return from <= slot && slot <= to
			}
			if slot/(object.Slots/2) == half && slices.ContainsFunc(strings.Fields(line)[8:], owns) {
				return key, slot
			}
		}
	}
	t.Fatal("the node has no slots")
	return "", 0
}

// The others may be serving behind a partition, and most cluster clients refresh their map only after MOVED.
func TestANodeThatIsCutOffRedirectsClusterClients(t *testing.T) {
	t.Parallel()
	nodes := threeNodes(t, "")
	c := dial(t, nodes[2].address(clusterPort))
	lowKey, lowSlot := ownKey(t, nodes[2], 0)
	highKey, highSlot := ownKey(t, nodes[2], 1)
	othersKey, _ := ownKey(t, nodes[0], 0)
	c.want("OK", "SET", lowKey, "v")
	nodes[0].kill()
	nodes[1].kill()
	await(t, "it redirects", func() bool { return strings.HasPrefix(c.do("GET", lowKey), "-MOVED") })
	low, high := nodes[0], nodes[1]
	if strings.Contains(c.do("CLUSTER", "SLOTS"), fmt.Sprint("[0 8191 [127.0.0.1 ", high.port+clusterPort)) {
		low, high = high, low
	}
	c.want(movedTo(low, lowSlot), "SET", lowKey, "w")
	c.want(movedTo(high, highSlot), "EVAL", "return 1", "1", highKey)
	c.want("OK", "MULTI")
	c.want(movedTo(high, highSlot), "INCR", highKey)
	wantText(t, c.do("EXEC"), "-EXECABORT")
	wantText(t, c.do("GET", othersKey), "-CLUSTERDOWN") // its first primary may be cut off too, and redirect here
	if lines := c.do("CLUSTER", "NODES"); strings.Contains(lines, "fail") {
		t.Errorf("clients would ignore the slots of these nodes:\n%s", lines)
	}
	wantText(t, nodes[2].client().do("GET", lowKey), "-CLUSTERDOWN")
	c.want("OK", "QUORUM", "R", "1", "W", "1", "--", "SET", highKey, "1")
	c.want("OK", "QUORUM", "R", "1", "W", "1", "--", "MULTI")
	c.want("QUEUED", "INCR", highKey)
	c.want("[2]", "EXEC")
}

func TestADeadNodeThatCannotServeIsListedAsFailed(t *testing.T) {
	t.Parallel()
	a := serve(t, "")
	b := serve(t, "", joining(a)...)
	awaitMembers(t, a, b)
	c := dial(t, a.address(clusterPort))
	b.kill()
	await(t, "it is listed", func() bool { return strings.Contains(c.do("CLUSTER", "NODES"), "fail") })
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
	key, _ := ownKey(t, nodes[0], 0)
	for _, n := range nodes[2:] {
		n.kill()
	}
	await(t, "it redirects", func() bool { return strings.HasPrefix(c.do("SET", key, "1"), "-MOVED") })
	if reply := c.do("QUORUM", "W", "2", "--", "SET", key, "1"); strings.HasPrefix(reply, "-MOVED") {
		t.Errorf("a write that needs only the two nodes gets %s", reply)
	}
	c.want("OK", "CONFIG", "SET", "read-quorum", "2", "write-quorum", "2")
	await(t, "it serves", func() bool { return c.do("SET", key, "1") == "OK" })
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
