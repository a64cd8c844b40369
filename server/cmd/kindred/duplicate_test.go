package main

import (
	"os"
	"path/filepath"
	"strconv"
	"testing"
)

// TestCopyOfARunningNode starts copies of a running member's directory, both complete and with only its id. The copy
// stops and logs why. The member only logs a line, and after a kill it can return at another address immediately.
func TestCopyOfARunningNode(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	a := serve(t, t.TempDir())
	b := serve(t, dir, joining(a)...)
	c := serve(t, t.TempDir(), joining(a)...)
	awaitMembers(t, a, b, c)
	a.client().want("OK", "SET", "k", "v")

	whole, id := filepath.Join(t.TempDir(), "copy"), t.TempDir()
	if err := os.CopyFS(whole, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(filepath.Join(dir, "node-id"))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(id, "node-id"), text, 0o640); err != nil {
		t.Fatal(err)
	}
	for _, copied := range []string{whole, id, whole} {
		port := freePort(t)
		second := launch(t, port, "", append([]string{"--port", strconv.Itoa(port), "--dir", copied}, joining(a)...)...)
		if code := second.wait(); code == 0 {
			t.Error("the copy ended with exit code 0")
		}
		wantText(t, second.log.String(), "two processes use node id "+string(text[:40]))
	}
	awaitMembers(t, a, b, c)
	await(t, "word of the copy", func() bool { return b.logged("another process with this node's id") })
	wantText(t, a.log.String(), "two processes use node id "+string(text[:40]), b.address(peerPort))
	b.client().want("v", "QUORUM", "R", "3", "--", "GET", "k")

	b.kill()
	b = serve(t, dir, joining(a)...)
	awaitMembers(t, a, b, c)
}
