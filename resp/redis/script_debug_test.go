package redis

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/resp/transaction"
)

const debugged = `local t = {1, 'x', {a = true}}
local n = 1.5
local function f(x)
  local y = x + n
  return y
end
redis.call('set', KEYS[1], ARGV[1])
redis.debug(t, nil)
for i = 1, 2 do
  n = f(i)
end
if redis.breakpoint() then n = 7 end
local v = redis.call('mget', KEYS[1], 'none')
return {v, n}`

// debug begins a session of the debugger, and returns its first reply.
func (c *client) debug(mode, script string) string {
	c.t.Helper()
	c.do("script debug " + mode)
	return c.text("eval " + strconv.Quote(script) + " 1 k mine")
}

func (c *client) text(line string) string {
	c.t.Helper()
	return fmt.Sprint(plain(c.do(line)))
}

func TestDebugger(t *testing.T) {
	for mode, kept := range map[string]string{"yes": "theirs", "sync": "mine"} {
		waiters(t, func(t *testing.T, _ *node, dial func() *client) {
			c, other := dial(), dial()
			if got, want := c.debug(mode, debugged),
				"[* Stopped at 1, stop reason = step over -> 1   local t = {1, 'x', {a = true}}]"; got != want {
				t.Errorf("%s, want %s", got, want)
			}
			for _, step := range [][2]string{
				{"p", "[No local variables in the current context.]"},
				{"s", "[* Stopped at 2, stop reason = step over -> 2   local n = 1.5]"},
				{"print", `[<value> t = {1; "x"; {["a"]=true}}]`},
				{"p KEYS", `[<value> {"k"}]`}, {"p n", "[No such variable.]"},
				{"b 5 99 x",
					"[   4     local y = x + n   #5     return y    6   end Wrong line number. Invalid argument:'x']"},
				{"c", `[<debug> line 8: {1; "x"; {["a"]=true}}, nil * Stopped at 5, stop reason = break point ->#5   ` +
					`  return y]`},
				{"t", "[In f: ->#5     return y From top level:    10    n = f(i)]"},
				{"p", "[<value> x = 1 <value> y = 2.5]"}, {"p n", "[<value> 1.5]"}, {"p i", "[<value> 1]"},
				{"l 2 0", "[   2   local n = 1.5]"},
				{"e 1+1", "[<retval> 2]"}, {"e error([[a]])", "[<error> ldb_eval:1: a]"},
				{"e local t = {} t[1] = t return t", "[<retval> {{{{{{{{{{{...}}}}}}}}}}}]"},
				{"r get k", `[<redis> get k <reply> "mine"]`},
				{"r nope", "[<redis> nope <error> ERR Unknown Redis command called from script]"},
				{"m 10", "[<value> replies are truncated at 60 bytes.]"},
				{"e ([[x]]):rep(99)", `[<retval> "` + strings.Repeat("x", 59) + " ...]"},
				{"get k", "[<error> Unknown Redis Lua debugger command or wrong number of arguments.]"},
				{"b -5", "[Breakpoint removed.]"},
				{"c", "[* Stopped at 13, stop reason = redis.breakpoint() called -> 13  local v = redis.call('mget', " +
					"KEYS[1], 'none')]"},
				{"n", `[<redis> mget k none <reply> ["mine",NULL] * Stopped at 14, stop reason = step over -> 14  ` +
					`return {v, n}]`},
				{"s", "[<endsession>]"},
			} {
				if got := other.text("set k theirs"); got != "OK" {
					t.Errorf("another client gets %s", got)
				}
				if got := c.text(step[0]); got != step[1] {
					t.Errorf("%s: %s, want %s", step[0], got, step[1])
				}
			}
			c.expect("[[mine <nil>] 7]")
			if _, err := c.reader.ReadByte(); err == nil {
				t.Error("the connection outlasts the script")
			}
			if got := other.text("get k"); got != kept {
				t.Errorf("%s: the key has %s, want %s", mode, got, kept)
			}
			time.Sleep(time.Minute) // fake time: let the script watchdog end
		})
	}
}

// A script that fails in any way under the debugger changes nothing.
func TestDebuggerLeavesNothing(t *testing.T) {
	const begin = "redis.call('get', 'seen') redis.call('set', 'k', 1) redis.breakpoint()\n"
	for _, end := range []struct{ script, meanwhile, command, want string }{
		{begin + "return 1", "ping", "abort", "ERR script aborted for user request"},
		{begin + "return 1", "set seen 1", "c", "ERR nothing was changed"},
		{begin + "while true do redis.debug(('x'):rep(200)) end", "ping", "c", "ERR the script has too much to show"},
		{begin + "return 1", "ping", "", ""}, // the client hangs up
	} {
		waiters(t, func(t *testing.T, n *node, dial func() *client) {
			c, other := dial(), dial()
			c.debug("sync", end.script)
			c.do("c")
			other.do(end.meanwhile)
			if end.command != "" {
				c.do(end.command)
				if got := fmt.Sprint(c.receive()); !strings.HasPrefix(got, end.want) {
					t.Errorf("%s: %s, want %s", end.command, got, end.want)
				}
			}
			_ = c.conn.Close()
			synctest.Wait()
			if got := other.text("exists k"); got != "0" || n.RunningScripts() > 0 {
				t.Errorf("after %q: %s keys, %d scripts", end.command, got, n.RunningScripts())
			}
			time.Sleep(time.Minute) // as above
		})
	}
}

func TestWhatIsNotDebugged(t *testing.T) {
	n := newKeyspace(t)
	s := n.session()
	n.expect(t, s,
		"script debug yes", "OK", "set k v", "OK", "evalsha 0 0",
		"ERR Please use EVAL instead of EVALSHA for debugging",
		"multi", "OK", "eval return 0", "ERR scripts are not debugged in a transaction",
		"exec", transaction.ErrExecAbort,
		"script debug no", "OK", "eval return(1) 0", "1", "script debug sync", "OK", "reset", "RESET",
		"eval return(2) 0", "2",
	)
	got := n.run(s, "script debug yes", "eval retu 0")
	if !strings.HasPrefix(got, "+OK\r\n*1\r\n+<endsession>\r\n-ERR Error compiling") {
		t.Errorf("%q", got)
	}
}
