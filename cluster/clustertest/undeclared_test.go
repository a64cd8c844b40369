package clustertest

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// inEachMode runs a test where transactions on keys that begin with "q" are standalone, ordered, serial and leaderless.
func inEachMode(t *testing.T, test func(t *testing.T, c *clients)) {
	for name, mode := range map[string]struct {
		nodes     int
		serial    []string
		unordered bool
	}{
		"standalone": {nodes: 1}, "ordered": {nodes: 3}, "ordered on five": {nodes: 5},
		"serial": {nodes: 3, serial: []string{"q*"}}, "leaderless": {nodes: 3, unordered: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				config := DefaultConfig()
				config.Nodes, config.SerialKeys, config.Settings.Unordered = mode.nodes, mode.serial, mode.unordered
				c := newClients(t, config)
				defer c.Close()
				c.slowLinks(time.Millisecond)
				test(t, c)
			})
		})
	}
}

// The scripts of a job queue take key names from a counter and a list, which the clients of all nodes keep changing.
// Each job is delivered once, and a script runs only a few times.
func TestScriptsFindTheirKeysUnderContention(t *testing.T) {
	const (
		add = `local id = redis.call('incr', KEYS[1]) redis.call('set', 'q:'..id, ARGV[1])
			redis.call('rpush', KEYS[2], id) return redis.status_reply('OK')`
		take          = `return redis.call('getdel', 'q:'..redis.call('lpop', KEYS[2]))`
		workers, jobs = 6, 16
	)
	eval := func(script, arg string) []string {
		return []string{"EVAL", script, "6", "q:id", "q:wait", "q:active", "q:meta", "q:events", "q:delayed", arg}
	}
	inEachMode(t, func(t *testing.T, c *clients) {
		var taken sync.Map
		began := time.Now()
		c.inParallel(workers, func(worker, node int) {
			for job := range jobs {
				name := fmt.Sprint("job ", worker*jobs+job)
				if got := c.do(node, eval(add, name)); got[0] != "OK" {
					t.Errorf("adding %s: %q", name, got)
				}
			}
			for range jobs {
				taken.Store(c.do(node, eval(take, ""))[0], true)
			}
		})
		for job := range workers * jobs {
			if _, ok := taken.Load(fmt.Sprint("job ", job)); !ok {
				t.Errorf("job %d was not delivered", job)
			}
		}
		// On fake time, this counts messages in a row.
		if hops := time.Since(began) / time.Millisecond / (2 * workers * jobs); hops > 36 {
			t.Errorf("a script takes %d hops", hops)
		}
	})
}

func TestAScriptMayNameKeysByChanceOrByTheClock(t *testing.T) {
	inEachMode(t, func(t *testing.T, c *clients) {
		names := []string{"math.random(1e9)", "table.concat(redis.call('time'))", "redis.call('xadd','q','*','a','b')"}
		for _, name := range names {
			for _, declared := range []string{"0", "1"} {
				script := "local key = 'q:'.." + name + " redis.call('incr', key) return key"
				key := c.do(0, []string{"EVAL", script, declared, "q"})[0]
				if got := c.do(len(c.Nodes)-1, []string{"GETDEL", key}); got[0] != "1" {
					t.Errorf("%s with %s keys: %q has %q", name, declared, key, got)
				}
			}
		}
		if got := c.do(0, []string{"KEYS", "*"}); len(got) != 1 {
			t.Errorf("discarded runs have left keys: %q", got)
		}
	})
}

// inParallel calls f with each of n numbers, and the node for it.
func (c *clients) inParallel(n int, f func(i, node int)) {
	var running sync.WaitGroup
	for i := range n {
		running.Go(func() { f(i, i%len(c.Nodes)) })
	}
	running.Wait()
}

// The slots that one script finds are also wanted by those that wait for it.
func TestScriptsFindManyKeysUnderContention(t *testing.T) {
	const script = `local id = redis.call('incr', KEYS[1])
		for i = 1, 400 do redis.call('set', 'q:'..id..':'..i, 1) end return redis.status_reply('OK')`
	inEachMode(t, func(t *testing.T, c *clients) {
		c.inParallel(6, func(_, node int) {
			for range 2 {
				c.wantReply(t, node, "OK", "EVAL", script, "1", "q")
			}
		})
		c.wantReply(t, 0, "12", "GET", "q")
	})
}

// Runs that are repeated for the keys of another client leave no trace in a library's variables.
func TestLibraryVariablesChangeOnceUnderContention(t *testing.T) {
	const library = `#!lua name=calls
		local n = 0
		redis.register_function('count', function() n = n + 1 return n end)`
	const script = `return redis.call('set', '{q}'..redis.call('incr', KEYS[1]), 1)`
	inEachMode(t, func(t *testing.T, c *clients) {
		c.wantReply(t, 0, "calls", "FUNCTION", "LOAD", library)
		c.inParallel(8, func(i, _ int) {
			for range 10 {
				c.do(0, [][]string{{"FCALL", "count", "1", "q"}, {"EVAL", script, "1", "q"}}[i%2])
			}
		})
		c.wantReply(t, 0, "(integer) 41", "FCALL", "count", "0")
	})
}

func (c *clients) wantReply(t *testing.T, node int, want string, args ...string) {
	t.Helper()
	if got := c.do(node, args); len(got) != 1 || got[0] != want {
		t.Errorf("%.60q at node %d: %q, want %q", args, node, got, want)
	}
}

// Each run of a request gets the same random numbers. Otherwise a contended script would never settle on its keys.
func TestScriptsNameKeysByChanceUnderContention(t *testing.T) {
	const script = `local n = redis.call('incr', KEYS[1])
		redis.call('set', 'q:'..math.random(1e9)..':'..math.random(1e9), n) return redis.status_reply('OK')`
	inEachMode(t, func(t *testing.T, c *clients) {
		c.inParallel(6, func(_, node int) {
			for range 5 {
				c.wantReply(t, node, "OK", "EVAL", script, "1", "q")
			}
		})
		c.wantReply(t, 0, "(integer) 31", "DBSIZE")
	})
}

// The same holds for members that a script draws. Otherwise it would commit only a draw whose keys its node has.
func TestScriptsNameKeysByDrawnMembers(t *testing.T) {
	inEachMode(t, func(t *testing.T, c *clients) {
		c.repeat(0, 300, "sadd q:set< #>;hset q:hash< # v>;zadd q:zset< 1 #>;mset< q:# v>")
		for _, draw := range []string{
			"'spop', 'q:set'", "'srandmember', 'q:set'", "'hrandfield', 'q:hash'", "'zrandmember', 'q:zset'",
		} {
			script := "local n = 0 for _, id in ipairs(redis.call(" + draw + ", 20)) do " +
				"n = n + redis.call('exists', 'q:'..id) end redis.call('incr', 'q:runs') return n"
			before := c.Net.Sent()
			c.wantReply(t, 0, "(integer) 20", "EVAL", script, "4", "q:set", "q:hash", "q:zset", "q:runs")
			if sent := c.Net.Sent() - before; sent > 200<<10 {
				t.Errorf("%s: %d bytes were sent", draw, sent)
			}
		}
	})
}
