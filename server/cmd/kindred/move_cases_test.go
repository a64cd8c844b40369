package main

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kindredkv/kindred/internal/testkit"
)

// Redis 7.0 lets XSETID go below the greatest deleted ID. Such a stream moves in every way.
func TestStreamWithLastIDBelowADeletedOne(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	from := source(t, testkit.Redis7, dir, "--appendonly", "yes", "--aof-use-rdb-preamble", "no")
	c, follower := from.client(), serve(t, t.TempDir())
	lower := func(key string) {
		for i := 1; i <= 200; i++ { // so large that a replica is sent its changes
			c.all(fmt.Sprintf("XADD %s 1-%d f v", key, i))
		}
		c.all(strings.ReplaceAll("XADD key 5-0 f v\nXDEL key 5-0\nXSETID key 2-0", "key", key))
	}
	lower("snapshot")
	follower.cli(0, "follow", from.url(), "--wait")
	back := startReplica(t, testkit.Redis8, follower)
	lower("commands")
	follower.cli(0, "follow", "--wait")
	c.all("XSETID commands 3-0\nXSETID snapshot 3-0")
	follower.cli(0, "follow", "--wait")
	wantSame(t, "following", follower.conn(), from.conn())
	follower.client().replicated(1)
	wantSame(t, "the way back", back.conn(), from.conn())
	wantClean(t, back)

	imports := func(when, name string) {
		n := serve(t, t.TempDir())
		n.cli(0, "import", filepath.Join(dir, name))
		wantSame(t, when, n.conn(), from.conn())
	}
	imports("from commands", "appendonlydir")
	c.all("SAVE\nBGREWRITEAOF")
	await(t, "the file is rewritten", func() bool { return c.field("aof_rewrite_in_progress") == "0" })
	imports("from rewritten commands", "appendonlydir")
	imports("from a snapshot", "dump.rdb")
}

// A file that was rewritten as commands keeps the pending entry of a deleted message, until a later claim removes it.
func TestImportKeepsPendingEntriesOfDeletedMessages(t *testing.T) {
	t.Parallel()
	for _, kind := range testkit.All {
		t.Run(kind.String(), func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			from := source(t, kind, dir, "--appendonly", "yes", "--aof-use-rdb-preamble", "no")
			c, n := from.client(), serve(t, "")
			c.all("XADD s 1 f v\nXADD s 2 f v\nXGROUP CREATE s g 0\nXREADGROUP GROUP g c STREAMS s >\nXDEL s 1 2")
			c.all("BGREWRITEAOF")
			await(t, "the file is rewritten", func() bool { return c.field("aof_rewrite_in_progress") == "0" })
			c.all("XCLAIM s g c 0 2 JUSTID FORCE")
			n.cli(0, "import", filepath.Join(dir, "appendonlydir"))
			n.client().want("[1 1-0 1-0 [[c 1]]]", "XPENDING", "s", "g")
			wantSame(t, "after the import", n.conn(), from.conn())
		})
	}
}

// A master runs commands on a field that has expired and that it has yet to remove. It replicates some of them as if
// they had changed the field, so the follower agrees with it once the removal is replicated too.
func TestFollowOnExpiredFields(t *testing.T) {
	t.Parallel()
	commands := []string{
		"HPERSIST key FIELDS 2 live expired", "HGETEX key PERSIST FIELDS 2 live expired",
		"HGETEX key EX 9000 FIELDS 2 live expired", "HEXPIRE key 9000 FIELDS 2 live expired",
		"HEXPIRE key 9000 GT FIELDS 2 live expired", "HEXPIRE key 9000 NX FIELDS 2 plain expired",
		"HEXPIREAT key 1 FIELDS 2 live expired", "HSETEX key KEEPTTL FIELDS 2 live 5 expired 5",
		"HSETEX key FNX FIELDS 1 expired 5", "HSETEX key FXX FIELDS 1 expired 5", "HSET key expired 5",
		"HSETNX key expired 5", "HINCRBY key expired 5", "HINCRBYFLOAT key expired 5", "HDEL key expired",
		"HGETDEL key FIELDS 2 live expired", "COPY key key-copy", "RENAME key key-renamed", "MOVE key 1",
	}
	for _, kind := range []testkit.Server{testkit.Redis8, testkit.Valkey} {
		t.Run(kind.String(), func(t *testing.T) {
			t.Parallel()
			from, n := source(t, kind, t.TempDir(), "--enable-debug-command", "local"), serve(t, t.TempDir())
			n.cli(0, "follow", from.url(), "--wait")
			c := from.client()
			on := func(i int, lines string) { c.all(strings.ReplaceAll(lines, "key", fmt.Sprint("key", i))) }
			c.all("DEBUG SET-ACTIVE-EXPIRE 0")
			for i := range commands {
				on(i, "HSET key plain 1 live 1 expired 1\nHEXPIRE key 5000 FIELDS 1 live")
				on(i, "HPEXPIRE key 20 FIELDS 1 expired")
			}
			c.outlive(20)
			for i, command := range commands {
				on(i, command)
			}
			c.all("DEBUG SET-ACTIVE-EXPIRE 1")
			got, want := n.conn(), from.conn()
			defer wantSame(t, "after the master's expiry", got, want)
			await(t, "the follower agrees", func() bool {
				n.cli(0, "follow", "--wait")
				return len(differences(t, got, want)) == 0
			})
		})
	}
}
