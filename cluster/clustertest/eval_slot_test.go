package clustertest

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/resp/command"
)

// A short script on one slot takes no more messages in a row than a command does.
func TestAScriptOnOneSlotIsAsQuickAsACommand(t *testing.T) {
	inEachMode(t, wantQuickScripts)
	t.Run("under ACL rules and renames", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			c := newClients(t, DefaultConfig(), command.Rename{From: "FLUSHALL"})
			defer c.Close()
			c.slowLinks(time.Millisecond)
			c.wantAtEach(t, "OK", "ACL", "SETUSER", "default", "-@dangerous", "resetkeys", "~q*")
			wantQuickScripts(t, c)
		})
	})
}

func wantQuickScripts(t *testing.T, c *clients) {
	for node := range c.Nodes {
		quickest := func(args ...string) time.Duration {
			least := time.Hour
			for range 5 {
				began := time.Now() // fake time
				if got := c.do(node, args); !strings.HasPrefix(got[0], "(integer)") {
					t.Fatalf("%q: %q", args, got)
				}
				least = min(least, time.Since(began))
			}
			return least
		}
		script := quickest("EVAL", "redis.call('time') return redis.call('incr', KEYS[1])", "1", "q")
		if command := quickest("INCR", "q"); script > command {
			t.Errorf("at node %d a script takes %v, and a command %v", node, script, command)
		}
	}
	c.wantReply(t, 0, fmt.Sprint(10*len(c.Nodes)), "GET", "q")
}

// What a script has written before its coordinator refuses it takes effect once.
func TestAScriptThatLeavesItsSlotRunsOnce(t *testing.T) {
	inEachMode(t, func(t *testing.T, c *clients) {
		runs := 0
		for _, rest := range []string{
			"redis.call('incr', 'q:other')", "redis.call('incr', '{q}')", "redis.call('publish', 'c', 'm')",
			"redis.call('dbsize')", "redis.call('select', 1) redis.call('incr', KEYS[1])",
			"redis.call('copy', KEYS[1], KEYS[1], 'db', 2, 'replace')", "redis.pcall('blpop', KEYS[1], 0)",
			"local s = string.rep('x', 9e6)", "redis.pcall('kindred.exec', 1, KEYS[1], '', '')",
		} {
			for i := range 3 * len(c.Nodes) {
				runs++
				script := "local n = redis.call('incr', KEYS[1]) " + rest + " return n"
				c.wantReply(t, i%len(c.Nodes), fmt.Sprint("(integer) ", runs), "EVAL", script, "1", "q")
			}
		}
		c.wantReply(t, 0, fmt.Sprint(3*len(c.Nodes)), "GET", "q:other")
		c.wantReply(t, 0, fmt.Sprint(3*len(c.Nodes)), "GET", "{q}")
	})
}

func TestAScriptKeepsItsRestrictionsAtTheCoordinator(t *testing.T) {
	const script = "return redis.call('incr', KEYS[1])"
	inEachMode(t, func(t *testing.T, c *clients) {
		c.wantReply(t, 0, "OK", "ACL", "SETUSER", "reader", "on", "nopass", "~*", "+@all", "-incr")
		asReader := []string{"AUTH", "reader", ""}
		for range 3 {
			c.do(0, []string{"EVAL", script, "1", "q"})
			for want, commands := range map[string][][]string{
				"ACL failure": {asReader, {"EVAL", script, "1", "q"}},
				"NOPERM":      {asReader, {"KINDRED.EXEC", "1", "q", "\x01\x02", "incr", "q"}},
				"read-only":   {{"PING"}, {"EVAL_RO", script, "1", "q"}},
				"(integer)":   {{"SELECT", "1"}, {"EVAL", script, "1", "q"}},
			} {
				if got := c.pipeline(0, commands); !strings.Contains(got[1], want) {
					t.Errorf("%q: %q, want %q", commands, got, want)
				}
			}
		}
		c.wantReply(t, 0, "3", "GET", "q")
	})
}

// The rules on the client's node decide, also where the coordinator's differ, and that node logs the denials.
func TestAScriptIsDeniedByItsOwnNode(t *testing.T) {
	const script = "redis.call('incr', KEYS[1]) return redis.pcall('decr', KEYS[1]).err"
	inEachMode(t, func(t *testing.T, c *clients) {
		c.wantAtEach(t, "OK", "ACL", "SETUSER", "default", "-keys")
		for run := range 2 * len(c.Nodes) { // the rules are equal from the second pass on
			node := run % len(c.Nodes)
			c.wantAtEach(t, "OK", "ACL", "LOG", "RESET")
			c.wantReply(t, node, "OK", "ACL", "SETUSER", "default", "-decr")
			for range 3 {
				got := c.do(node, []string{"EVAL", fmt.Sprint(script, " --", run), "1", "q"})
				if !strings.Contains(got[0], "ACL failure") {
					t.Errorf("at node %d: %q", node, got)
				}
			}
			if log := c.do(node, []string{"ACL", "LOG"}); len(log) < 2 || strings.TrimSpace(log[1]) != "(integer) 3" {
				t.Errorf("node %d has logged %s", node, log)
			}
		}
		c.wantReply(t, 0, fmt.Sprint(6*len(c.Nodes)), "GET", "q")
	})
}
