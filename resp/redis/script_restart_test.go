package redis

import "testing"

// A script that scans too much for its shard is restarted, and does not go on with the scans that were cut short.
func TestScriptThatScansMuchEnds(t *testing.T) {
	n := newKeyspace(t)
	s := n.session()
	n.expect(t, s, `eval 'for i = 1, 10000 do redis.call("zadd", KEYS[1], i, i) end return 1' 1 z`, "1")
	n.expect(t, s, `eval 'local n = 0 while redis.call("zcard", KEYS[1]) > 0 do `+
		`n = n + redis.call("zrem", KEYS[1], "none", unpack(redis.call("zrange", KEYS[1], 0, 999))) `+
		`end return n' 1 z`, "10000")
	n.expect(t, s, "exists z", "0")
}
