package main

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/kindredkv/kindred/internal/testkit"
)

var moveCommands = flag.Int("move.commands", 16_000, "how many commands TestMove gives each server")

// moveRound is how many commands come between two comparisons: most keys are overwritten within a few thousand.
const moveRound = 2000

// move is a Redis that is followed by a cluster, by a replica that will be promoted, and by the oracle: a replica with
// an append-only file.
type move struct {
	t                      *testing.T
	kind                   testkit.Server
	draw                   *drawer
	master, spare, oracle  *node
	oracleDir              string
	relay                  *relay
	nodes                  []*node
	importer               *node
	writer, truth, cluster redis.Conn
}

// After random commands of a server's own table, Kindred holds what a real replica holds: by following, from an RDB
// file, and from an append-only file. And a real replica of Kindred holds what Kindred does.
func TestMove(t *testing.T) {
	t.Parallel()
	for i, kind := range testkit.All {
		t.Run(kind.String(), func(t *testing.T) {
			t.Parallel()
			m := newMove(t, kind, rand.New(rand.NewPCG(testkit.Seed, uint64(i))))
			m.write(m.writer, moveRound)
			m.imports("appendonlydir")
			m.begin()
			rounds := max(*moveCommands/moveRound-2, 6)
			for round := range rounds {
				m.round(round, round == rounds*2/3)
			}
			m.nodes[2].cli(0, "follow", "--stop")
			m.wantFollowed("after follow --stop")
			m.reverseReplicate(max(1, rounds/10))
		})
	}
}

func newMove(t *testing.T, kind testkit.Server, rng *rand.Rand) *move {
	m := &move{t: t, kind: kind, oracleDir: t.TempDir()}
	m.master, m.spare = source(t, kind, t.TempDir()), source(t, kind, t.TempDir())
	// With appendfsync everysec, a slow disk would delay the writes to the file.
	m.oracle = source(t, kind, m.oracleDir,
		"--appendonly", "yes", "--appendfsync", "no", "--auto-aof-rewrite-percentage", "0")
	t.Cleanup(m.keepEvidence)
	m.spare.replicate(m.master)
	m.oracle.replicate(m.master)
	patient := []string{"--request-timeout", "20s"} // for a busy machine
	m.relay, m.nodes, m.importer = relayTo(m.master), moveCluster(t, patient...), serve(t, t.TempDir(), patient...)
	m.writer, m.truth, m.cluster = m.master.conn(), m.oracle.conn(), m.nodes[1].conn()
	m.draw = &drawer{Rand: rng, commands: writeCommands(t, m.writer), persistsOneField: kind == testkit.Redis8}
	c := m.master.client()
	c.all(everyType)
	for _, key := range []string{"string", "list", "ints", "hash", "zset", "stream"} {
		m.draw.payloads = append(m.draw.payloads, c.do("DUMP", key))
	}
	c.all("FLUSHALL")
	return m
}

// begin makes the cluster and both replicas take a snapshot of the same state, because a master has some consumers that
// its replication stream omits.
func (m *move) begin() {
	for _, replica := range []*node{m.spare, m.oracle} {
		replica.client().all("REPLICAOF NO ONE")
		replica.replicate(m.master)
	}
	m.follow(0, m.relay.url)
}

// follow waits until the cluster has caught up, through one of its nodes.
func (m *move) follow(node int, url ...string) {
	if r := m.nodes[node].cli(0, append([]string{"follow", "--wait"}, url...)...); r.code != 0 {
		m.t.FailNow()
	}
}

// awaitOracle waits until the oracle has caught up, and is not rewriting its file.
func (m *move) awaitOracle() {
	master, oracle := m.master.client(), m.oracle.client()
	defer master.Close()
	defer oracle.Close()
	awaitOffset(oracle, master)
	await(m.t, "the append-only file is rewritten", func() bool {
		return oracle.field("aof_rewrite_in_progress") == "0" && oracle.field("aof_rewrite_scheduled") == "0"
	})
}

// write sends about count commands to a server. Many of them fail, as they would for a client.
func (m *move) write(to redis.Conn, count int) {
	for count > 0 {
		var batch [][]string
		for len(batch) < min(count, 50) {
			batch = append(batch, m.draw.next()...)
		}
		pipelined(m.t, to, batch)
		count -= len(batch)
	}
}

// round writes while something happens to the follower's connection, and compares.
func (m *move) round(n int, failover bool) {
	c := m.master.client()
	defer c.Close()
	m.write(m.writer, moveRound/2)
	switch {
	case failover:
		m.failover()
		m.write(m.writer, moveRound/2)
	case n%2 == 0:
		m.relay.holding(func() {
			m.write(m.writer, moveRound/2)
			c.outlive(shortTTL.Milliseconds())
		})
	default:
		m.disconnectFollower(c)
		m.write(m.writer, moveRound/2)
	}
	m.follow(n % len(m.nodes))
	m.awaitOracle()
	m.wantFollowed(fmt.Sprint("following, in round ", n))
	switch n % 10 {
	case 0: // an RDB file as the base, and commands
		m.imports("appendonlydir")
		must(m.t, m.truth, "CONFIG", "SET", "aof-use-rdb-preamble", "no")
		must(m.t, m.truth, "BGREWRITEAOF")
	case 1: // commands as the base
		m.imports("appendonlydir")
	case 2:
		must(m.t, m.truth, "SAVE")
		m.imports("dump.rdb")
	case 9:
		must(m.t, m.truth, "CONFIG", "SET", "aof-use-rdb-preamble", "yes")
		must(m.t, m.truth, "BGREWRITEAOF")
	}
}

