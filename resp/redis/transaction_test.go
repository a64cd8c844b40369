package redis

import (
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/internal/testkit"
	"github.com/kindredkv/kindred/resp/frontend"
	"github.com/kindredkv/kindred/resp/transaction"
)

// What a client sees of MULTI, EXEC, DISCARD, WATCH and UNWATCH, on either port and in either protocol.
func TestTransactions(t *testing.T) {
	for _, persona := range []frontend.Persona{frontend.Single, frontend.Cluster} {
		for _, proto := range []string{"2", "3"} {
			n := newKeyspace(t)
			s, other := n.session(), n.session()
			s.Persona = persona
			n.run(s, "hello "+proto, "set n 1")
			n.expect(t, s,
				"exec", "ERR EXEC without MULTI", "discard", "ERR DISCARD without MULTI",
				"multi", "OK", "incr n", "QUEUED", "get n", "QUEUED", "multi", "ERR MULTI calls can not be nested",
				"watch n", transaction.ErrWatchInside,
			)
			n.expect(t, other, "get n", "1")
			if got := n.reply(t, s, batchOf("exec")); fmt.Sprint(got) != "[2 2]" {
				t.Errorf("EXEC replied %v", got)
			}
			n.expect(t, s,
				"multi", "OK", "nope", "ERR unknown command 'nope', with args beginning with: ",
				"incr n", "QUEUED", "exec", transaction.ErrExecAbort, "get n", "2",
				"multi", "OK", "del n", "QUEUED", "discard", "OK", "get n", "2",
				"multi", "OK", "del n", "QUEUED", "reset", "RESET", "get n", "2", "exec", "ERR EXEC without MULTI",
				"watch n m", "OK",
			)
			n.expect(t, other, "set m 1", "OK")
			n.expect(t, s, "multi", "OK", "incr n", "QUEUED")
			if got := n.reply(t, s, batchOf("exec")); got != (replyNullArray{}) {
				t.Errorf("EXEC of changed keys replied %v", got)
			}
			n.expect(t, s, "get n", "2", "watch n", "OK", "set n 3", "OK", "unwatch", "OK", "multi",
				"OK", "incr n", "QUEUED")
			if got := n.reply(t, s, batchOf("exec")); fmt.Sprint(got) != "[4]" {
				t.Errorf("EXEC after UNWATCH replied %v", got)
			}
		}
	}
}

// A key that one command expires is gone for the next.
func TestKeyThatExpiresInATransaction(t *testing.T) {
	n := newKeyspace(t)
	s := n.session()
	for _, other := range []string{"k", "elsewhere"} {
		n.run(s, "multi", "set k v exat 1", "hset k f v", "incr "+other+"2")
		if got := n.reply(t, s, batchOf("exec")); fmt.Sprint(got) != "[OK 1 1]" {
			t.Errorf("EXEC replied %v", got)
		}
		n.expect(t, s, "hgetall k", "[f v]", "del k", "1")
	}
}

// TestTransactionsBehaveLikeRedis sends the same random transactions to a node and to redis-server, and compares each
// reply within. Keys are of any slots.
func TestTransactionsBehaveLikeRedis(t *testing.T) {
	testkit.NeedRedis(t)
	rounds := 4000
	if !testkit.Soak {
		rounds /= 10
	}
	for i, proto := range []string{"2", "3"} {
		t.Run("RESP"+proto, func(t *testing.T) {
			t.Parallel()
			o := engine.DefaultOptions()
			if proto == "3" {
				o.InlineBytes = 0
			}
			n := newKeyspaceOver(t, o)
			seed := testkit.Seed + uint64(i)
			d := &differential{
				t: t, redis: startRedis(t), node: n, session: n.session(), generator: newGenerator(seed, nil),
				name: fmt.Sprintf("seed %d, RESP%s", seed, proto),
			}
			d.compare([][][]byte{{[]byte("hello"), []byte(proto)}})
			for round := range rounds {
				n.cluster.store.SetStandalone(round < rounds/2)
				d.batch = 1 + d.generator.rng.IntN(8)
				d.compareTransaction(d.draw())
			}
		})
	}
}

// compareTransaction has both run commands as one transaction.
func (d *differential) compareTransaction(commands [][][]byte) {
	d.t.Helper()
	batch := append(append([][][]byte{{[]byte("multi")}}, commands...), [][]byte{[]byte("exec")})
	began := time.Now()
	theirs, ours := d.redis.doAll(batch), d.node.replies(d.t, d.session, batch)
	d.skew = max(d.skew, time.Since(began))
	last := len(batch) - 1
	their, our := asList(theirs[last]), asList(ours[last])
	if len(their) != len(our) || (their == nil) != (our == nil) || their == nil && theirs[last] != ours[last] {
		d.t.Fatalf("%s, %q\nours   %.500v\ntheirs %.500v", d.name, commands, ours, theirs)
	}
	for i, args := range commands {
		d.trace = append(d.trace, args)
		if theirs[1+i] != ours[1+i] || their != nil && !alike(string(args[0]), their[i], our[i], d.skew) {
			replies := func(queued any, all []any) string {
				if all == nil {
					return fmt.Sprint(queued)
				}
				return fmt.Sprintf("%v %.500v", queued, fmt.Sprintf("%#v", all[i]))
			}
			d.t.Fatalf("%s, command %d of %q, after\n%sours   %s\ntheirs %s",
				d.name, i, commands, d.recent(), replies(ours[1+i], our), replies(theirs[1+i], their))
		}
	}
}

