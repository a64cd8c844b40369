package redis

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
)

// A disconnected client pops nothing.
func TestBlockedClientGone(t *testing.T) {
	waiters(t, func(t *testing.T, n *node, dial func() *client) {
		a, b, c, pusher := dial(), dial(), dial(), dial()
		a.wait("blpop k 0")
		id := b.do("client id")
		b.wait("blpop k 0")
		c.wait("blpop k 0")
		a.conn.Close()
		time.Sleep(2 * time.Second) // fake time: the grace period of a half-closed connection
		if got := pusher.do(fmt.Sprint("client kill id ", id)); got != int64(1) {
			t.Errorf("killed %v", got)
		}
		synctest.Wait()
		pusher.do("rpush k 1")
		c.expect("[k 1]")
	})
}

// An element that was popped for a client that disconnected at that instant is put back.
func TestPopForDisconnectedClient(t *testing.T) {
	for _, c := range []struct{ wait, push, look, want string }{
		{"blpop k 0", "rpush k 1 2 3", "lrange k 0 -1", "[1 2 3]"},
		{"brpop k 0", "rpush k 1 2 3", "lrange k 0 -1", "[1 2 3]"},
		{"blmpop 0 2 j k left count 2", "rpush k 1 2 3", "lrange k 0 -1", "[1 2 3]"},
		{"blmpop 0 2 j k right count 2", "rpush k 1 2 3", "lrange k 0 -1", "[1 2 3]"},
		{"bzpopmin k 0", "zadd k 1 a 2.5 b", "zrange k 0 -1 withscores", "[a 1 b 2.5]"},
		{"bzpopmax k 0", "zadd k 1 a 2.5 b", "zrange k 0 -1 withscores", "[a 1 b 2.5]"},
		{"bzmpop 0 2 j k max count 5", "zadd k 1 a 2.5 b", "zrange k 0 -1 withscores", "[a 1 b 2.5]"},
		{"blmove k {k}2 left right 0", "rpush k 1 2", "lrange {k}2 0 -1", "[1]"},
	} {
		for _, proto := range []string{"2", "3"} {
			waiters(t, func(t *testing.T, n *node, dial func() *client) {
				gone, pusher := dial(), dial()
				id := gone.do("client id").(int64)
				gone.do("hello " + proto)
				gone.wait(c.wait)
				n.cluster.fail = func(cmd *cluster.Command) error {
					if name := string(cmd.Args[0]); strings.Contains(name, "pop") || name == "lmove" {
						n.Clients.Kill(frontend.Filter{IDs: []uint64{uint64(id)}}, nil)
					}
					return nil
				}
				pusher.do(c.push)
				synctest.Wait()
				if left := n.Clients.Clients(frontend.Filter{}); len(left) != 1 {
					t.Errorf("%s: %d clients", c.wait, len(left))
				}
				if got := fmt.Sprint(plain(pusher.do(c.look))); got != c.want {
					t.Errorf("%s, RESP%s: %s, want %s", c.wait, proto, got, c.want)
				}
			})
		}
	}
}

// A node that stops may not get to put an element back, but its client is still there.
func TestPopDuringShutdownIsDelivered(t *testing.T) {
	for wait, want := range map[string]string{"blpop k 0": "[k 1]", "blmove k {k}2 left right 0": "1"} {
		waiters(t, func(t *testing.T, n *node, dial func() *client) {
			c := dial()
			id := c.do("client id").(int64)
			c.wait(wait)
			n.cluster.fail = func(cmd *cluster.Command) error {
				if name := string(cmd.Args[0]); strings.HasSuffix(name, "pop") || name == "lmove" {
					go func() { _ = n.Clients.(*frontend.Server).Shutdown(context.Background()) }() // it cannot fail
					<-n.Clients.Client(uint64(id)).Context().Done()
				}
				return nil
			}
			dial().do("rpush k 1")
			c.expect(want)
		})
	}
}

func TestATransactionRunsWholeAfterItsClientIsGone(t *testing.T) {
	waiters(t, func(t *testing.T, n *node, dial func() *client) {
		gone, other := dial(), dial()
		id := gone.do("client id").(int64)
		other.do("rpush src 1 2")
		other.do("mset w1 2 w2 1")
		for _, line := range []string{"multi", "sort src by w* store dst", "del src"} {
			gone.do(line)
		}
		n.cluster.beforeTxn = func() { n.Clients.Kill(frontend.Filter{IDs: []uint64{uint64(id)}}, nil) }
		gone.wait("exec")
		if got := fmt.Sprint(other.do("exists src"), plain(other.do("lrange dst 0 -1"))); got != "0 [2 1]" {
			t.Errorf("the source and the result are %s", got)
		}
	})
}

