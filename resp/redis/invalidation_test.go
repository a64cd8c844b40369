package redis

import (
	"io"
	"maps"
	"net"
	"strings"
	"testing"

	"github.com/kindredkv/kindred/engine/disk/disktest"
)

// A write invalidates a key exactly when it does in Redis: never if it changes nothing, and once for a transaction or
// script. Client 1 has read the key, and client 3 tracks all keys.
func TestInvalidationsAgreeWithRedis(t *testing.T) {
	t.Run("tasks", func(t *testing.T) { compareInvalidations(t, newNode(t)) })
	for _, l := range []layout{inRecords, inTrees} {
		t.Run("in place in "+l.name, func(t *testing.T) { compareInvalidations(t, standaloneOn(t, disktest.New(), l)) })
	}
}

func compareInvalidations(t *testing.T, n *node) {
	theirs, ours := talkersBeside(t, n)
	for _, line := range []string{"1: hello 3", "1: client tracking on", "3: hello 3", "3: client tracking on bcast"} {
		theirs.say(line)
		ours.say(line)
	}
	for _, write := range []string{
		"del k", "expire k 100", "set k 1 xx", "lpop k", "lpushx k a", "srem k a", "hdel k f", "zrem k a", "getdel k",
		"set k 1", "set k 1", "set k 2 nx", "setnx k 2", "incrby k 0", "decr k", "persist k", "getex k", "touch k",
		"expire k 100", "expire k 50 gt", "persist k", "lpush k a", "rename k k", "copy none k", "del k",
		"sadd k a", "sadd k a", "srem k b", "smove k k a", "spop k 0", "srem k a",
		"hset k f 1", "hset k f 1", "hsetnx k f 2", "hdel k g", "hdel k f",
		"zadd k 1 a", "zadd k 1 a", "zadd k nx 2 a", "zadd k 2 a", "zremrangebyscore k 5 6", "zrem k a",
		"rpush k a", "lrem k 0 b", "linsert k before b c", "lset k 0 a", "lpop k 0", "lpop k",
		"pfadd k a", "pfadd k a", "del k", "xadd k 1 f v", "xdel k 2", "xtrim k maxlen 5", "xdel k 1", "del k",
		"multi; set k 1; incr k; incr k; exec", "multi; incr k; discard",
		`eval 'redis.call("incr", KEYS[1]) redis.call("incr", KEYS[1])' 1 k`, "eval 'return 1' 1 k", "flushdb",
	} {
		for _, line := range []string{"1: exists k", "2: " + write} {
			if got, want := heard(ours.say(line)), heard(theirs.say(line)); !maps.Equal(got, want) {
				t.Errorf("%s\nours:   %q\ntheirs: %q", line, got, want)
			}
		}
	}
}

// A worker must not get a job before the invalidations of what was written for it.
func TestInvalidationsPrecedeTheReplyOfABlockedClient(t *testing.T) {
	n := standaloneOn(t, disktest.New(), inRecords)
	_, ours := talkersBeside(t, n)
	for wait, push := range map[string]string{
		"blpop q 0": "lpush q job", "xread block 0 streams x $": "xadd x * f job",
	} {
		for range 20 {
			worker, writer := ours.dial(), ours.dial()
			readUntil(t, worker, "hello 3\r\nclient tracking on\r\nget input\r\nping\r\n"+wait, "PONG")
			for info := ""; !strings.Contains(info, "blocked_clients:1\r"); {
				info = readUntil(t, writer, "info clients\r\nping", "PONG")
			}
			readUntil(t, writer, "set input new\r\n"+push+"\r\nping", "PONG")
			if before := readUntil(t, worker, "", "job"); !strings.Contains(before, "input") {
				t.Fatalf("%s: only %q precedes the job", wait, before)
			}
			_, _ = worker.Close(), writer.Close() // the test is done with them
		}
	}
}

// readUntil sends lines, and returns what arrives before a word.
func readUntil(t *testing.T, conn net.Conn, lines, word string) string {
	t.Helper()
	_, err := io.WriteString(conn, lines+"\r\n")
	for got, b := "", make([]byte, 4096); err == nil; {
		var n int
		n, err = conn.Read(b)
		got += string(b[:n])
		if before, _, found := strings.Cut(got, word); found {
			return before
		}
	}
	t.Fatal(err)
	return ""
}