// disconnectFollower closes the master's connections to all replicas but the real ones. Those may reconnect with a new
// snapshot, which has consumers that the replication stream omits.
func (m *move) disconnectFollower(master *client) {
	spared := map[string]bool{}
	for _, replica := range []*node{m.spare, m.oracle} {
		c := replica.client()
		for _, address := range clientFields(c, "master", "laddr") {
			spared[address] = true
		}
		_ = c.Close()
	}
	for _, address := range clientFields(master, "replica", "addr") {
		if !spared[address] {
			master.do("CLIENT", "KILL", "ADDR", address) // it may be gone by now
		}
	}
}

// clientFields returns one field of CLIENT LIST for each client of a type.
func clientFields(c *client, clientType, field string) (values []string) {
	for word := range strings.FieldsSeq(c.do("CLIENT", "LIST", "TYPE", clientType)) {
		if value, ok := strings.CutPrefix(word, field+"="); ok {
			values = append(values, value)
		}
	}
	return values
}

// failover kills the master when its replicas have all that clients wrote, and promotes one.
func (m *move) failover() {
	c := m.master.client()
	c.all("CLIENT PAUSE 600000 WRITE") // nothing expires either
	awaitOffset(m.spare.client(), c)
	awaitSurvey(c)
	m.master.kill()
	m.spare.client().all("REPLICAOF NO ONE")
	m.oracle.replicate(m.spare)
	m.master, m.writer = m.spare, m.spare.conn()
}

// awaitSurvey waits until the follower knows the master's replicas, which its last INFO may have missed.
// That takes two more requests: the second proves that the first was answered.
func awaitSurvey(master *client) {
	own := 0
	others := func() int {
		var calls int
		if _, err := fmt.Sscanf(master.infoField("commandstats", "cmdstat_info"), "calls=%d", &calls); err != nil {
			master.t.Fatal(err)
		}
		own++
		return calls - own
	}
	before := others()
	await(master.t, "the follower has asked for the replicas", func() bool { return others() >= before+2 })
}

// imports imports a file of the oracle into an empty node, and compares.
func (m *move) imports(name string) {
	c, master := m.importer.conn(), m.master.client()
	defer master.Close()
	pipelined(m.t, c, [][]string{{"FLUSHALL"}, {"FUNCTION", "FLUSH"}})
	master.all("CLIENT PAUSE 600000 WRITE") // expiry would append to the file while it is read
	m.awaitOracle()
	if r := m.importer.cli(0, "import", filepath.Join(m.oracleDir, name)); r.code != 0 {
		m.t.FailNow()
	}
	master.all("CLIENT UNPAUSE")
	have := holdingsOf(m.t, c)
	want := m.expected(have)
	if name == "appendonlydir" {
		// A rewritten file has these as XNACK FORCE, which a client can send too and which skips a deleted message.
		for name, v := range have {
			if w, ok := want[name]; ok {
				w.releasedDeleted = v.releasedDeleted
				want[name] = w
			}
		}
	}
	m.wantEqual("after importing "+name, have, want)
}

func (m *move) wantFollowed(when string) {
	m.t.Helper()
	have := holdingsOf(m.t, m.cluster)
	m.wantEqual(when, have, m.expected(have))
}

// expected is what the oracle holds, with one exception. A Redis 8.8 replica ignores HPERSIST and HGETEX PERSIST when
// they arrive after the field's deadline, and so hides a field that its master has. Kindred may have such a field, if
// it is exactly the master's.
func (m *move) expected(have holdings) holdings {
	want := holdingsOf(m.t, m.truth)
	if m.kind != testkit.Redis8 {
		return want
	}
	c := m.master.conn()
	defer func() { _ = c.Close() }()
	for name, v := range holdingsOf(m.t, c) {
		if _, ok := want[name]; !ok && strings.Contains(name, " hash ") && v == have[name] {
			want[name] = v
		}
	}
	return want
}

func (m *move) wantEqual(when string, have, want holdings) {
	m.t.Helper()
	if list := have.differences(want); len(list) > 0 {
		m.explain(list[0])
		m.t.Fatalf("%s, %d differences:\n%s", when, len(list), strings.Join(list[:min(len(list), 8)], "\n"))
	}
}

// reverseReplicate makes a real server the replica of the cluster, and writes to the cluster.
func (m *move) reverseReplicate(rounds int) {
	back := source(m.t, m.kind, m.t.TempDir())
	back.replicate(m.nodes[0])
	replica, writer := back.conn(), m.nodes[2].conn()
	for round := range rounds {
		m.write(writer, moveRound)
		list := differences(m.t, replica, m.cluster)
		for began := time.Now(); len(list) > 0 && time.Since(began) < awaitTimeout; {
			list = differences(m.t, replica, m.cluster)
			time.Sleep(50 * time.Millisecond) // polls a real replica
		}
		if len(list) > 0 {
			m.t.Fatalf("the way back, in round %d:\n%s", round, strings.Join(list[:min(len(list), 8)], "\n"))
		}
	}
}
