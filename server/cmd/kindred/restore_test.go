package main

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// Fields and keys that expire after a backup neither take others with them nor replace anything.
func TestRestoreSkipsWhatHasExpired(t *testing.T) {
	t.Parallel()
	n, folder := serve(t, ""), t.TempDir()
	c, element := n.client(), strings.Repeat("x", 10_000)
	for i := range 500 {
		c.do("HSET", "parts", strconv.Itoa(i), element)
	}
	fields := strings.Fields(strings.Trim(c.do("HKEYS", "parts"), "[]"))
	c.do("SET", "long", strings.Repeat(element, 200))
	c.do("HSET", "small", "f", "old")
	soon := strconv.FormatInt(time.Now().Add(5*time.Second).UnixMilli(), 10)
	c.do(append([]string{"HPEXPIREAT", "parts", soon, "FIELDS", "499"}, fields[:499]...)...)
	c.do("HPEXPIREAT", "small", soon, "FIELDS", "1", "f")
	c.want("1", "PEXPIREAT", "long", soon)
	c.want("1", "EXPIREAT", "parts", "4000000000")
	n.cli(0, "backup", folder)
	await(t, "the deadline passes", func() bool { return c.do("EXISTS", "long", "small") == "0" })

	c.want("1", "DEL", "parts")
	c.want("OK", "MSET", "long", "new", "small", "new")
	wantText(t, n.cli(0, "restore", folder, "--replace").out, "1 key written, 0 kept")
	c.want("["+fields[499]+"]", "HKEYS", "parts")
	c.want("4000000000", "EXPIRETIME", "parts")
	c.want("[new new]", "MGET", "long", "small")
}

func TestRestoreResumesUnlessTheKeysWereFlushed(t *testing.T) {
	t.Parallel()
	from, to, folder := serve(t, ""), serve(t, ""), t.TempDir()
	source, c := from.client(), to.client()
	source.want("OK", "SELECT", "1")
	source.want("OK", "SET", "k", "v")
	from.cli(0, "backup", folder)
	c.want("OK", "SELECT", "1")

	// interrupt leaves the progress of a restore that has written its only unit.
	interrupt := func() {
		var progress string
		kindred(t, "restore", folder, "-s", passing(t, to, "WRITE", func() { progress = c.do("BACKUP", "PROGRESS") }))
		c.want("OK", "BACKUP", "PROGRESS", strings.Replace(progress, `"done":0`, `"done":1`, 1))
	}
	for _, flush := range [][]string{
		{"FLUSHALL"}, {"FLUSHDB"}, {"EVAL", "return redis.call('flushall')", "0"},
		{"EVAL", "redis.call('get', 'k') return redis.call('flushall')", "0"},
	} {
		interrupt()
		c.want("OK", flush...)
		wantText(t, to.cli(0, "restore", folder).out, "1 key written")
		c.want("OK", "FLUSHALL")
	}
	for _, outdate := range []func(){
		func() { c.want("OK", "SWAPDB", "1", "2") },
		func() {
			saved := regexp.MustCompile(`"saved":"\d{4}`)
			c.want("OK", "BACKUP", "PROGRESS", saved.ReplaceAllString(c.do("BACKUP", "PROGRESS"), `"saved":"2020`))
		},
	} {
		interrupt()
		outdate()
		wantText(t, to.cli(1, "restore", folder).err, "the cluster has keys")
		c.want("OK", "FLUSHALL")
	}
	interrupt()
	interrupted := strings.Fields(strings.Split(kindred(t, "backup", folder, "--list"), "\n")[1])[0]
	source.want("OK", "SET", "later", "v")
	from.cli(0, "backup", folder)
	wantText(t, to.cli(0, "restore", folder).out, interrupted+": 0 keys written", "resumed")
}

// Each gap in the journal causes a backup, and an incident causes many gaps.
func TestExtraBackupsKeepTheHistory(t *testing.T) {
	t.Parallel()
	n, folder := serve(t, ""), t.TempDir()
	c, archiver := n.client(), startArchiver(n, folder, "--keep", "2")
	for i := 1; i <= 4; i++ {
		await(t, "a backup", func() bool { return strings.Count(archiver.log.String(), ": copied ") >= i })
		c.want("OK", "SWAPDB", "0", "1")
	}
	if archiver.logged("Removed") {
		t.Errorf("backups of the last hour were removed:\n%s", archiver.log)
	}
}

// The address of a proxy or a service outlasts those that the nodes announce.
func TestContinuousBackupReturnsToItsAddress(t *testing.T) {
	t.Parallel()
	dir, folder := t.TempDir(), t.TempDir()
	first := serve(t, dir)
	var target atomic.Pointer[node]
	target.Store(first)
	archiver := startArchiver(first, folder, "-s", movable(t, &target, func(string) {}))
	await(t, "a backup", func() bool { return archiver.logged(": copied ") })
	first.kill()
	await(t, "it has tried all addresses", func() bool { return strings.Count(archiver.log.String(), "retrying") > 2 })
	second := serve(t, dir)
	target.Store(second)
	c := second.client()
	await(t, "it reads the new node", func() bool { return strings.Contains(c.do("CLIENT", "LIST"), "cmd=backup") })
}

