package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// A node whose directory is deleted refuses writes and says why. Its data can still be backed up.
func TestDeletedDirectory(t *testing.T) {
	t.Parallel()
	dir, backups := filepath.Join(t.TempDir(), "data"), t.TempDir()
	n := serve(t, dir)
	n.client().want("OK", "SET", "old", "in a table")
	n.stop()
	n = serve(t, dir)
	c := n.client()
	c.want("OK", "SET", "checkpointed", "in a new table")
	c.do("BGREWRITEAOF")
	await(t, "the compaction ends", func() bool {
		return strings.Contains(c.do("INFO", "persistence"), "aof_rewrite_in_progress:0")
	})
	c.want("OK", "SET", "new", "in the log")
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	await(t, "writes are refused", func() bool { return strings.HasPrefix(c.do("SET", "k", "v"), "-MISCONF") })
	run := func(n *node, args ...string) (string, error) {
		out, err := exec.Command(binary, append(args, "-p", fmt.Sprint(n.port))...).CombinedOutput()
		return string(out), err
	}
	for _, tool := range []string{"doctor", "health", "status"} {
		out, _ := run(n, tool) // the first two fail
		wantText(t, out, "deleted, moved or replaced")
	}
	if out, err := run(n, "backup", backups); err != nil {
		t.Fatal(out)
	}
	n.stop()

	n = serve(t, dir)
	if out, err := run(n, "restore", backups); err != nil {
		t.Fatal(out)
	}
	c = n.client()
	c.want("in a table", "GET", "old")
	c.want("in a new table", "GET", "checkpointed")
	c.want("in the log", "GET", "new")
}

// Writes from before and after the deletion of the log survive a crash.
func TestDeletedLog(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	n := serve(t, dir)
	c := n.client()
	c.want("OK", "SET", "before", "1")
	segments, _ := filepath.Glob(filepath.Join(dir, "*.wal")) // the pattern is valid
	for _, path := range segments {
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
	}
	c.want("OK", "SET", "unnoticed", "2")
	await(t, "the log is replaced", func() bool { return strings.Contains(n.log.String(), "segment is saved") })
	c.want("OK", "SET", "after", "3")
	n.kill()

	c = serve(t, dir).client()
	c.want("1", "GET", "before")
	c.want("2", "GET", "unnoticed")
	c.want("3", "GET", "after")
}
