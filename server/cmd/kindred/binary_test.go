package main

import (
	"strconv"
	"testing"
)

func TestArgumentsThatAreNotUTF8(t *testing.T) {
	t.Parallel()
	n := serve(t, t.TempDir(), "--requirepass", "gr\xfc")
	c := n.client()
	c.want("OK", "AUTH", "gr\xfc")
	for key, shown := range map[string]string{"k\xff": `"key":"\"k\\xff\""`, "grün\t": `"key":"grün\t"`} {
		c.want("OK", "SET", key, "v")
		out := kindred(t, "where", key, "-s", n.address(0), "-a", "gr\xfc", "-o", "json")
		wantText(t, out, shown, `"kind":"string"`)
	}
}

func TestBackupOfNamesThatAreNotUTF8(t *testing.T) {
	t.Parallel()
	from, to, dir := serve(t, t.TempDir()), serve(t, t.TempDir()), t.TempDir()
	c := from.client()
	c.want("OK", "MSET", "k\xfe", "v", "k\xff", "v")
	c.want("OK", "ACL", "SETUSER", "j\xfcrg", "on", ">secret", "+@all", "~*")
	kindred(t, "backup", dir, "-s", from.address(0))
	wantText(t, kindred(t, "restore", dir, "-s", to.address(0), "--settings", "--match", "*\xff"), "1 key written")
	to.client().want("OK", "AUTH", "j\xfcrg", "secret")
}

func TestFollowWithCredentialsThatAreNotUTF8(t *testing.T) {
	t.Parallel()
	from, to := serve(t, t.TempDir()), serve(t, t.TempDir())
	source, c := from.client(), to.client()
	source.want("OK", "SET", "k", "v")
	source.want("OK", "ACL", "SETUSER", "j\xfcrg", "on", ">gr\xfc", "+@all", "~*", "&*")
	c.want("OK", "CONFIG", "SET", "masteruser", "j\xfcrg", "masterauth", "gr\xfc")
	c.want("OK", "REPLICAOF", "127.0.0.1", strconv.Itoa(from.port))
	await(t, "the key arrives", func() bool { return c.do("GET", "k") == "v" })
}
