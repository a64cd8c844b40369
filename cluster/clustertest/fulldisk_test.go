package clustertest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
)

// fillDisk restarts a node on a nearly full disk.
func (c *clients) fillDisk(node int) {
	c.Stop(node)
	c.SetFree(node, 1<<20)
	c.Start(node)
	c.AwaitConnected()
}

// TestFullDiskCostsTheOthersNothing fills the disk of one of five nodes. Clients read and write as before, even with
// quorums of all replicas; pipelines keep their order; and the node catches up once it has space again.
func TestFullDiskCostsTheOthersNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const full = 1
		config := DefaultConfig()
		config.Nodes = 5
		config.Settings.Quorum = ring.Quorum{R: 2, W: 3}
		c := newClients(t, config)
		defer c.Close()
		c.fillDisk(full)
		if !c.Nodes[full].Store.DiskNearlyFull() {
			t.Fatal("the store does not know that its disk is full")
		}
		var keys []string // with the node at each position among their primaries, and at none
		for i := range 40 {
			keys = append(keys, fmt.Sprint("k", i))
		}
		for at := range c.Nodes {
			for _, key := range keys {
				commands := [][]string{
					{"SET", key, "old"}, {"DEL", key}, {"GET", key}, {"SET", key, "new"}, {"GET", key},
				}
				want := []string{"OK", "(integer) 1", "(nil)", "OK", "new"}
				if got := c.pipeline(at, commands); !slices.Equal(got, want) {
					t.Errorf("node %d, %s: %q", at, key, got)
				}
			}
		}
		c.SetFree(full, 1<<30)
		c.Await("at one", func() bool {
			return !slices.ContainsFunc(keys, func(key string) bool {
				return slices.Contains(c.preferred(key)[:3], full) && c.holds(full, key) != "new"
			})
		})
	})
}

// TestFullDiskAnswersOnce checks that a deletion which begins at the node with the full disk, and then runs at another,
// has one reply.
func TestFullDiskAnswersOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const full = 1
		c := newClients(t, DefaultConfig())
		defer c.Close()
		c.fillDisk(full)
		for i := range 30 {
			key := fmt.Sprint("k", i)
			for _, step := range []struct {
				node int
				args []string
				want string
			}{
				{0, []string{"SADD", key, "a", "b"}, "(integer) 2"},
				{full, []string{"SREM", key, "a"}, "(integer) 1"},
				{full, []string{"SCARD", key}, "(integer) 1"},
				{full, []string{"DEL", key}, "(integer) 1"},
			} {
				if got := c.do(step.node, step.args); !slices.Equal(got, []string{step.want}) {
					t.Errorf("node %d, %q: %q, want %q", step.node, step.args, got, step.want)
				}
			}
		}
	})
}

// TestFullDiskForwardsTransactions checks that transactions, scripts and cross-slot commands behave the same through a
// node with a full disk as through any other.
func TestFullDiskForwardsTransactions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const full = 1
		c := newClients(t, DefaultConfig())
		defer c.Close()
		c.fillDisk(full)
		for round := range 10 { // different slots each time
			a, b := fmt.Sprint("a", round), fmt.Sprint("b", round)
			s, other := c.session(full), c.session(0)
			for _, step := range []struct {
				by   *client
				args []string
				want []string
			}{
				{s, []string{"EVAL", "redis.call('set', KEYS[1], 'x') return redis.call('append', KEYS[2], ARGV[1])",
					"2", a, b, "yz"}, []string{"(integer) 2"}},
				{other, []string{"MGET", a, b}, []string{"x", "yz"}},
				{s, []string{"EVAL", "redis.call('incr', KEYS[1]) return redis.error_reply('NOPERM says the script')",
					"1", a + "n"}, []string{"(error) NOPERM says the script"}},
				{other, []string{"GET", a + "n"}, []string{"1"}},
				{s, []string{"RENAME", a, b}, []string{"OK"}},
				{s, []string{"MSETNX", a, "1", b, "2"}, []string{"(integer) 0"}},
				{s, []string{"WATCH", b}, []string{"OK"}},
				{s, []string{"MULTI"}, []string{"OK"}},
				{s, []string{"INCR", a}, []string{"QUEUED"}},
				{s, []string{"GET", b}, []string{"QUEUED"}},
				{s, []string{"DEL", b}, []string{"QUEUED"}},
				{s, []string{"SELECT", "3"}, []string{"QUEUED"}},
				{s, []string{"EXEC"}, []string{"(integer) 1", "x", "(integer) 1", "OK"}},
				{s, []string{"SET", a, "of 3"}, []string{"OK"}},
				{s, []string{"EVAL", "return redis.call('get', KEYS[1])", "1", a}, []string{"of 3"}},
				{other, []string{"GET", a}, []string{"1"}},
				{s, []string{"SELECT", "0"}, []string{"OK"}},
				{s, []string{"WATCH", a, b}, []string{"OK"}},
				{other, []string{"SET", b, "meanwhile"}, []string{"OK"}},
				{s, []string{"MULTI"}, []string{"OK"}},
				{s, []string{"SET", a, "never"}, []string{"QUEUED"}},
				{s, []string{"DEL", b}, []string{"QUEUED"}},
				{s, []string{"EXEC"}, []string{"(nil)"}},
				{other, []string{"MGET", a, b}, []string{"1", "meanwhile"}},
				{s, []string{"GET", a}, []string{"1"}},
			} {
				if got := step.by.do(t, step.args...); !slices.Equal(got, step.want) {
					t.Errorf("%q: %q, want %q", step.args, got, step.want)
				}
			}
			s.handler.Closed(s.Session)
			other.handler.Closed(other.Session)
		}
	})
}

// TestFullDisksRefuseScripts checks that a script fails with the reason when no node has space, and that deletions
// still run.
func TestFullDisksRefuseScripts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := DefaultConfig()
		config.Nodes = 3
		c := newClients(t, config)
		defer c.Close()
		c.do(0, []string{"MSET", "a", "1", "b", "2"})
		for node := range c.Nodes {
			c.fillDisk(node)
		}
		for _, body := range []string{"return redis.call('set', 'k', 'v')", "return redis.pcall('set', 'k', 'v')"} {
			if got := c.do(1, []string{"EVAL", body, "0"}); !strings.HasPrefix(got[0], "(error) MISCONF") {
				t.Errorf("%s: %q", body, got)
			}
		}
		if got := c.do(1, []string{"EVAL", "return redis.call('del', 'a', 'b')", "0"}); got[0] != "(integer) 2" {
			t.Errorf("a script that removes: %q", got)
		}
	})
}

// The store refuses the new tree of a large RENAME only as it commits, and the command then goes to another node.
func TestCommandsFollowOneThatRunsOutOfSpace(t *testing.T) {
	withLayout(t, "unordered", tolerantLayouts["unordered"], func(c *comparison) {
		first := c.preferred("t")[0]
		c.do(first, []string{"set", "{t}a", strings.Repeat("x", 4<<20)})
		time.Sleep(5 * time.Second) // fake time, until all replicas have it
		c.fillDisk(first)
		if got, _ := c.repeat(first, 0, "rename {t}a {t}b;del {t}a;exists {t}b"); got != "OK (integer) 0 (integer) 1" {
			c.t.Errorf("the replies are %s", got)
		}
	})
}
