package redis

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/kindredkv/kindred/internal/testkit"
	"github.com/kindredkv/kindred/resp/command"
)

// Flushes and swaps in a transaction have the replies and the effects of Redis.
func TestFlushInTransactionBehavesLikeRedis(t *testing.T) {
	redis := connectRedis(t, testkit.Redis8.Start(t))
	for _, c := range []struct {
		keys  int
		lines string
	}{
		{3, "flushdb; set a 2"},
		{3, "set b 1; get a; flushall; get a; dbsize; set c 1; keys *"},
		{3, "set b 1; flushdb"},
		{3, "flushdb; swapdb 0 1; incr a"},
		{3, "set b 1; flushdb nonsense; get a"},
		{3, "select 1; set b 1; flushdb; set c 1; select 0; get a"},
		{3, "set b 1; swapdb 0 2; get b; set c 1; flushdb; set d 1"},
		{3, "flushdb; set b 1; swapdb 0 1; get a; incr a"},
		{3, "set b 1; flushdb; client setname x; set c 1"},
		{3, `flushdb; eval 'return redis.call("incr", "a")' 0; flushdb; incr a`},
		{3, "swapdb 0 1; flushall; incr a; select 1; incr b"},
		{3, "set b 1; flushdb; swapdb 0 1"},
		{10_001, `eval 'redis.call("incr", "a") redis.call("flushall")' 0; dbsize`},
		{3, "swapdb 0 2; flushdb; incr a; swapdb 0 2; dbsize; flushdb; incr b; keys *"},
		{3, `eval 'redis.call("swapdb", 0, 2)' 0; get a; flushdb; incr a; dbsize`},
		{10_001, "flushdb; set a 2"},
		{10_001, "incr a; set b 1; flushdb; dbsize"},
		{10_001, "swapdb 0 1; incr a; select 1; dbsize; flushall; dbsize; keys *"},
		{10_001, `flushdb; eval 'for i = 1, 2e6 do end return redis.call("incr", "a") + #redis.call("keys", "*")' 0; ` +
			"flushdb; incr d"}, // a slow script
		{10_001, "incr a; select 1; incr a; flushall; incr a; select 0; incr b; flushdb; incr c"},
	} {
		for _, standalone := range []bool{true, false} {
			n := newKeyspace(t)
			n.cluster.store.SetStandalone(standalone)
			lines := []string{"flushall", "select 1", "set a 5", "select 0", msetOf(c.keys), "watch a"}
			lines = append(lines, strings.Split("multi; "+c.lines+"; exec", "; ")...)
			lines = append(lines, "select 0", "dbsize", "mget a b c d", "select 1", "dbsize", "mget a b c d")
			batch := batchOf(lines...)
			if ours, theirs := n.replies(t, n.session(), batch), redis.doAll(batch); !reflect.DeepEqual(ours, theirs) {
				t.Errorf("%d keys, standalone %t, %s:\nours   %v\ntheirs %v", c.keys, standalone, c.lines, ours, theirs)
			}
		}
	}
}

// A transaction that cannot flush in place, or fails after its flush, changes nothing.
func TestTransactionWithFlushIsRefusedWhole(t *testing.T) {
	for _, c := range []struct {
		keys           int
		lines, refusal string
	}{
		{10_001, "flushdb; set c " + strings.Repeat("x", 600) + "; get c; get c", "too long"},
		{100_000, "flushall; set c 1", "100000 keys"},
		{100_000, "flushall", "100000 keys"},
		{3, "swapdb 0 1; select 1; flushdb", "swapped"},
		{3, "swapdb 0 1; select 1; flushdb; set c 1", "swapped"},
		{3, `eval 'redis.call("swapdb", 0, 1)' 0; select 1; flushdb; get a`, "swapped"},
	} {
		n := newKeyspace(t, func(o *command.Options) { o.LongestReply = 1000 })
		s := n.session()
		n.run(s, msetOf(c.keys))
		n.run(s, strings.Split("multi; set b 1; "+c.lines, "; ")...)
		if reply := n.run(s, "exec"); !strings.Contains(reply, c.refusal+", so nothing was changed") {
			t.Errorf("%.40s: EXEC replies %.200q", c.lines, reply)
		}
		want := fmt.Sprint([]int{c.keys + 1, 0})
		if got := fmt.Sprint(n.replies(t, s, batchOf("dbsize", "exists b c"))); got != want {
			t.Errorf("%.40s: DBSIZE and EXISTS reply %s", c.lines, got)
		}
	}
}

// A final flush is part of the commit: it needs no later step, which could fail or remove another client's write.
func TestFinalFlushIsCommitted(t *testing.T) {
	for _, lines := range []string{
		"multi; incr a; flushdb; exec", "watch a; multi; flushall; exec",
		`eval 'redis.call("incr", "a") redis.call("flushdb")' 0`,
		`eval 'for i = 1, 5e6 do end redis.call("get", "a") redis.call("flushall")' 0`,
	} {
		n := newKeyspace(t)
		s := n.session()
		n.run(s, msetOf(10_001))
		n.run(s, strings.Split(lines, "; ")...)
		if size, later := n.run(s, "dbsize"), n.cluster.flushes.Load(); size != ":0\r\n" || later > 0 {
			t.Errorf("%s: DBSIZE is %q, after %d separate flushes", lines, size, later)
		}
	}
}

