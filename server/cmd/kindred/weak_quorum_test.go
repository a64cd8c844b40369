package main

import (
	"strconv"
	"strings"
	"syscall"
	"testing"
)

// These tests cover work that must not act on an outdated key, although clients use R=1 and W=1.

var weakQuorums = []string{"--read-quorum", "1", "--write-quorum", "1", "--repair-rate", "0"}

// missWrites makes the first node miss the writes of a client of the second, and waits until it coordinates again.
func missWrites(t *testing.T, nodes []*node, write func(*client)) {
	c := nodes[1].client()
	nodes[0].signal(syscall.SIGSTOP)
	await(t, "the node is missed", func() bool { return members(c) == 2 })
	c.want("OK", "QUORUM", "W", "2")
	write(c)
	nodes[0].signal(syscall.SIGCONT)
	awaitMembers(t, nodes...)
	for _, n := range nodes {
		n.cli(0, "health", "-w")
	}
}

// appendOnlyFile returns a file with a command for each of n keys.
func appendOnlyFile(t *testing.T, n int, command, argument string) string {
	var text strings.Builder
	for i := range n {
		text.WriteString(encode(command, "key:"+strconv.Itoa(i), argument))
	}
	return writeFile(t, text.String())
}

func TestImportSeesTheWritesThatAPrimaryHasMissed(t *testing.T) {
	t.Parallel()
	nodes := threeZones(t, append([]string{"--ordered-writes", "no"}, weakQuorums...)...)
	missWrites(t, nodes[:], func(c *client) {
		c.forKeys("SET @ live\r\n", 0, 50)
		c.forKeys("SADD @ live\r\n", 50, 50)
	})
	if got := cliJSON[importJSON](nodes[1], 0, "import", "--keep", appendOnlyFile(t, 50, "SET", "v")); got.Kept != 50 {
		t.Errorf("%d of 50 keys were kept", got.Kept)
	}
	nodes[1].cli(0, "import", appendOnlyFile(t, 100, "SADD", "imported"))
	sizes := nodes[1].client().repliesForKeys("QUORUM R 3 -- SCARD @\r\n", 50, 50)
	if got := strings.Join(sizes, ""); got != strings.Repeat("1", 50) {
		t.Errorf("the replaced sets have the sizes %s", got)
	}
}

func TestTheLastNodeImportsWithoutKeep(t *testing.T) {
	t.Parallel()
	nodes := threeZones(t, weakQuorums...)
	nodes[1].kill()
	nodes[2].kill()
	c := nodes[0].client()
	await(t, "the nodes are missed", func() bool { return members(c) == 1 })
	nodes[0].cli(0, "import", appendOnlyFile(t, 100, "SET", "v"))
	c.want("100", "DBSIZE")
}

var volatileCache = append([]string{"--maxmemory-policy", "volatile-ttl", "--ordered-writes", "no"}, weakQuorums...)

func TestEvictionSeesThatADeadlineWasRemoved(t *testing.T) {
	t.Parallel()
	nodes, _ := inMemoryCluster(t, binary, volatileCache...)
	c := nodes[0].client()
	c.forKeys("QUORUM W 3 -- SET @ v EX 1000\r\n", 0, 1000)
	missWrites(t, nodes, func(c *client) { c.forKeys("PERSIST @\r\n", 0, 1000) })
	c.want("OK", "CONFIG", "SET", "maxmemory", "4mb")
	for i := 0; c.info("evicted_keys") < 1000; i++ {
		c.fill("filler%d", 500*i, 500*(i+1), "EX", "3600")
	}
	exist := c.repliesForKeys("QUORUM R 3 -- EXISTS @\r\n", 0, 1000)
	if left := strings.Count(strings.Join(exist, ""), "1"); left != 1000 {
		t.Errorf("%d of 1000 keys without a deadline are left", left)
	}
}

func TestTheLastNodeOfACacheEvicts(t *testing.T) {
	t.Parallel()
	nodes, _ := inMemoryCluster(t, binary, volatileCache...)
	c := nodes[0].client()
	c.fill("filler%d", 0, 20_000, "EX", "3600")
	nodes[1].kill()
	nodes[2].kill()
	await(t, "the nodes are missed", func() bool { return members(c) == 1 })
	c.want("OK", "CONFIG", "SET", "maxmemory", "4mb")
	await(t, "keys are evicted", func() bool { return c.info("evicted_keys") > 0 })
}