// With a serial key, a pop from a later key is LMPOP or ZMPOP, in a transaction if the keys are in several slots.
func TestPopOfSerialKeysRepliesAndRollsBackLikeAnyOther(t *testing.T) {
	const lists, sets = "rpush K 1 2 3", "zadd K 1 a 2.5 b"
	for pop, fill := range map[string]string{
		"blpop FIRST K 0": lists, "brpop FIRST K 0": lists, "blmpop 0 2 FIRST K left": lists,
		"blmpop 0 2 FIRST K right count 2": lists, "bzpopmin FIRST K 0": sets, "bzpopmax FIRST K 0": sets,
		"bzmpop 0 2 FIRST K min": sets, "bzmpop 0 2 FIRST K max count 5": sets,
	} {
		for _, key := range []string{"k", "{serial}k"} {
			for _, proto := range []string{"2", "3"} {
				waiters(t, func(t *testing.T, n *node, dial func() *client) {
					c, other := dial(), dial()
					line := func(s, first string) string {
						return strings.NewReplacer("FIRST", first, "K", key).Replace(s)
					}
					refill := func() { other.do("del " + key); other.do(line(fill, "")) }
					id := c.do("client id").(int64)
					c.do("hello " + proto)
					c.do("select 3")
					other.do("select 3")
					refill()
					want := fmt.Sprintf("%#v", c.do(line(pop, "ordinary")))
					refill()
					if got := fmt.Sprintf("%#v", c.do(line(pop, "serial"))); got != want {
						t.Errorf("%s, RESP%s: %s, want %s", pop, proto, got, want)
					}

					refill()
					want = fmt.Sprint(other.do("dump " + key))
					kill := func() { n.Clients.Kill(frontend.Filter{IDs: []uint64{uint64(id)}}, nil) }
					other.do("del " + key)
					c.wait(line(pop, "serial"))
					n.cluster.beforeTxn = kill
					n.cluster.fail = func(cmd *cluster.Command) error {
						if strings.HasSuffix(string(cmd.Args[0]), "mpop") {
							kill()
						}
						return nil
					}
					other.do(line(fill, ""))
					synctest.Wait()
					left := len(n.Clients.Clients(frontend.Filter{}))
					if got := fmt.Sprint(other.do("dump " + key)); got != want || left != 1 {
						t.Errorf("%s, RESP%s: %q with %d clients, want %q", line(pop, "serial"), proto, got, left, want)
					}
				})
			}
		}
	}
}

func TestAClientThatNeedsALostSlotDoesNotHoldUpOthers(t *testing.T) {
	for _, first := range []string{"blpop serial k 0", "blmove k lost left left 0"} {
		waiters(t, func(t *testing.T, n *node, dial func() *client) {
			older, younger := dial(), dial()
			older.wait(first)
			younger.wait("blpop k 0.5")
			n.cluster.beforeTxn = func() { n.cluster.downAt = n.cluster.txns + 1 }
			dial().do("rpush k 1")
			younger.expect("[k 1]")
		})
	}
}

// CLUSTERDOWN would mean that no stream has delivered anything.
func TestAConsumerLearnsThatOneStreamIsInDoubt(t *testing.T) {
	n := newKeyspace(t)
	s := n.session()
	n.run(s, "xgroup create a g 0 mkstream", "xgroup create b g 0 mkstream")
	n.cluster.fail = func(c *cluster.Command) error {
		if string(c.Args[0]) != "kindred.xreadgroup" {
			return nil
		}
		return map[string]error{"a": cluster.ErrClusterDown, "b": cluster.ErrNoQuorum}[string(c.Args[1])]
	}
	if got := n.run(s, "xreadgroup group g c block 1 streams a b > >"); !strings.HasPrefix(got, "-NOQUORUM") {
		t.Errorf("the reply is %q", got)
	}
}

