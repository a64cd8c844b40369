package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// removeFiles removes the files that match a pattern, of which there must be some.
func removeFiles(t *testing.T, pattern string) {
	t.Helper()
	names, _ := filepath.Glob(pattern) // it is well-formed
	if len(names) == 0 {
		t.Fatalf("nothing matches %s", pattern)
	}
	for _, name := range names {
		if err := os.Remove(name); err != nil {
			t.Fatal(err)
		}
	}
}

func TestContinuousBackupReplacesLostFiles(t *testing.T) {
	t.Parallel()
	n, folder := serve(t, t.TempDir()), t.TempDir()
	c := n.client()
	c.all("SET a 1")
	archiver := startArchiver(n, folder, "--every", "1m")
	for i, kind := range []string{"backups", "packs"} {
		awaitRestorable(t, c, folder)
		removeFiles(t, filepath.Join(folder, kind, "*"))
		await(t, "the loss is reported, and a backup follows", func() bool {
			parts := strings.Split(archiver.log.String(), "so a new backup is taken")
			return len(parts) > i+1 && strings.Contains(parts[i+1], ": copied ")
		})
	}
	target := serve(t, "")
	target.cli(0, "restore", folder)
	target.client().want("1", "GET", "a")
}

// A backup that has lost a pack is listed as such, and the rest of it is restored only on request.
func TestBackupWithALostPack(t *testing.T) {
	t.Parallel()
	n, folder := serve(t, t.TempDir()), t.TempDir()
	c := n.client()
	c.all("MSET a 1 b 2 c 3")
	n.cli(0, "backup", folder)
	first, _ := filepath.Glob(filepath.Join(folder, "packs", "*"))
	c.all("SET d 4")
	n.cli(0, "backup", folder)
	removeFiles(t, first[0])
	if out := n.cli(0, "backup", folder, "--list").out; strings.Count(out, "no, 1 file lost") != 2 {
		t.Errorf("the list is\n%s", out)
	}
	target := serve(t, "")
	wantText(t, target.cli(1, "restore", folder).err, "cannot be restored", filepath.Base(first[0]))
	target.client().want("0", "DBSIZE")
	wantText(t, target.cli(1, "restore", folder, "--partial").err, "not restored", filepath.Base(first[0]))
	target.client().want("4", "GET", "d")
}
