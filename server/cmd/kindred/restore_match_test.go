package main

import "testing"

func TestRestoreMatchIsOnePattern(t *testing.T) {
	t.Parallel()
	n, dir := serve(t, t.TempDir()), t.TempDir()
	c := n.client()
	c.want("OK", "MSET", "user:1", "old", "user:1,archived", "old", "", "old")
	kindred(t, "backup", dir, "-s", n.address(0))
	for pattern, key := range map[string]string{"user:*,archived": "user:1,archived", "": ""} {
		c.want("OK", "MSET", "user:1", "new", key, "new")
		kindred(t, "restore", dir, "-s", n.address(0), "--replace", "--match", pattern)
		c.want("old", "GET", key)
		c.want("new", "GET", "user:1")
	}
}