// CLUSTERDOWN means that nothing was done, so a transaction whose first commands have run must not return it.
func TestTransactionThatFailsHalfway(t *testing.T) {
	for downAt, want := range map[int]string{1: "CLUSTERDOWN ", 2: "NOQUORUM "} {
		n := newKeyspace(t)
		s := n.session()
		n.cluster.downAt = downAt
		n.run(s, "multi", "set a 1", "client setname a", "set b 1")
		if got := fmt.Sprint(n.reply(t, s, batchOf("exec"))); !strings.HasPrefix(got, want) {
			t.Errorf("step %d fails: %s", downAt, got)
		}
	}
}

// PUBLISH and keyless queries between keyed commands do not split a transaction, and their replies keep their
// positions.
func TestTransactionIsNotSplit(t *testing.T) {
	for between, want := range map[string]string{
		"publish c m": "0", "spublish c m": "0", "unwatch": "OK", "script exists 0": "[0]",
		"pubsub numpat": "0", "quorum r 1": "OK",
		"quorum r 9 -- get a": "ERR", "quorum r 1 -- nope": "ERR unknown",
		"quorum r 1 -- publish c": "ERR wrong number",
		"quorum r 1 -- exec":      "ERR Command not allowed", "quorum r 1 -- shutdown": "ERR Command not allowed",
		"quorum r 1 -- client nope": "ERR unknown",
	} {
		n := newKeyspace(t)
		s := n.session()
		n.run(s, "multi", "set a 1", between, "incr b")
		got := fmt.Sprint(n.reply(t, s, batchOf("exec")))
		if !strings.HasPrefix(got, "[OK "+want) || !strings.HasSuffix(got, " 1]") || n.cluster.txns != 1 {
			t.Errorf("with %s: %s in %d transactions", between, got, n.cluster.txns)
		}
	}
}

// WATCH of an absent key notices that it was created and removed meanwhile.
func TestWatchNoticesKeyThatCameAndWent(t *testing.T) {
	for _, away := range []string{"del k", "getdel k", "rename k {k}2", "rename k other", "move k 1"} {
		n := newKeyspace(t)
		n.cluster.store.SetStandalone(true)
		s := n.session()
		for _, line := range []string{"watch k", "set k 1", away, "multi", "get k"} {
			n.run(s, line)
		}
		if reply := n.run(s, "exec"); reply != "*-1\r\n" {
			t.Errorf("after %s: EXEC replies %q", away, reply)
		}
	}
}

// What happens to other keys neither aborts the WATCH of an absent key, nor hides that it came and went.
func TestWatchOfAbsentKeyAmongOthers(t *testing.T) {
	const aborted, ran = "*-1\r\n", "*1\r\n$-1\r\n"
	for _, c := range []struct {
		first, others string
		keys          int
		last, want    string
	}{
		{"ping", "set # 1; del #", 40_000, "ping", ran},
		{"ping", "watch #; set # 1; del #; unwatch", 1000, "ping", ran},
		{"set k 1; del k", "watch #; unwatch", 40_000, "ping", aborted},
		{"ping", "watch #; unwatch", 40_000, "set k 1; del k; watch k", aborted},
	} {
		n := newKeyspace(t)
		n.cluster.store.SetStandalone(true)
		watcher, other := n.session(), n.session()
		run := func(lines string) { n.run(other, strings.Split(lines, "; ")...) }
		n.run(watcher, "watch k")
		run(c.first)
		for i := range c.keys {
			run(strings.ReplaceAll(c.others, "#", strconv.Itoa(i)))
		}
		run(c.last)
		n.run(watcher, "multi", "get k")
		if reply := n.run(watcher, "exec"); reply != c.want {
			t.Errorf("%s; %d times %s; %s: EXEC replies %q", c.first, c.keys, c.others, c.last, reply)
		}
	}
}

