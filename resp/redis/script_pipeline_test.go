package redis

import (
	"fmt"
	"reflect"
	"testing"
	"time"
)

// Pipelined scripts have the same replies and effects as separate ones, whether or not they run as one transaction.
func TestScriptsInPipelines(t *testing.T) {
	const (
		raise    = `return redis.call("incr", KEYS[1])`
		raiseAny = `return redis.call("incr", "{other}"..ARGV[1])`
		fail     = `redis.call("incr", KEYS[1]) return redis.call("nothing")`
		empty    = `redis.call("flushall") return 1`
	)
	type line = []string
	incr := func(script string) line { return line{"eval", script, "1", "n"} }
	for _, c := range []struct {
		name  string
		batch []line
		want  []any
		steps int
		takes time.Duration // how much the clock advances at each reading
	}{
		{"one key", []line{incr(raise), incr(raise), incr(raise)}, []any{int64(1), int64(2), int64(3)}, 1, 0},
		{"several slots, and other commands around",
			[]line{{"set", "n", "5"}, incr(raise), {"eval", raise, "1", "m"}, {"mget", "n", "m"}},
			[]any{"OK", int64(6), int64(1), []any{"6", "1"}}, 1, 0},
		{"keys that are not declared", []line{incr(raise), {"eval", raiseAny, "0", "x"}, {"eval", raiseAny, "0", "x"}},
			[]any{int64(1), int64(1), int64(2)}, 2, 0},
		{"an error", []line{incr(raise), {"eval", "return {err='E x'}", "0"}, incr(raise)},
			[]any{int64(1), "E x", int64(2)}, 1, 0},
		{"the effects before an error", []line{{"eval", fail, "1", "n"}, incr(raise)},
			[]any{
				"ERR Unknown Redis command called from script script: a5b3620af91d9b62669992f7af7fec4118e55932, on " +
					"@user_script:1.", int64(2),
			}, 1, 0},
		{"another quorum", []line{{"quorum", "w", "1", "--", "eval", raise, "1", "n"}, incr(raise), incr(raise)},
			[]any{int64(1), int64(2), int64(3)}, 2, 0},
		{"all keys", []line{incr(raise), {"eval", empty, "0"}, incr(raise)}, []any{int64(1), int64(1), int64(1)}, 4, 0},
		{"slow ones", []line{incr(raise), incr(raise), incr(raise), incr(raise)},
			[]any{int64(1), int64(2), int64(3), int64(4)}, 4, 10 * time.Millisecond},
	} {
		check := func(t *testing.T, n *node) {
			var batch [][][]byte
			for _, words := range c.batch {
				var args [][]byte
				for _, word := range words {
					args = append(args, []byte(word))
				}
				batch = append(batch, args)
			}
			got := n.replies(t, n.session(), batch)
			for i := range got {
				got[i] = plain(got[i])
				if !reflect.DeepEqual(got[i], c.want[i]) {
					t.Errorf("%.60q: %v, want %v", fmt.Sprint(c.batch[i]), got[i], c.want[i])
				}
			}
			if got := n.cluster.txns + int(n.cluster.slotTxns.Load()); got != c.steps {
				t.Errorf("%d transactions, want %d", got, c.steps)
			}
		}
		t.Run(c.name, func(t *testing.T) { onTicking(t, c.takes, check) })
	}
}
