package redis

import (
	"strings"
	"testing"

	"github.com/kindredkv/kindred/resp/frontend"
)

// With cross-slot-keys no, cluster clients get the replies of a Redis Cluster of 7.2. Other clients, and all by
// default, get no error.
func TestKeepingToOneSlot(t *testing.T) {
	const (
		across   = "-CROSSSLOT Keys in request don't hash to the same slot\r\n"
		inScript = "-ERR Script attempted to access keys that do not hash to the same slot\r\n"
		both     = `redis.call("set", "a", 1) return redis.pcall("set", "b", 1)`
	)
	for lines, want := range map[string]string{
		"mset a 1 b 2|exists a": across + ":0\r\n",
		"mset {a}1 1 {a}2 2":    "+OK\r\n",
		`eval 'return redis.pcall("mget", "a", "b")' 0`: "-ERR Script attempted to access a non local key in a " +
			"cluster node\r\n",
		"mget a b":                          across,
		"zunionstore a 1 b":                 across,
		"sort a store b":                    across,
		"watch a b":                         across,
		"multi|incr a|incr b|exec|exists a": "+OK\r\n+QUEUED\r\n+QUEUED\r\n" + across + ":0\r\n",
		"multi|del a b|incr a|incr b|exec": "+OK\r\n" + across +
			"+QUEUED\r\n+QUEUED\r\n-EXECABORT Transaction discarded because of previous errors.\r\n",
		"watch b|multi|incr a|ping|exec": "+OK\r\n+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:1\r\n" +
			"+PONG\r\n",
		"eval 'return 1' 1 a|eval 'return 1' 2 a b":                ":1\r\n" + across,
		"eval '" + both + "' 0":                                    "+OK\r\n",
		"eval '#!lua\n" + both + "' 0":                             inScript,
		"eval '#!lua flags=allow-cross-slot-keys\n" + both + "' 0": "+OK\r\n",
		"eval '#!lua\n" + `return redis.pcall("get", "b")' 1 a`:    inScript,
	} {
		for _, c := range []struct {
			oneSlot bool
			persona frontend.Persona
		}{{true, frontend.Cluster}, {true, frontend.Single}, {false, frontend.Cluster}} {
			n := newKeyspace(t)
			s := n.session()
			n.settings.OneSlot, s.Persona = c.oneSlot, c.persona
			got := n.run(s, strings.Split(lines, "|")...)
			refuses := c.oneSlot && c.persona == frontend.Cluster
			if refuses && got != want || !refuses && strings.Contains("\n"+got, "\n-") {
				t.Errorf("%+v, %q: got %q; a Redis Cluster says %q", c, lines, got, want)
			}
		}
	}
}
