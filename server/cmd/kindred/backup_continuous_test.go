package main

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kindredkv/kindred/cluster/journal"
	"github.com/kindredkv/kindred/server/archive"
)

func TestRestoreToAnyTime(t *testing.T) {
	t.Parallel()
	nodes, folder := threeZones(t, "--serial-keys", "lock:*"), t.TempDir()
	c, element := nodes[1].client(), strings.Repeat("x", 10_000)
	for i := range 300 { // larger than one record of a backup
		c.do("HSET", "large", strconv.Itoa(i), element)
	}
	c.do("SET", "text", strings.Repeat(element, 300))
	c.do("MSET", "untouched", "1", "deleted", "1")
	changeSpread(c, "0")
	for i := range spreadKeys {
		c.do("DEL", "list:"+strconv.Itoa(i))
	}
	archiver := startArchiver(nodes[0], folder)
	backups := func(n int) {
		await(t, "a backup", func() bool { return strings.Count(archiver.log.String(), ": copied ") >= n })
	}
	backups(1)

	state := func(c *client) string {
		return fmt.Sprint(c.do("DBSIZE"), c.do("MGET", "untouched", "deleted", "n", "lock:n"), c.do("HLEN", "large"),
			c.do("LRANGE", "list", "0", "-1"), c.do("GETRANGE", "text", "2000000", "2000009"), spread(c))
	}
	states := map[string]string{}
	change := func(i string) {
		for _, command := range []string{
			"INCR n", "INCR lock:n", "RPUSH list a b " + i, "LPOP list", "HDEL large " + i, "DEL deleted",
			"SETRANGE text 200000" + i + " y",
		} {
			c.do(strings.Fields(command)...)
		}
		changeSpread(c, i)
		time.Sleep(2 * time.Millisecond) // so that the time falls between two writes
		at := time.Now().UTC().Format(time.RFC3339Nano)
		states[at] = state(c)
		time.Sleep(2 * time.Millisecond) // so that the next write is after that time
	}
	change("1")
	change("2")

	// The journal of a killed node is lost before it is read.
	archiver.signal(syscall.SIGSTOP)
	change("3")
	change("4")
	nodes[0].kill()
	change("5")
	archiver.signal(syscall.SIGCONT)
	backups(2)
	if archiver.logged("journal has a gap") {
		t.Errorf("the loss of one node has left a gap:\n%s", archiver.log)
	}

	c.want("OK", "CONFIG", "SET", "region-backlog", "0")
	await(t, "a full backlog leaves a gap", func() bool {
		c.do("MSET", "later", "1", "untouched", "1") // a transaction, which this node coordinates
		return archiver.logged("region-backlog")
	})
	c.want("OK", "CONFIG", "SET", "region-backlog", "64mb")
	awaitRestorable(t, c, folder)
	change("6")
	c.want("OK", "FLUSHALL")
	archiver.signal(os.Interrupt)
	if code := archiver.wait(); code != 0 || !archiver.logged("journal has a gap") {
		t.Fatalf("exit code %d:\n%s", code, archiver.log)
	}

	target := serve(t, "")
	restored := target.client()
	for at, want := range states {
		wantText(t, target.cli(0, "restore", folder, "--at", at).out, "The keys are as of "+at[:19])
		if got := state(restored); got != want {
			t.Errorf("at %s: got %s, want %s", at, got, want)
		}
		restored.want("OK", "FLUSHALL")
	}
	wantText(t, target.cli(0, "restore", folder).out, ": 0 keys written")
	wantDamageNoticed(t, target, folder)
}

// wantDamageNoticed verifies a sound archive, and then truncates its journal.
func wantDamageNoticed(t *testing.T, target *node, folder string) {
	t.Helper()
	target.cli(0, "backup", folder, "--verify")
	segments, _ := filepath.Glob(filepath.Join(folder, "journal", "*"))
	for _, name := range segments {
		if err := os.Truncate(name, 5); err != nil {
			t.Fatal(err)
		}
	}
	wantText(t, target.cli(2, "backup", folder, "--verify").out, "journal/")
	wantText(t, target.cli(1, "restore", folder).err, "damaged")
}

