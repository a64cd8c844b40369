package redis

import (
	"fmt"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/internal/testkit"
	"github.com/kindredkv/kindred/resp/command"
)

// At maxmemory a node refuses the same commands as Redis. The line "full" marks where memory runs out.
func TestMaxmemoryBehavesLikeRedis(t *testing.T) {
	const (
		move    = `redis.call("rpush", KEYS[2], redis.call("lpop", KEYS[1]))`
		library = "#!lua name=l\nlocal function move(KEYS) " + move + " end redis.register_function(\"move\", move) " +
			`redis.register_function{function_name="force", flags={"allow-oom"}, callback=function(k) ` +
			`return redis.call("rpush", k[2], 1) end}`
	)
	redis := connectRedis(t, testkit.Redis8.Start(t))
	redis.doAll(batchOf("function load '" + library + "'"))
	for _, keys := range []*strings.Replacer{
		strings.NewReplacer("FROM", "{q}jobs", "TO", "{q}active"), strings.NewReplacer("FROM", "jobs", "TO", "active"),
	} {
		for _, lines := range [][]string{
			{"full", "multi", "lpop FROM", "rpush TO x", "exec"},
			{"multi", "lpop FROM", "rpush TO x", "full", "exec"},
			{"multi", "lpop FROM", "flushall", "rpush TO x", "full", "exec"},
			{"multi", "lpop FROM", "fcall move 2 FROM TO", "full", "exec"},
			{"full", "multi", "lpop FROM", "eval '#!lua\nreturn 1' 0", "exec"},
			{"full", "multi", "lpop FROM", "llen TO", "exec"},
			{"full", "multi", `eval 'return redis.call("set", "a", 1)' 0`, "exec"},
			{"full", "eval '" + move + "' 2 FROM TO", `eval 'return redis.call("set", "a", 1)' 0`},
			{"full", "eval '#!lua\n" + move + "' 2 FROM TO", "eval '#!lua flags=no-writes\nreturn 1' 0"},
			{"full", "eval '#!lua flags=allow-oom\nreturn redis.call(\"rpush\", KEYS[1], 1)' 1 TO", "rpush TO x"},
			{"full", "fcall move 2 FROM TO", "fcall force 2 FROM TO", "function load replace '" + library + "'"},
			{"full", "lmove FROM TO left left", "copy FROM TO", "mset FROM 1 TO 2", "rename FROM TO", "move TO 1"},
		} {
			var full atomic.Bool
			n := newKeyspace(t, func(o *command.Options) { o.MemoryFull = full.Load })
			s := n.session()
			redis.doAll(batchOf("config set maxmemory 0", "flushall", keys.Replace("rpush FROM a b c d")))
			n.run(s, keys.Replace("rpush FROM a b c d"), "function load '"+library+"'")
			admin := connectRedis(t, redis.conn.RemoteAddr().String())
			for _, line := range append(lines, "lrange FROM 0 -1", "lrange TO 0 -1") {
				if line == "full" {
					full.Store(true)
					admin.doAll(batchOf("config set maxmemory 1"))
					continue
				}
				batch := batchOf(keys.Replace(line))
				if theirs, ours := redis.doAll(batch), n.replies(t, s, batch); !reflect.DeepEqual(theirs, ours) {
					t.Errorf("%q in %q: %v, Redis answers %v", keys.Replace(line), lines, ours, theirs)
				}
			}
		}
	}
}

// Whenever memory or disk space runs out, a transaction or script either moves a job or leaves it, and never loses it.
func TestNoPartialEffectsWhenFull(t *testing.T) {
	const push = `eval 'return redis.call("rpush", KEYS[1], "x")' 1 active`
	for _, lines := range [][]string{
		{"multi", "lpop jobs", "rpush active x", "exec"},
		{"multi", "lpop jobs", "rpush {jobs}active x", "exec"},
		{"multi", "lpop jobs", "client setname a", "rpush active x", "exec"},
		{"multi", "lpop jobs", "client setname a", push, "exec"},
		{"multi", "lpop jobs", push, "exec"},
		{"multi", push, "lpop jobs", "exec"},
		{"multi", "lpop jobs", "quorum w 1 -- rpush active x", "exec"},
		{`eval 'redis.call("rpush", "active", redis.call("lpop", "jobs"))' 0`},
		{"eval '#!lua\nredis.call(\"rpush\", \"active\", redis.call(\"lpop\", \"jobs\"))' 0"},
		{"smove set other a"},
	} {
		for _, disk := range []bool{false, true} {
			for looks := range int64(12) {
				var left atomic.Int64 // how many more checks find free space
				left.Store(1 << 30)
				out := func() bool { return left.Add(-1) < 0 }
				n := newKeyspace(t, func(o *command.Options) {
					o.MemoryFull = out
					if disk {
						o.MemoryFull, o.DiskFull = nil, out
					}
				})
				s := n.session()
				s.RemoteAddr = command.PeerAddress // its transactions are not forwarded
				n.run(s, "rpush jobs a", "sadd set a")
				left.Store(looks)
				replies := n.run(s, lines...)
				got := n.replies(t, s, batchOf("exists jobs active {jobs}active", "exists set other"))
				if fmt.Sprint(got) != "[1 1]" {
					t.Errorf("%q, disk %t, after %d looks: %v keys, replies %q", lines, disk, looks, got, replies)
				}
			}
		}
	}
}

func TestAMissingDirectoryIsNamedToClients(t *testing.T) {
	n := newKeyspace(t, func(o *command.Options) {
		o.DiskFull, o.DiskFullCause = func() bool { return true }, func() error { return disk.ErrDirectoryMissing }
	})
	n.cluster.forwarded = func(_, _, _ string) (string, error) { return "-" + command.ErrDiskFull + "\r\n", nil }
	for _, lines := range [][]string{
		{"set a 1"}, {"mset a 1 b 2"}, {"multi", "set a 1", "exec"}, {"multi", "set a 1", "set b 1", "exec"},
		{"multi", "del a", "client setname x", "set a 1", "exec"}, {`eval 'return redis.call("set", "a", 1)' 1 a`},
	} {
		if got := n.run(n.session(), lines...); !strings.Contains(got, "-MISCONF the data directory") {
			t.Errorf("%q: %q", lines, got)
		}
	}
	peer := n.session()
	peer.RemoteAddr, peer.Forwarded = command.PeerAddress, true
	n.expect(t, peer, "mset a 1 b 2", command.ErrDiskFull) // it tries another node after this text
}
