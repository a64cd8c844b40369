package main

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

type importJSON struct {
	Keys     int      `json:"keys"`
	Commands int      `json:"commands"`
	Kept     int      `json:"kept"`
	Refused  int      `json:"refused"`
	Reasons  []string `json:"reasons"`
	Cut      int      `json:"cut_bytes"`
}

// Every kind of Redis data file is imported exactly, and importing it again changes nothing.
func TestImport(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	from := redisServer(t, dir, "--appendonly", "yes")
	c := from.client()
	c.all(everyType)
	c.do("FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('seven',function() return 7 end)")
	c.all("BGREWRITEAOF")
	await(t, "the base is there", func() bool {
		_, err := os.Stat(filepath.Join(dir, "appendonlydir", "appendonly.aof.2.base.rdb"))
		return err == nil
	})
	c.all("RPUSH list 4 5\nINCR number\nMULTI\nINCR number\nRENAME words renamed\nEXEC\nSAVE")
	want := from.dataset()
	from.stop()

	n := serve(t, t.TempDir())
	to := n.client()
	to.all("RPUSH list before\nSET mine 1")
	for _, name := range []string{"dump.rdb", "appendonlydir", "appendonlydir", "dump.rdb"} {
		got := cliJSON[importJSON](n, 0, "import", filepath.Join(dir, name))
		if got.Keys != 10 || got.Commands > 0 != (name == "appendonlydir") {
			t.Errorf("%s: %+v", name, got)
		}
		to.want("1", "DEL", "mine") // keys that are not in the file stay
		if got := n.dataset(); got != want {
			t.Errorf("after %s there is\n%s\nand not\n%s", name, got, want)
		}
		to.all("SET mine 1")
		to.want("7", "FCALL", "seven", "0")
	}
	to.all("SET string mine\nDEL hash")
	if got := cliJSON[importJSON](n, 0, "import", "--keep", filepath.Join(dir, "dump.rdb")); got.Kept != got.Keys-1 ||
		got.Refused > 0 {
		t.Errorf("all but one are there: %+v", got)
	}
	to.want("mine", "GET", "string")
	to.want("2", "HLEN", "hash")
}

func TestImportRefuses(t *testing.T) {
	t.Parallel()
	n := serve(t, t.TempDir(), "--databases", "2")
	file := func(text string) string {
		name := filepath.Join(t.TempDir(), "file")
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return name
	}
	wantText(t, n.cli(1, "import", file("REDIS0011\x00\x01k\x01v")).err, "unexpected EOF", "Nothing was imported")
	sound, damaged := file(encode("SET", "first", "1")), file("REDIS0011\x00\x01k\x01v\xffchecksum")
	wantText(t, n.cli(1, "import", sound, damaged).err, "checksum", "Nothing was imported")
	n.client().want("0", "DBSIZE")
	wantText(t, n.cli(1, "import", file("hello\n")).err, "bad format of commands")
	wantText(t, n.cli(1, "import", file("REDIS0003\xfe\x07\x00\x01k\x01v\xff")).err, "databases")
	wantText(t, n.cli(1, "import", "none.rdb").err, "no such file")
	n.client().all("SET k v")
	n.cli(0, "import", file(encode("FLUSHALL")))
	n.client().want("v", "GET", "k")
	got := cliJSON[importJSON](n, 2,
		"import", file(encode("SET", "k", "v")+encode("INCR", "k")+encode("INCR", "n")[:9]))
	if got.Refused != 1 || got.Cut != 9 || len(got.Reasons) != 1 {
		t.Errorf("%+v", got)
	}
}

// A node that starts in a Redis directory imports its data, even if its first start fails. It never imports it again.
func TestRedisDataIsImportedAtStartup(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	from := redisServer(t, dir, "--appendonly", "yes")
	from.client().all(everyType + "SAVE\nINCR number")
	want := from.dataset()
	from.stop()
	wantText(t, refused(t, "--dir", dir, "--port", strconv.Itoa(freePort(t)), "--aclfile", filepath.Join(dir, "none")),
		"Error loading ACLs")
	n := serve(t, dir, "--appendonly", "yes")
	if got := n.dataset(); got != want {
		t.Errorf("there is\n%s\nand not\n%s", got, want)
	}
	n.client().all("DEL string")
	n.stop()
	n = serve(t, dir)
	n.client().want("0", "EXISTS", "string")
	broken := t.TempDir()
	if err := os.WriteFile(filepath.Join(broken, "dump.rdb"), []byte("REDIS0011\x00\x01k\x01v"), 0o600); err != nil {
		t.Fatal(err)
	}
	wantText(t, refused(t, "--dir", broken, "--port", strconv.Itoa(freePort(t))),
		"dump.rdb", "unexpected EOF", "To start without it")
	if err := os.Remove(filepath.Join(broken, "dump.rdb")); err != nil {
		t.Fatal(err)
	}
	serve(t, broken).client().want("0", "DBSIZE")
}

