package redis

import (
	"fmt"
	"strings"
	"testing"
)

// The pending results of a script's commands count against its memory limit.
func TestCommandsOfScriptsCountAgainstTheLimit(t *testing.T) {
	n := newKeyspace(t)
	s := n.session()
	big := strings.Repeat("x", 1<<20)
	n.run(s, "set big "+big, "copy big biga", "rpush list a", "rpush long "+big)
	for call, want := range map[string]string{
		`"set", "k" .. i, big`:        "not enough memory",
		`"publish", "c", big`:         "not enough memory",
		`"copy", "big", "k" .. i`:     "not enough memory",
		`"exists", big .. i`:          "not enough memory",
		`"mget", unpack(names)`:       "too long",
		`"sort", "list", unpack(by)`:  "too long",
		`"sort", "long", unpack(own)`: "too long",
	} {
		text := `local big, names, by, own = string.rep("x", 2^20), {}, {"alpha"}, {"alpha"}
			for i = 1, 3000 do names[i], by[2 * i], by[2 * i + 1] = "big", "get", "big*" end
			for i = 1, 3000 do own[2 * i], own[2 * i + 1] = "get", "#" end
			for i = 1, 6000 do redis.call(` + call + `) end`
		if got := fmt.Sprint(n.reply(t, s, [][][]byte{commandOf("eval", text, "0")})); !strings.Contains(got, want) {
			t.Errorf("%s: %.200s", call, got)
		}
		n.expect(t, s, "exists k1", "0")
	}
}

// A script that needs much memory, though not too much, takes effect once.
func TestLargeScriptsTakeEffect(t *testing.T) {
	n := newKeyspace(t)
	n.expect(t, n.session(), "set old 1", "OK", `eval 'redis.call("flushdb") redis.call("swapdb", 0, 1)
		for i = 1, 30 do redis.call("set", i, string.rep("x", 2^20)) end return redis.call("incr", "n")' 0`, "1",
		"dbsize", "31", "strlen 30", "1048576", "select 1", "OK", "dbsize", "0")
}

const statefulLibrary = `function load replace '#!lua name=keeps
local n, seen, next = 0, {}, nil
local function count() n = n + 1 seen[#seen + 1] = {n} return n end
redis.register_function("count", count)
redis.register_function("look", function() return {n, #seen} end)
redis.register_function("undeclared", function()
	count() redis.call("incr", "a") return redis.call("incr", "b" .. n)
end)
redis.register_function("large", function() count() return #string.rep("x", 40 * 2^20) end)
redis.register_function("greedy", function() count() seen[1][1] = 0 return string.rep("x", 400 * 2^20) end)
redis.register_function("first", function() return seen[1][1] end)
redis.register_function("resume", function()
	next = next or coroutine.wrap(function() for i = 1, 9 do coroutine.yield(i) end end)
	local i = next()
	redis.call("get", "c" .. i)
	return i
end)'`

// Each call changes a library's variables once, however often it was restarted.
func TestLibrariesKeepTheirLocals(t *testing.T) {
	n := newKeyspace(t)
	s := n.session()
	n.expect(t, s, statefulLibrary, "keeps", "fcall look 0", "[0 0]", "fcall count 0", "1", "fcall count 0", "2",
		"fcall undeclared 0", "1", "get b3", "1", "fcall large 0", "41943040", "fcall look 0", "[4 4]",
		"multi", "OK", "fcall count 0", "QUEUED", "fcall undeclared 0", "QUEUED", "exec", "[5 1]",
		"fcall resume 0", "1", "fcall resume 0", "2", "fcall resume 0", "3")
	if got := fmt.Sprint(n.reply(t, s, batchOf("fcall greedy 0"))); !strings.Contains(got, "not enough memory") {
		t.Errorf("the greedy function returns %.100s", got)
	}
	n.expect(t, s, "fcall look 0", "[6 6]", "fcall first 0", "1", statefulLibrary, "keeps", "fcall look 0", "[0 0]")
}
