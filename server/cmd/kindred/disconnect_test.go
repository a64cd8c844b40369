package main

import (
	"strings"
	"testing"
)

// The commands that a node runs for a client that is gone have their whole effect, before the next one begins.
func TestCommandsDoNotNoticeADisconnect(t *testing.T) {
	t.Parallel()
	n := threeZones(t, "--enable-debug-command", "yes")[0]
	admin := n.client()
	const script = "redis.call('set',KEYS[1],1);redis.call('keys','*');redis.call('del',KEYS[1])"
	for _, c := range []struct{ command, check, want string }{
		{"MSET a 1 b 2", "EXISTS a b", "2"},
		{"EVAL " + script + " 1 lock", "EXISTS lock", "0"},
		{"FLUSHDB", "DBSIZE", "1"},
		{"EVAL redis.call('flushdb');redis.call('swapdb',0,1) 0", "EXISTS other", "1"},
	} {
		admin.want("OK", "FLUSHALL")
		admin.want("OK", "SET", "other", "1")
		admin.want("1", "MOVE", "other", "1")
		admin.fill("k%d", 0, 5000)
		gone := n.client()
		id := gone.do("CLIENT", "ID")
		gone.send("SET begun 1\r\nDEBUG SLEEP 60\r\n" + encode(strings.Fields(c.command)...) + "SET end 1\r\n")
		await(t, "the sleep", func() bool { return admin.do("EXISTS", "begun") == "1" })
		admin.want("1", "CLIENT", "KILL", "ID", id)
		await(t, "the end of "+c.command, func() bool { return admin.do("EXISTS", "end") == "1" })
		if got := admin.do(strings.Fields(c.check)...); got != c.want {
			t.Errorf("after %s, %s is %s", c.command, c.check, got)
		}
	}
}