// A failed start must not let the files into another cluster, whose keys they would replace.
func TestAnUnfinishedImportJoinsNoCluster(t *testing.T) {
	t.Parallel()
	dir, port := t.TempDir(), strconv.Itoa(freePort(t))
	if err := os.WriteFile(filepath.Join(dir, "appendonly.aof"), []byte(encode("SET", "k", "v")), 0o600); err != nil {
		t.Fatal(err)
	}
	other := serve(t, t.TempDir())
	wantText(t, refused(t, "--dir", dir, "--port", port, "--gossip-port", strconv.Itoa(other.port)), "in use")
	wantText(t, refused(t, "--dir", dir, "--port", port, "--join", other.address(0)), "start without join")
	serve(t, dir).client().want("v", "GET", "k")
}

// writeImport writes an append-only file with a key, a library and a last command.
func writeImport(t *testing.T, dir string, last ...string) {
	t.Helper()
	const library = "#!lua name=lib\nredis.register_function('one', function() return 1 end)"
	aof := encode("SET", "k", "v") + encode("FUNCTION", "LOAD", library) + encode(last...)
	if err := os.WriteFile(filepath.Join(dir, "appendonly.aof"), []byte(aof), 0o600); err != nil {
		t.Fatal(err)
	}
}

// joinAnImport starts a node whose import does not end, and another that joins it and serves nothing.
func joinAnImport(t *testing.T, dir string) (importer, other *node) {
	t.Helper()
	writeImport(t, dir, "EVAL", "while true do end", "0")
	port, otherPort := freePort(t), freePort(t)
	importer = launch(t, port, "", "--port", strconv.Itoa(port), "--dir", dir)
	await(t, "the import begins", func() bool { return importer.logged("importing Redis data") })
	other = launch(t, otherPort, "", "--port", strconv.Itoa(otherPort), "--dir", t.TempDir(),
		"--join", importer.address(0))
	await(t, "the other node is ready", func() bool { return other.logged("ready for clients") })
	c := other.client()
	await(t, "it has joined", func() bool { return strings.Count(c.do("RING", "NODES"), " member ") == 2 })
	wantText(t, c.do("GET", "k"), "LOADING")
	return importer, other
}

func TestImportAtStartupIsRepeatedAfterAJoin(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	importer, other := joinAnImport(t, dir)
	importer.kill()
	writeImport(t, dir, "SET", "last", "v")
	launch(t, importer.port, "", "--port", strconv.Itoa(importer.port), "--dir", dir)
	c := other.client()
	await(t, "the import ends", func() bool { return c.do("GET", "last") == "v" })
	c.want("v", "GET", "k")
	c.want("1", "FCALL", "one", "0")
}

func TestNodesOfAnImportCanBeRemoved(t *testing.T) {
	t.Parallel()
	for _, lost := range []string{"importer", "other"} {
		dir := t.TempDir()
		left, gone := joinAnImport(t, dir)
		left.kill()
		if lost == "importer" {
			left, gone = gone, left
		} else {
			gone.kill()
			writeImport(t, dir, "SET", "last", "v")
			left = launch(t, left.port, "", "--port", strconv.Itoa(left.port), "--dir", dir)
			await(t, "the import waits", func() bool { return left.logged("kindred remove --force") })
		}
		left.cli(0, "remove", "--force", gone.address(0))
		c := left.client()
		await(t, "it serves without the "+lost, func() bool { return c.do("SET", "new", "v") == "OK" })
	}
}

func TestAnImportEndsIfItsNodeLosesItsStore(t *testing.T) {
	t.Parallel()
	importer, other := joinAnImport(t, t.TempDir())
	importer = loseStore(t, importer, joining(other)...)
	c := other.client()
	await(t, "the cluster serves", func() bool { return c.do("SET", "new", "v") == "OK" })
	wantText(t, importer.log.String(), "the data is incomplete")
}

func TestShutdownEndsAnImport(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	n, other := joinAnImport(t, dir)
	n.kill()
	other.kill()
	n = launch(t, n.port, "", "--port", strconv.Itoa(n.port), "--dir", dir)
	await(t, "the import waits", func() bool { return n.logged("kindred remove --force") })
	n.client().send(encode("SHUTDOWN"))
	if code := n.wait(); code != 0 {
		t.Errorf("the exit code is %d", code)
	}
	wantText(t, n.log.String(), "stopped while it was starting")
}
