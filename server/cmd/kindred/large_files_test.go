package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/kindredkv/kindred/internal/testkit"
)

// fetchFile saves the cluster's RDB file in a new directory, which it returns.
func fetchFile(t *testing.T, n *node) string {
	if _, err := exec.LookPath("redis-cli"); err != nil {
		t.Skip(err)
	}
	dir := t.TempDir()
	fetch := exec.Command("redis-cli", "-p", strconv.Itoa(n.port), "--rdb", filepath.Join(dir, "dump.rdb"))
	if out, err := fetch.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return dir
}

// Each of these keys is encoded in many pieces, and most arrive in pages from another node.
func TestLargeKeysReachRedis(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	n := serve(t, dir)
	other := serve(t, t.TempDir(), joining(n)...)
	awaitMembers(t, n, other)
	c := n.client()
	for i := range 4 {
		c.want("1", "EVAL", `for i = 1, 1500 do
			local v = string.rep(i, 300)
			redis.call('hset', KEYS[1] .. 'hash', i, v)
			redis.call('rpush', KEYS[1] .. 'list', v)
			redis.call('sadd', KEYS[1] .. 'set', v .. '.' .. i)
			redis.call('zadd', KEYS[1] .. 'zset', i % 7, v .. '.' .. i)
			redis.call('xadd', KEYS[1] .. 'stream', i, 'f', v)
			redis.call('setrange', KEYS[1] .. 'string', i * 1000, v)
		end return 1`, "1", fmt.Sprintf("{%d}", i))
	}
	c.want("OK", "SAVE")
	want := n.dataset()
	for name, from := range map[string]*node{"one node": n, "the other": other} {
		if redisServer(t, fetchFile(t, from)).dataset() != want {
			t.Errorf("the file from %s differs", name)
		}
	}
	if redisServer(t, dir).dataset() != want {
		t.Error("the saved file differs")
	}

	// Redis 7.0 cannot read this key's encoding, so it is converted.
	c.want("[1]", "HEXPIRE", "{0}hash", "9999", "FIELDS", "1", "7")
	replica := startReplica(t, testkit.Redis7, other)
	wantClean(t, replica)
	c.want("[1]", "HPERSIST", "{0}hash", "FIELDS", "1", "7")
	if replica.dataset() != want {
		t.Error("the replica differs")
	}
}

func TestFilesOfKeysBeyondMemory(t *testing.T) {
	if testing.Short() || runtime.GOOS != "linux" {
		t.Skip("it writes large files, and reads /proc")
	}
	t.Parallel()
	const size = 256 << 20
	dir := t.TempDir()
	n := serve(t, dir, "--maxmemory", "32mb")
	c := n.client()
	c.want(fmt.Sprint(size), "SETRANGE", "bits", fmt.Sprint(size-1), "x")
	c.want("OK", "SAVE")
	for _, dir := range []string{dir, fetchFile(t, n)} {
		if file, err := os.Stat(filepath.Join(dir, "dump.rdb")); err != nil || file.Size() < size {
			t.Errorf("the file is incomplete: %v, %v", file, err)
		}
	}
	n.cli(0, "backup", t.TempDir())

	status, err := os.ReadFile(fmt.Sprint("/proc/", n.cmd.Process.Pid, "/status"))
	_, peak, _ := strings.Cut(string(status), "VmHWM:")
	kb := 0
	if _, scanErr := fmt.Sscan(peak, &kb); err != nil || scanErr != nil || kb<<10 > size/2 {
		t.Errorf("a peak of %d KB for a key of %d: %v, %v", kb, size>>10, err, scanErr)
	}
}