// WATCH of an absent key notices a flush or an expiry only if the key existed meanwhile, as in Redis.
func TestWatchOfAbsentKey(t *testing.T) {
	redis := connectRedis(t, testkit.Redis8.Start(t))
	for _, before := range []string{"ping", "set k 1; del k", "rpush k 1; lpop k", "set k 1; pexpireat k 1"} {
		for _, between := range []string{
			"flushall", "set other 1; flushdb", "del k", "set k 1; flushall", "set k 1; flushdb", "set k 1; del k",
			"set k 1; pexpireat k 1", "rpush k 1; lpop k", "rpush k 1; lpop k; flushall",
		} {
			n := newKeyspace(t)
			n.cluster.store.SetStandalone(true)
			s := n.session()
			for line := range strings.SplitSeq(before+"; watch k; "+between+"; multi; get k; exec", "; ") {
				theirs := redis.doAll(batchOf(line))
				if line == "flushall" { // as a standalone node does it
					if err := n.cluster.store.Clear(); err != nil {
						t.Fatal(err)
					}
				} else if ours := n.replies(t, s, batchOf(line)); !reflect.DeepEqual(ours, theirs) {
					t.Errorf("%s; watch k; %s: %s replies %v, want %v", before, between, line, ours, theirs)
				}
			}
		}
	}
}

func TestWatchNoticesAFieldThatExpires(t *testing.T) {
	const aborted = "{}"
	bothWays(t, func(t *testing.T, n *node, s *frontend.Session, pass func(time.Duration)) {
		n.run(s, "hset h f 1 g 2 kept 3", "hpexpire h 100 fields 1 f", "hpexpire h 200 fields 1 g")
		for _, c := range []struct {
			wait time.Duration
			want string
		}{{50, "[3]"}, {100, aborted}, {10, "[2]"}, {100, aborted}} {
			n.run(s, "watch h")
			pass(c.wait * time.Millisecond)
			n.expect(t, s, "multi", "OK", "hlen h", "QUEUED", "exec", c.want)
		}
	})
}

// The expectations are those of Redis 8.8.
func TestWatchOfAStreamIgnoresWhatKeepsItsEntries(t *testing.T) {
	for line, want := range map[string]string{
		"xreadgroup group other c claim 10 streams s >": "[PONG]", "xackdel s g acked ids 1 1-1": "[PONG]",
		"xackdel s g ids 1 2-1": "[PONG]", "xdelex s delref ids 1 2-1": "[PONG]", "xidmprecord s p i 1-1": "[PONG]",
		"xackdel s g ids 1 1-1": "{}", "xdelex s delref ids 1 1-1": "{}",
	} {
		t.Run(line, func(t *testing.T) {
			n := newKeyspace(t)
			s := n.session()
			n.run(s, "xadd s 1-1 k v", "xadd s 2-1 k v", "xgroup create s g 0", "xgroup create s other 0",
				"xreadgroup group g c streams s >", "xdel s 2-1", "watch s")
			if got := n.run(n.session(), line); got[0] == '-' {
				t.Fatal(got)
			}
			n.expect(t, s, "multi", "OK", "ping", "QUEUED", "exec", want)
		})
	}
}

// A node that follows a Redis must not replace its keys after a client has written.
func TestAWriteAfterQuorumInATransactionIsNoticed(t *testing.T) {
	n := newKeyspace(t)
	if n.run(n.session(), "multi", "quorum w 1 -- get k", "exec"); n.Wrote() {
		t.Error("a read counts as a write")
	}
	if n.run(n.session(), "multi", "quorum w 1 -- set k v", "exec"); !n.Wrote() {
		t.Error("the write was not noticed")
	}
}

// Another node may have taken over the lease of an in-process client while its transaction waited for locks.
func TestATransactionRunsOnlyUnderItsLease(t *testing.T) {
	for renewal, want := range map[time.Duration]string{0: "-TRYAGAIN", 2 * time.Second: "*2"} {
		synctest.Test(t, func(t *testing.T) {
			n := newKeyspace(t)
			s, end := n.session(), time.Now().Add(time.Second)
			s.Deadline = func() time.Time { return end }
			n.cluster.beforeTxn = func() {
				end = end.Add(renewal)
				time.Sleep(2 * time.Second) // fake time
			}
			n.run(s, "multi", "incr a", "incr b")
			got, written := n.run(s, "exec"), n.run(s, "exists a b") != ":0\r\n"
			if !strings.HasPrefix(got, want) || written != (renewal > 0) {
				t.Errorf("renewed by %v: EXEC replies %q, and written is %v", renewal, got, written)
			}
		})
	}
}

// After a refused EXEC, a pooled connection must not go on queuing the commands of its next user.
func TestRefusedExecEndsTheTransaction(t *testing.T) {
	const discarded = "EXECABORT Transaction discarded because of: "
	n := newKeyspace(t)
	n.expect(t, n.session(), "acl setuser u on nopass ~* +@all -exec", "OK",
		"multi", "OK", "set k v", "QUEUED",
		"exec nx k", discarded+"wrong number of arguments for 'exec' command", "exists k", "0",
		"auth u any", "OK", "multi", "OK", "set k v", "QUEUED",
		"exec", discarded+"NOPERM User u has no permissions to run the 'exec' command", "exists k", "0")
}
