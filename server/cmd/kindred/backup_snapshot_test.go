package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// restored returns a client of a new node with the contents of a backup.
func restored(t *testing.T, dir string) *client {
	to := serve(t, t.TempDir())
	kindred(t, "restore", dir, "-s", to.address(0))
	return to.client()
}

// setOnAllLeaders pipelines 60 SETs.
func setOnAllLeaders(t *testing.T, c *client) {
	var commands strings.Builder
	for i := range 60 {
		commands.WriteString(encode("SET", fmt.Sprint("k", i), "written"))
	}
	c.send(commands.String())
	for range 60 {
		if reply, err := c.r.reply(); reply != "OK" {
			t.Errorf("SET: %s, %v", reply, err)
		}
	}
}

func TestBackupHasTheSerialWritesOfALostLeader(t *testing.T) {
	t.Parallel()
	from, dir := threeZones(t, "--serial-keys", "*"), t.TempDir()
	c := from[0].client()
	kindred(t, "backup", dir, "-s", passing(t, from[0], "RING", func() {
		setOnAllLeaders(t, c)
		from[1].kill()
	}))
	restored(t, dir).want("60", "DBSIZE")
}

func TestSaveHasTheSerialWritesOfOtherLeaders(t *testing.T) {
	t.Parallel()
	nodes := threeZones(t, "--serial-keys", "*")
	nodes[2].stop() // so that every write needs the first node's vote
	c := nodes[0].client()
	dir := strings.Trim(strings.TrimPrefix(c.do("CONFIG", "GET", "dir"), "[dir"), " ]")
	setOnAllLeaders(t, c)
	c.want("OK", "SAVE")
	file, err := os.ReadFile(filepath.Join(dir, "dump.rdb"))
	if n := strings.Count(string(file), "written"); n != 60 {
		t.Errorf("the file has %d keys: %v", n, err)
	}
}

// slowSets is a script that runs for longer than CLIENT PAUSE waits, and then sets its keys.
const slowSets = `redis.log(redis.LOG_WARNING, 'the script runs')
	local function now() local t = redis.call('TIME') return t[1] + t[2] / 1e6 end
	local ends = now() + 0.9
	while now() < ends do end
	for _, key in ipairs(KEYS) do redis.call('SET', key, 'v') end
	redis.log(redis.LOG_WARNING, 'the script ends')
	return 1`

func TestSlowScriptDoesNotCommitDuringAPause(t *testing.T) {
	t.Parallel()
	n := serve(t, t.TempDir())
	c, other := n.client(), n.client()
	c.send(encode("EVAL", slowSets, "1", "k"))
	await(t, "the script runs", func() bool { return n.logged("the script runs") })
	other.want("OK", "CLIENT", "PAUSE", "600000", "WRITE")
	before := other.do("EXISTS", "k")
	await(t, "the script ends", func() bool { return n.logged("the script ends") })
	other.want("1", "EVAL", "#!lua flags=no-writes\n"+slowSets, "0")
	other.want(before, "EXISTS", "k")
	other.want("OK", "CLIENT", "UNPAUSE")
	if reply, err := c.r.reply(); reply != "1" {
		t.Fatalf("EVAL: %s, %v", reply, err)
	}
	other.want("v", "GET", "k")
}

// The script has too many commands for a replay, so its second run holds locks. Its node has only some of its keys.
func TestBackupHasAllOfASlowScript(t *testing.T) {
	t.Parallel()
	nodes, dir := []*node{serve(t, t.TempDir())}, t.TempDir()
	for range 3 {
		nodes = append(nodes, serve(t, t.TempDir(), joining(nodes[0])...))
	}
	awaitMembers(t, nodes...)
	eval := []string{"EVAL", "for i = 0, 100001 do redis.call('GET', KEYS[1]) end " + slowSets, "60"}
	for i := range 60 {
		eval = append(eval, fmt.Sprint("k", i))
	}
	c := nodes[0].client()
	c.send(encode(eval...))
	await(t, "the second run", func() bool { return strings.Count(nodes[0].log.String(), "the script runs") > 1 })
	kindred(t, "backup", dir, "--pause", "20s", "-s", nodes[1].address(0))
	if reply, err := c.r.reply(); reply != "1" {
		t.Fatalf("EVAL: %s, %v", reply, err)
	}
	restored(t, dir).want("60", "DBSIZE")
}

func TestBackupWithoutAHungNode(t *testing.T) {
	t.Parallel()
	from, dir := threeZones(t), t.TempDir()
	setOnAllLeaders(t, from[0].client())
	from[1].signal(syscall.SIGSTOP)
	defer from[1].kill()
	wantText(t, kindred(t, "backup", dir, "-s", from[0].address(0)), "Not read")
	restored(t, dir).want("60", "DBSIZE")
}

// An operator stops the writes, and takes a last backup.
func TestBackupKeepsAPause(t *testing.T) {
	t.Parallel()
	nodes, dir := moveCluster(t), t.TempDir()
	c, writer := nodes[1].client(), nodes[1].client()
	c.all("SET k before\nCLIENT PAUSE 600000 WRITE")
	writer.send(encode("SET", "k", "after"))
	nodes[0].cli(0, "backup", dir)
	restored(t, dir).want("before", "GET", "k")
	c.want("before", "GET", "k")
	c.want("OK", "CLIENT", "UNPAUSE")
	await(t, "the write runs", func() bool { return c.do("GET", "k") == "after" })
}