func TestContinuousBackupLeavesANodeThatHasLeft(t *testing.T) {
	t.Parallel()
	a, folder := serve(t, t.TempDir()), t.TempDir()
	b := serve(t, t.TempDir(), joining(a)...)
	awaitMembers(t, a, b)
	archiver := startArchiver(a, folder)
	await(t, "a backup", func() bool { return archiver.logged(": copied ") })
	b.cli(0, "leave", a.address(0), "-w")
	b.client().want("OK", "SET", "later", "v")
	to := serve(t, "")
	await(t, "the write is archived", func() bool {
		run(t, nil, "restore", folder, "--replace", "-s", to.address(0))
		return to.client().do("GET", "later") == "v"
	})
}

// A manual backup has no journal, so the continuous one before it reaches further.
func TestRestoreLooksPastAManualBackup(t *testing.T) {
	t.Parallel()
	from, to, folder := serve(t, ""), serve(t, ""), t.TempDir()
	c, archiver := from.client(), startArchiver(from, folder)
	await(t, "a backup", func() bool { return archiver.logged(": copied ") })
	restores := func(value string) {
		t.Helper()
		to.cli(0, "restore", folder, "--replace")
		to.client().want(value, "GET", "k")
	}
	c.want("OK", "SET", "k", "backed up")
	from.cli(0, "backup", folder)
	c.want("OK", "SET", "k", "archived")
	archiver.signal(os.Interrupt)
	archiver.wait()
	restores("archived")

	c.want("OK", "SET", "k", "after the journal")
	from.cli(0, "backup", folder)
	restores("after the journal")
}

// A node closes idle connections after `timeout`, which is no reason to give it up.
func TestBackupReconnects(t *testing.T) {
	t.Parallel()
	from, folder := serve(t, ""), t.TempDir()
	c := from.client()
	for i := range 3 {
		c.want("OK", "SET", fmt.Sprint("long", i), strings.Repeat("x", 3<<20))
	}
	var closed atomic.Int32
	server := proxy(t, from, func(in, out net.Conn) {
		go forward(in, out, func(replies []byte) []byte { return replies })
		calls := 0
		forward(out, in, func(request []byte) []byte {
			if strings.Contains(string(request), "PART") || strings.Contains(string(request), "PIECE") {
				calls++
			}
			if calls == 2 {
				closed.Add(1)
				_ = in.Close()
				return nil
			}
			return request
		})
	})
	kindred(t, "backup", folder, "-s", server)
	if closed.Load() == 0 {
		t.Error("no connection was closed")
	}
	c.want("OK", "FLUSHALL")
	wantText(t, from.cli(0, "restore", folder).out, "3 keys written")
}

func TestRestoreCountsAllKeysOnTheClusterPort(t *testing.T) {
	t.Parallel()
	n, folder := serve(t, ""), t.TempDir()
	c := n.client()
	c.all("SET deleted v")
	n.cli(0, "backup", folder)
	c.all("DEL deleted\nSELECT 15\nSET k v\nSELECT 0")
	wantText(t, run(t, nil, "restore", folder, "-s", n.address(clusterPort)).err, "the cluster has keys")
	c.want("0", "EXISTS", "deleted")
	c.want("OK", "FLUSHALL")
	wantText(t, kindred(t, "restore", folder, "-s", n.address(clusterPort)), "1 key written")
}

func TestRestoreRefusesAClusterThatItCannotCount(t *testing.T) {
	t.Parallel()
	unreplicated := []string{"--replicas", "1", "--read-quorum", "1", "--write-quorum", "1"}
	a, folder := serve(t, t.TempDir(), unreplicated...), t.TempDir()
	a.cli(0, "backup", folder)
	b := serve(t, t.TempDir(), append(joining(a), unreplicated...)...)
	awaitMembers(t, a, b)
	c := a.client()
	c.all("QUORUM STRICT")
	b.kill()
	await(t, "keys cannot be counted", func() bool { return strings.Contains(c.do("DBSIZE"), "CLUSTERDOWN") })
	wantText(t, a.cli(1, "restore", folder).err, "cannot tell whether the cluster is empty", "CLUSTERDOWN",
		"if it is empty, use --keep --settings")
}

func TestRestoreNeedsTheClientPortToCount(t *testing.T) {
	t.Parallel()
	n, folder := serve(t, ""), t.TempDir()
	n.cli(0, "backup", folder)
	listed, closed := []byte(strconv.Itoa(n.port)+"\r"), []byte(strconv.Itoa(freePort(t))+"\r")
	server := proxy(t, &node{port: n.port + clusterPort}, func(in, out net.Conn) {
		go forward(in, out, func(replies []byte) []byte { return bytes.ReplaceAll(replies, listed, closed) })
		forward(out, in, func(request []byte) []byte { return request })
	})
	wantText(t, run(t, nil, "restore", folder, "-s", server).err, "cannot tell whether", "use the client port")
}

func TestRestoreByAUserWhoMayNotCount(t *testing.T) {
	t.Parallel()
	n, folder := serve(t, ""), t.TempDir()
	c := n.client()
	c.all("ACL SETUSER operator on >pw +@admin +info +ring\nSELECT 3\nSET k v")
	n.cli(0, "backup", folder)
	restore := []string{"restore", folder, "--user", "operator", "--password", "pw"}
	wantText(t, n.cli(1, restore...).err, "the cluster has keys")
	c.all("FLUSHALL")
	wantText(t, n.cli(0, restore...).out, "1 key written")
}
