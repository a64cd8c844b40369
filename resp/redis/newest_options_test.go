package redis

import (
	"fmt"
	"strings"
	"testing"
)

// The options here are newer than the servers that CI installs. The expected replies are those of Valkey 9.2.2, and of
// Redis 8.12.2 for streams.

func TestOptionsAboutMissingKeys(t *testing.T) {
	overStores(t, func(t *testing.T, n *node) {
		n.expect(t, n.session(),
			"increx n xx ex 100", "[0 0]", "exists n", "0", "increx n nx byint 5", "[5 5]",
			"increx n nx ex 100 ubound 2 saturate", "[5 0]", "increx n nx byfloat 0.5", "[5 0]", "ttl n", "-1",
			"increx n xx", "[6 1]", "increx n nx xx", "ERR syntax error",
			"sismember s a xx", "-1", "sadd s b", "1", "sismember s a xx", "0", "sismember s b XX", "1",
			"zrange z 0 -1 xx", nullArrayText, "zrevrangebyscore z 9 0 xx", nullArrayText, "zadd z 1 a", "1",
			"zrange z 5 6 xx", "[]", "zrange z 0 -1 xx withscores", "[a 1]",
			"zrangestore y z 0 -1 xx", "ERR syntax error")
	})
}

// An entry takes 31 bytes of a reply, and the name of a stream 11.
func TestTotalLimitsOfStreamReads(t *testing.T) {
	for limits, want := range map[string]string{
		"maxcount 1":             "x 1",
		"maxcount 4":             "x 1 2 3 y 1",
		"count 2 maxcount 3":     "x 1 2 y 1",
		"maxcount 9":             "x 1 2 3 y 1 2 3",
		"maxsize 1":              "x 1",
		"maxsize 42":             "x 1",
		"maxsize 43":             "x 1 2",
		"maxsize 100":            "x 1 2 3",
		"maxsize 151":            "x 1 2 3 y 1 2",
		"maxsize 151 maxcount 2": "x 1 2",
		"count 1 maxsize 999":    "x 1 y 1",
	} {
		overStores(t, func(t *testing.T, n *node) {
			s := n.session()
			for _, key := range []string{"x", "y"} {
				n.expect(t, s, "xgroup create "+key+" g 0 mkstream", "OK",
					"xadd "+key+" 1 f v", "1-0", "xadd "+key+" 2 f v", "2-0", "xadd "+key+" 3 f v", "3-0")
			}
			// The last two show that a group has delivered no more than it has replied with.
			for _, line := range []string{
				"xread " + limits + " streams x y 0 0", "xread block 1 " + limits + " streams x y 0 0",
				"xreadgroup group g c " + limits + " streams x y > >",
				"xreadgroup group g c " + limits + " streams x y 0 0", "xreadgroup group g c streams x y 0 0",
			} {
				got := streamsAndIDs.Replace(fmt.Sprint(n.reply(t, s, batchOf(line))))
				if strings.TrimSpace(got) != want {
					t.Errorf("%s: %q, want %q", line, got, want)
				}
			}
		})
	}
	n := newKeyspace(t)
	n.expect(t, n.session(),
		"xread maxsize 0 streams x 0", "ERR MAXSIZE must be a positive integer",
		"xread count 3 maxcount 2 streams x 0", "ERR MAXCOUNT must be greater than or equal to COUNT")
}

// streamsAndIDs shortens the text of a reply, and leaves out a stream without entries.
var streamsAndIDs = strings.NewReplacer(" [y []]", "", "-0 [f v]", "", "[", "", "]", "")