// The pop has freed the space, and the key would have kept its deadline without it.
func TestPopForDisconnectedClientLeavesTheKeyAsItWas(t *testing.T) {
	for wait, fill := range map[string]string{
		"blpop k 0": "rpush k 1", "brpop serial k 0": "rpush k 1", "blmpop 0 1 k right count 5": "rpush k 1 2 3",
		"bzpopmin k 0": "zadd k 1 a", "bzmpop 0 2 serial k max count 5": "zadd k 1 a 2.5 b",
	} {
		for _, lacks := range []string{"nothing", "memory", "disk"} {
			synctest.Test(t, func(t *testing.T) {
				var popped atomic.Bool
				n := newKeyspace(t, func(o *command.Options) {
					o.MemoryFull = func() bool { return lacks == "memory" && popped.Load() }
					o.DiskFull = func() bool { return lacks == "disk" && popped.Load() }
				})
				dial := serveClients(t, n)
				gone, other := dial(), dial()
				id := gone.do("client id").(int64)
				state := func(key string) string {
					return fmt.Sprint(other.do("dump "+key), other.do("pexpiretime "+key))
				}
				other.do(strings.Replace(fill, " k ", " {k}new ", 1))
				other.do("expire {k}new 100")
				want := state("{k}new")
				gone.wait(wait)
				kill := func() {
					popped.Store(true)
					n.Clients.Kill(frontend.Filter{IDs: []uint64{uint64(id)}}, nil)
				}
				n.cluster.beforeTxn = kill
				n.cluster.fail = func(cmd *cluster.Command) error {
					if strings.HasSuffix(string(cmd.Args[0]), "pop") {
						kill()
					}
					return nil
				}
				other.do("rename {k}new k")
				synctest.Wait()
				if got := state("k"); got != want || !popped.Load() {
					t.Errorf("%s, %s is lacking: %q, want %q", wait, lacks, got, want)
				}
			})
		}
	}
}

// Between the pop and its rollback the key may expire, or be created again.
func TestRollbackOfAPopGivesItsDeadlineOnlyToAnAbsentKey(t *testing.T) {
	n := newKeyspace(t)
	n.expect(t, n.InnerSession("test"),
		"kindred.lpush k x 1", "0", "exists k", "0",
		"rpush k new", "1", "kindred.lpush k x 1", "2", "lrange k 0 -1", "[x new]", "ttl k", "-1",
		"kindred.rpush k x never", command.ErrNotInteger,
	)
}

// The commands that roll back a pop are exempt from maxmemory.
func TestClientsCannotRollBackAPop(t *testing.T) {
	for _, line := range []string{"kindred.lpush k x END", "kindred.rpush k x END", "kindred.zadd k 1 x END"} {
		line = strings.Replace(line, "END", "4000000000000", 1)
		words := strings.Fields(line)
		for _, lines := range [][]string{
			{line}, {"multi", line, "exec"}, {"quorum r 1 -- " + line}, {"multi", "quorum r 1 -- " + line, "exec"},
			{"eval 'return redis.call(unpack(ARGV))' 1 k " + line},
			{fmt.Sprintf("kindred.exec 1 k \x01%c %s", len(words), line)},
		} {
			n := newKeyspace(t, func(o *command.Options) { o.MemoryFull = func() bool { return true } })
			replies := n.run(n.session(), lines...)
			if !strings.Contains(replies, "-ERR") || n.run(n.session(), "exists k") != ":0\r\n" {
				t.Errorf("%q has run: %q", lines, replies)
			}
		}
	}
}

func TestPopAndRollbackAtAnEarlierRelease(t *testing.T) {
	for wait, fill := range map[string]string{"brpop k 0": "rpush k 1", "bzmpop 0 1 k min count 2": "zadd k 1 a 2 b"} {
		waiters(t, func(t *testing.T, n *node, dial func() *client) {
			c, other := dial(), dial()
			id := c.do("client id").(int64)
			other.do(fill)
			dump, want := other.do("dump k"), fmt.Sprint(plain(c.do(wait)))
			var disconnects atomic.Bool
			n.cluster.earlier = true
			n.cluster.fail = func(cmd *cluster.Command) error {
				if disconnects.Load() && strings.HasSuffix(string(cmd.Args[0]), "pop") {
					n.Clients.Kill(frontend.Filter{IDs: []uint64{uint64(id)}}, nil)
				}
				return nil
			}
			c.wait(wait)
			other.do(fill)
			c.expect(want)

			c.wait(wait)
			disconnects.Store(true)
			other.do(fill)
			synctest.Wait()
			if got := other.do("dump k"); got != dump {
				t.Errorf("%s: %q, want %q", wait, got, dump)
			}
		})
	}
}
