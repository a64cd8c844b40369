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

// A backup that has lost a pack is listed as such, and nothing of it is restored.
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
}
