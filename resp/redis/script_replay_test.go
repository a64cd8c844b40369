package redis

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
)

// large makes a script run in the background on any machine.
const large = `local large = string.rep("x", 2^24) `

// A reply that is too long for a script is built neither in its trial nor in its replay.
func TestLongRepliesInScriptsAreNotBuilt(t *testing.T) {
	n := newKeyspace(t)
	s := n.session()
	big := strings.Repeat("x", 1<<20)
	n.run(s, "set big "+big, "hset hash big "+big)
	for _, call := range []string{`"mget"`, `"hmget", "hash"`} {
		text := `local t = {} for i = 1, 300 do t[i] = "big" end return #redis.call(` + call + `, unpack(t))`
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		got := fmt.Sprint(n.reply(t, s, [][][]byte{commandOf("eval", text, "0")}))
		runtime.ReadMemStats(&after)
		if mb := (after.TotalAlloc - before.TotalAlloc) >> 20; !strings.Contains(got, "too long") || mb > 64 {
			t.Errorf("%s: %.100s after %d MB", call, got, mb)
		}
	}
}

// A script takes effect once, whether its replay runs in the background or in the shards.
func TestReplayedScriptsTakeEffectOnce(t *testing.T) {
	n := newKeyspace(t)
	eval := func(text string) string { return "eval '" + large + text + "' 0" }
	n.expect(t, n.session(),
		eval(`for i = 1, 3000 do redis.call("rpush", "l", i) redis.call("zadd", "z", -i, i) end`), "{}",
		eval(`return redis.call("incrby", "n", #redis.call("lrange", "l", 0, -1))`), "3000",
		eval(`return redis.call("incrby", "n", redis.call("zrank", "z", 2990))`), "3010",
		eval(`redis.call("incr", "n") return redis.call("rpush", "l", "last")`), "3001",
		eval(`redis.call("set", "long", large) return redis.call("del", "z", "absent")`), "1",
		eval(`return redis.call("append", "long", "y")`), "16777217",
		eval(`redis.call("rename", "n", "m") return redis.call("expire", "m", 1000)`), "1",
		"get m", "3011", "lindex l 2999", "3000", "llen l", "3001", "strlen long", "16777217", "dbsize", "3",
		eval(`for i = 1, 100002 do redis.call("incr", "m") end`), "{}", "get m", "103013")
}

func TestComplexPatternsAreRefused(t *testing.T) {
	n := newKeyspace(t)
	s := n.session()
	n.run(s, "sadd s a")
	for _, c := range []string{"keys", "scan 0 match", "sscan s 0 match", "psubscribe", "pubsub channels"} {
		got := fmt.Sprint(n.reply(t, s, batchOf(c+" *"+strings.Repeat("a?", 15000)+"b*")))
		if !strings.Contains(got, "ERR pattern too complex") {
			t.Errorf("%s: %.100s", c, got)
		}
	}
}
