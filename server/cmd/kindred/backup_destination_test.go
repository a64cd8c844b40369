package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestBackupRefusesDestinationOfAnotherCluster(t *testing.T) {
	t.Parallel()
	one, two, fresh := serve(t, t.TempDir()), serve(t, t.TempDir()), serve(t, t.TempDir())
	one.client().want("OK", "SET", "of", "one")
	two.client().want("OK", "SET", "of", "two")
	dir := t.TempDir()
	wantText(t, one.cli(1, "backup", dir, "--verify").err, "has no backup")
	wantText(t, one.cli(1, "backup", filepath.Join(dir, "missing"), "--verify").err, "has no backup")
	one.cli(0, "backup", dir)
	wantText(t, two.cli(1, "backup", dir, "--keep", "1").err, "another cluster", "--adopt")
	fresh.cli(0, "restore", dir)
	fresh.client().want("one", "GET", "of")

	wantText(t, fresh.cli(0, "backup", dir, "--adopt", "--keep", "1").out, "Removed 1 older backup")
	fresh.cli(0, "backup", dir)
	wantText(t, one.cli(1, "backup", dir).err, "another cluster")
}

func TestBackupsOutliveTheRestartOfAnInMemoryCluster(t *testing.T) {
	t.Parallel()
	n, dir := serve(t, ""), t.TempDir()
	n.client().want("OK", "SET", "k", "v")
	n.cli(0, "backup", dir)
	n.kill()
	n = launch(t, n.port, "", n.cmd.Args[2:]...)
	n.ready()
	wantText(t, n.cli(1, "backup", dir, "--keep", "1").err, "--adopt")
	wantText(t, n.cli(0, "restore", dir).out, "1 key written")

	archiver := startArchiver(n, dir, "--adopt", "--keep", "1", "--every", "1s")
	await(t, "two backups", func() bool { return strings.Count(archiver.log.String(), ": copied ") >= 2 })
	n.kill()
	launch(t, n.port, "", n.cmd.Args[2:]...)
	await(t, "it adopts only once", func() bool { return archiver.logged("add --adopt once") })
}

// A release without the BACKUP command can be backed up, and restored to itself and to this one.
func TestLogicalBackup(t *testing.T) {
	t.Parallel()
	withoutBackup := []string{"--rename-command", "BACKUP", ""}
	old := serve(t, t.TempDir(), withoutBackup...)
	c := old.client()
	for i := range 600 {
		c.want("OK", "SET", fmt.Sprint("k", i), fmt.Sprint(i))
	}
	c.want("OK", "SET", "long\xff", strings.Repeat("long", 3<<20), "PXAT", "99999999999999")
	c.want("OK", "SELECT", "3")
	c.want("2", "HSET", "h", "f", "1", "g", "2")
	c.want("1-1", "XADD", "s", "1-1", "f", "v")
	c.want("OK", "XGROUP", "CREATE", "s", "g", "0")
	dir := t.TempDir()
	wantText(t, old.cli(0, "backup", dir).out, "603 keys", "not one snapshot")
	wantText(t, old.cli(0, "backup", dir, "--verify").out, "0 damaged")
	for _, flags := range [][]string{nil, withoutBackup} {
		to := serve(t, t.TempDir(), flags...)
		wantText(t, to.cli(0, "restore", dir).out, "603 keys written")
		if got, want := to.dataset(), old.dataset(); got != want {
			t.Errorf("with %q the restored data differs:\n%.500s\nwant:\n%.500s", flags, got, want)
		}
		to.client().want("99999999999999", "PEXPIRETIME", "long\xff")
		to.client().want("OK", "SET", "k1", "later")
		wantText(t, to.cli(0, "restore", dir, "--keep", "--match", "k?").out, "0 keys written, 10 kept")
		wantText(t, to.cli(0, "restore", dir, "--replace", "--match", "k1").out, "1 key written")
		to.client().want("1", "GET", "k1")
	}
}

func TestLogicalBackupNeedsAllAcknowledgedWrites(t *testing.T) {
	t.Parallel()
	nodes := threeZones(t, "--rename-command", "BACKUP", "", "--read-quorum", "1", "--write-quorum", "1")
	nodes[2].stop()
	await(t, "the backup is refused", func() bool {
		return strings.Contains(run(t, nil, "backup", t.TempDir(), "-s", nodes[0].address(0)).err, "and W is 1")
	})
	wantText(t, nodes[0].cli(0, "backup", t.TempDir(), "--incomplete").out, "not one snapshot", "are missing")
}

func TestBackupDoesNotBuildOnALostPack(t *testing.T) {
	t.Parallel()
	n := serve(t, t.TempDir())
	n.client().want("OK", "SET", "k", "v")
	for _, harm := range []func(string) error{os.Remove, func(name string) error { return os.Truncate(name, 3) }} {
		dir := t.TempDir()
		n.cli(0, "backup", dir)
		packs, _ := filepath.Glob(filepath.Join(dir, "packs", "*"))
		if len(packs) != 1 || harm(packs[0]) != nil {
			t.Fatalf("cannot damage %v", packs)
		}
		wantText(t, n.cli(0, "backup", dir).out, "copied 1 key")
		restored(t, dir).want("v", "GET", "k")
	}
}
