package redis

import (
	"strings"
	"testing"
)

// A connection reads its next batch into the previous one's memory, and other clients reuse its pipeline. A transaction
// must survive being split into batches anywhere.
func TestATransactionOutlivesItsBatches(t *testing.T) {
	for _, keys := range [][]string{{"A", "{k}a", "B", "{k}b"}, {"A", "a", "B", "b"}} {
		lines := strings.Split(
			strings.NewReplacer(keys...).Replace("multi|set A one|set B two|append A more|mget A B|exec|get A"), "|")
		want := "+OK\r\n" + strings.Repeat("+QUEUED\r\n", 4) +
			"*4\r\n+OK\r\n+OK\r\n:7\r\n*2\r\n$7\r\nonemore\r\n$3\r\ntwo\r\n$7\r\nonemore\r\n"
		n := newKeyspace(t)
		s, other := n.session(), n.session()
		for cuts := range 1 << (len(lines) - 1) {
			got, from := "", 0
			for i := range lines {
				if cuts>>i&1 == 0 && i < len(lines)-1 {
					continue
				}
				batch := batchOf(lines[from : i+1]...)
				got, from = got+n.serve(s, batch), i+1
				for _, args := range batch {
					for _, arg := range args {
						clear(arg)
					}
					clear(args)
				}
				n.run(other, "multi", "set other 1", "get other", "exec")
			}
			if got != want {
				t.Fatalf("%q, cut at %b: %q", lines, cuts, got)
			}
		}
	}
}

// The next script reuses the memory that holds the arguments of a script's commands. What they wrote must stay intact,
// also in large collections.
func TestWhatAScriptWritesOutlivesItsMemory(t *testing.T) {
	const write = `eval 'for i = 1, 300 do
		local v = ARGV[1] .. i
		redis.call("set", "s" .. ARGV[1], v) redis.call("rpush", "l", v) redis.call("lpop", "l")
		redis.call("rpush", "l", v) redis.call("hset", "h", v, v)
	end' 0 `
	n := newKeyspace(t)
	s := n.session()
	for _, value := range []string{"first", "other", "third"} {
		n.run(s, write+value)
	}
	n.expect(t, s, "get sfirst", "first300", "hget h other7", "other7", "lpop l", "other151", "rpop l", "third300")
}

// The next script reuses the first tables of a script. Nothing of them may remain, and those that a function keeps are
// not among them.
func TestTablesOfAScriptStartEmpty(t *testing.T) {
	const (
		dirty = `eval 'for _, t in ipairs({KEYS, ARGV, {}, {1, 2}, redis.call("set", "a", 1)}) do
			t[3], t.x = 1, 1 setmetatable(t, {__index = function() return 1 end})
		end' 1 a b`
		clean = `eval 'for _, t in ipairs({KEYS, ARGV, {}, {1, 2}, redis.call("set", "a", 1)}) do
			if t[3] or t.x or getmetatable(t) then return "dirty" end
		end return "clean"' 1 a b`
		library = `function load '#!lua name=l
			local kept = {"none"}
			redis.register_function("swap", function(_, args) local old = kept kept = args return old[1] end)'`
	)
	n := newKeyspace(t)
	s := n.session()
	n.run(s, dirty, library, dirty)
	n.expect(t, s, "fcall swap 0 one", "none", clean, "clean", "fcall swap 0 two", "one")
}