func TestArchiveCoversRollingRestart(t *testing.T) {
	t.Parallel()
	// With the default delay, a busy machine can make a second node count as failed while one is down.
	nodes, folder := threeZones(t, "--serial-keys", "lock:*", "--hedge-delay", "200ms"), t.TempDir()
	archiver := startArchiver(nodes[0], folder)
	awaitRestorable(t, nodes[0].client(), folder)
	first, _ := filepath.Glob(filepath.Join(folder, "backups", "*"))
	for i, n := range nodes {
		archiver.signal(syscall.SIGSTOP)
		changeSpread(n.client(), "before")
		n.stop()
		changeSpread(nodes[(i+1)%3].client(), "during")
		nodes[i] = launch(t, n.port, "", n.cmd.Args[2:]...)
		nodes[i].ready()
		awaitMembers(t, nodes[:]...)
		archiver.signal(syscall.SIGCONT)
		// The node's clock may be ahead. The first read makes the others follow it, and the second passes the restart.
		awaitRestorable(t, nodes[i].client(), folder)
		awaitRestorable(t, nodes[i].client(), folder)
	}
	archiver.signal(os.Interrupt)
	if code := archiver.wait(); code != 0 || archiver.logged("journal has a gap") {
		t.Fatalf("exit code %d:\n%s", code, archiver.log)
	}
	all, _ := filepath.Glob(filepath.Join(folder, "backups", "*"))
	if len(first) != 1 {
		t.Fatalf("the first backups are %q", first)
	}
	for _, name := range slices.DeleteFunc(all, func(name string) bool { return name == first[0] }) {
		if err := os.Remove(name); err != nil {
			t.Fatal(err)
		}
	}
	target := serve(t, "")
	target.cli(0, "restore", folder)
	if got, want := spread(target.client()), spread(nodes[0].client()); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func startArchiver(of *node, folder string, flags ...string) *node {
	archiver := &node{t: of.t, log: &output{}, done: make(chan struct{})}
	flags = append([]string{"backup", folder, "--continuous", "-s", of.address(0)}, flags...)
	archiver.cmd = exec.Command(binary, flags...)
	archiver.cmd.Stdout, archiver.cmd.Stderr = archiver.log, archiver.log
	return archiver.start()
}

// awaitRestorable waits until a new write is in the journal that follows a backup.
func awaitRestorable(t *testing.T, c *client, folder string) {
	t.Helper()
	from, marker := archive.Archive{Storage: archive.Folder(folder)}, time.Now().String()
	await(t, "a write is archived", func() bool {
		c.do("SET", "later", marker)
		backups, _ := from.Backups(t.Context())
		segments, _ := from.Journal(t.Context())
		return slices.ContainsFunc(segments, func(s archive.Segment) bool {
			records, _ := from.Records(t.Context(), s)
			return bytes.Contains(journal.Append(nil, records...), []byte(marker)) &&
				slices.ContainsFunc(backups, func(m *archive.Manifest) bool { return m.Journal.Run == s.After.Run })
		})
	})
}

// spreadKeys is enough keys for every node to coordinate some.
const spreadKeys = 24

func changeSpread(c *client, element string) {
	for i := range spreadKeys {
		name := strconv.Itoa(i)
		c.do("INCR", "n:"+name)
		c.do("INCR", "lock:"+name)
		c.do("RPUSH", "list:"+name, element, strings.Repeat("x", 1000))
	}
}

func spread(c *client) (state string) {
	for i := range spreadKeys {
		name := strconv.Itoa(i)
		state += fmt.Sprintln(c.do("GET", "n:"+name), c.do("GET", "lock:"+name), c.do("LLEN", "list:"+name))
	}
	return state
}
