package main

import (
	"strconv"
	"strings"
	"testing"

	"github.com/kindredkv/kindred/internal/testkit"
)

// clusterNode starts a node of a Redis Cluster with an append-only file.
func clusterNode(t *testing.T, kind testkit.Server, dir string, args ...string) *node {
	return source(t, kind, dir,
		append(args, "--cluster-enabled", "yes", "--appendonly", "yes", "--appendfsync", "no")...)
}

func (c *client) awaitClusterUp() {
	await(c.t, "the cluster is up", func() bool { return strings.Contains(c.do("CLUSTER", "INFO"), "state:ok") })
}

func TestFlushesOfAValkeyCluster(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	from, n := clusterNode(t, testkit.Valkey, dir, "--cluster-databases", "8"), serve(t, "")
	c := from.client()
	c.all("CLUSTER ADDSLOTSRANGE 0 16383")
	c.awaitClusterUp()
	n.cli(0, "follow", from.url(), "--wait")
	for _, commands := range []string{
		"SET a 1\nSET b 1\nSELECT 1\nSET a 2\nFLUSHDB",
		"MULTI\nSET a 3\nSELECT 5\nSET {a}gone 1\nFLUSHDB\nSET a 4\nEXEC",
		"CLUSTER FLUSHSLOT " + c.do("CLUSTER", "KEYSLOT", "b"),
	} {
		c.all(commands)
		n.cli(0, "follow", "--wait")
		wantSame(t, commands, n.conn(), from.conn())
	}
	importer := serve(t, "")
	importer.cli(0, "import", dir)
	wantSame(t, "after the import", importer.conn(), from.conn())
}

// The append-only files of both sides of an atomic slot migration have commands that no client sends.
func TestImportAfterSlotMigration(t *testing.T) {
	t.Parallel()
	for _, kind := range []testkit.Server{testkit.Redis8, testkit.Valkey} {
		t.Run(kind.String(), func(t *testing.T) {
			t.Parallel()
			fromDir, toDir := t.TempDir(), t.TempDir()
			target := clusterNode(t, kind, toDir)
			from, to := clusterNode(t, kind, fromDir).client(), target.client()
			to.all("CLUSTER SET-CONFIG-EPOCH 2\nCLUSTER ADDSLOTS 16383")
			from.all("CLUSTER SET-CONFIG-EPOCH 1\nCLUSTER ADDSLOTSRANGE 0 16382")
			from.all("CLUSTER MEET 127.0.0.1 " + strconv.Itoa(target.port))
			from.awaitClusterUp()
			to.awaitClusterUp()
			from.all("RPUSH a stays\nRPUSH b moves") // slots 15495 and 3300
			if kind == testkit.Valkey {
				from.all("CLUSTER MIGRATESLOTS SLOTSRANGE 3000 4000 NODE " + to.do("CLUSTER", "MYID"))
			} else {
				to.all("CLUSTER MIGRATION IMPORT 3000 4000")
			}
			await(t, "the slots have moved", func() bool {
				return strings.HasPrefix(from.field("db0"), "keys=1,") && to.do("LLEN", "b") == "1"
			})
			n := serve(t, "")
			n.cli(0, "import", fromDir)
			n.client().want("[a]", "KEYS", "*")
			n.cli(0, "import", toDir)
			n.client().want("[moves]", "LRANGE", "b", "0", "-1")
		})
	}
}

func TestClusterDatabasesAreThoseOfValkey(t *testing.T) {
	t.Parallel()
	valkey := clusterNode(t, testkit.Valkey, t.TempDir(), "--cluster-databases", "4").client()
	valkey.all("CLUSTER ADDSLOTSRANGE 0 16383")
	valkey.awaitClusterUp()
	c := dial(t, serve(t, "", "--cluster-databases", "4").address(clusterPort))
	for line := range strings.SplitSeq("SELECT 4;SELECT 3;SET a 1;COPY a {a}b DB 1;COPY a {a}b DB 4;MOVE a 4;MOVE a 2;"+
		"DBSIZE;SELECT 2;DBSIZE;CLUSTER GETKEYSINSLOT 15495 9;SCAN 0;SWAPDB 1 2;MULTI;SELECT 1;GET {a}b;EXEC;FLUSHDB;"+
		"DBSIZE;SELECT 2;GET a;SELECT 0;FLUSHALL;SELECT 2;GET a", ";") {
		c.want(valkey.do(strings.Fields(line)...), strings.Fields(line)...)
	}
}