// Without other keys, a flush runs like the plain command, which has no limits.
func TestFlushAloneIsNotRefused(t *testing.T) {
	for _, lines := range []string{
		"multi; flushdb; exec", "multi; swapdb 0 1; select 1; flushdb; exec", `eval 'redis.call("flushall")' 0`,
	} {
		n := newKeyspace(t)
		s := n.session()
		n.run(s, msetOf(3))
		reply := n.run(s, strings.Split(lines, "; ")...)
		if size := n.run(s, "dbsize"); size != ":0\r\n" || n.cluster.flushes.Load() != 1 {
			t.Errorf("%s replies %q, and DBSIZE %q", lines, reply, size)
		}
	}
}

// As in Redis, a blocked client gets no element that the transaction pushes and then flushes.
func TestFlushedPushServesNobody(t *testing.T) {
	for _, c := range []struct {
		keys  int
		lines string
	}{{10_001, "flushdb"}, {10_001, "flushall; set b 1"}, {3, "swapdb 1 2; flushdb"}, {3, "swapdb 1 2; flushall"}} {
		waiters(t, func(t *testing.T, n *node, dial func() *client) {
			s, waiter := n.session(), dial()
			n.run(s, msetOf(c.keys))
			waiter.wait("blpop q 60")
			n.run(s, strings.Split("multi; rpush q flushed; "+c.lines+"; exec", "; ")...)
			synctest.Wait()
			n.run(s, "rpush q kept")
			waiter.expect("[q kept]")
		})
	}
}

// msetOf returns a command that sets a and n other keys.
func msetOf(n int) string {
	words := []string{"mset a 1"}
	for i := range n {
		words = append(words, fmt.Sprint("k", i, " v"))
	}
	return strings.Join(words, " ")
}

// A transaction with a flush or a swap has all its effects or none, whichever phase the cluster refuses.
func TestFlushDoesNotSplitTransaction(t *testing.T) {
	for between, all := range map[string]string{
		"flushdb": "[0 0 1]", "flushall": "[0 0 1]", "swapdb 1 2": "[1 1 1]",
		"swapdb 1 2; flushdb": "[0 0 1]", "swapdb 0 1; flushall": "[0 0 1]",
	} {
		for downAt := 1; downAt <= 3; downAt++ {
			n := newKeyspace(t)
			s := n.session()
			n.run(s, strings.Split("set old 1; multi; set a 1; "+between+"; set b 1", "; ")...)
			n.cluster.downAt = downAt
			reply, want := n.run(s, "exec"), all
			if strings.HasPrefix(reply, "-") {
				want = "[1 0 0]"
			}
			n.cluster.downAt = 0
			if got := fmt.Sprint(n.replies(t, s, batchOf("exists old", "exists a", "exists b"))); got != want {
				t.Errorf("%s, step %d fails: reply %q, keys %s, want %s", between, downAt, reply, got, want)
			}
		}
	}
}

// Whenever another client's SWAPDB takes effect, all commands of a transaction use the same database.
func TestASwapDoesNotDivideATransaction(t *testing.T) {
	for _, lines := range [][]string{
		{"multi", "incr a", "incr b", "incr a", "exec"},
		{"multi", "incr a", "incr {a}b", "incr a", "exec"},
		{`eval 'redis.call("incr", "a") redis.call("incr", "b") redis.call("incr", "a")' 2 a b`},
	} {
		for at := int32(1); ; at++ {
			n := newNode(t)
			n.cluster.swapIn.Store(at)
			n.run(n.session(), lines...)
			if swapped := n.cluster.swapIn.Swap(0) <= 0; !swapped {
				break
			}
			const all, none = "+OK\r\n$1\r\n2\r\n:1\r\n", "+OK\r\n$-1\r\n:0\r\n"
			got := n.run(n.session(), "select 0", "get a", "exists b {a}b", "select 1", "get a", "exists b {a}b")
			if got != all+none && got != none+all {
				t.Errorf("%q, swapped at lookup %d: %q", lines, at, got)
			}
		}
	}
}

// FLUSHALL also empties the databases that this node's clients cannot select.
func TestFlushAllInTransactionCoversAllDatabases(t *testing.T) {
	for _, lines := range []string{
		"flushall; set b 1",
		"multi; flushall; set b 1; exec",
		"multi; set a 1; flushall; exec; set b 1",
		`eval 'redis.call("flushall") redis.call("set", "b", 1)' 0`,
	} {
		for _, standalone := range []bool{true, false} {
			n := newKeyspace(t)
			n.cluster.store.SetStandalone(standalone)
			n.settings.Databases = 256
			n.run(n.session(), "select 9", "set k 1", "select 255", "set k 1")
			n.settings.Databases = 4
			n.run(n.session(), strings.Split(lines, "; ")...)
			n.settings.Databases = 256
			got := n.replies(t, n.session(), batchOf("dbsize", "select 9", "dbsize", "select 255", "dbsize"))
			if fmt.Sprint(got) != "[1 OK 0 OK 0]" {
				t.Errorf("standalone %t, %s: the sizes are %v", standalone, lines, got)
			}
		}
	}
}

// The checkpoints of a followed Redis do not count towards the keys that a transaction may flush.
func TestFlushInTransactionIgnoresCheckpoints(t *testing.T) {
	n := newKeyspace(t)
	follower := n.NewInner("follow")
	follower.Select(command.CheckpointDatabase)
	follower.Run(batchOf("set " + command.CheckpointKey(0, 0) + " 1"))
	s := n.session()
	n.run(s, msetOf(99_999), "multi", "flushall", "set b 1") // and the key a
	n.expect(t, s, "exec", "[OK OK]", "dbsize", "1")
}
