package redis

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/internal/testkit"
	"github.com/kindredkv/kindred/resp/command"
)

// ticking returns a node whose clock advances by step at each reading.
func ticking(t *testing.T, step time.Duration) *node {
	var passed atomic.Int64
	return newKeyspace(t, func(o *command.Options) {
		o.Now = func() time.Time { return time.Unix(1700000000, passed.Add(int64(step))) }
	})
}

// onTicking runs a test on such a node in fake time, in which no script is restarted because the machine is busy.
func onTicking(t *testing.T, step time.Duration, test func(*testing.T, *node)) {
	synctest.Test(t, func(t *testing.T) {
		defer time.Sleep(time.Minute) // fake time: the watcher of scripts ends
		test(t, ticking(t, step))
	})
}

func TestPipelinedTransactionsShareOne(t *testing.T) {
	const exec = "multi;incr a;incr b;exec;"
	for pipeline, want := range map[string]int{
		"mset a 1 b 2;del a c;lmove l m left left;sinter s t;":       1,
		exec + exec + "del a b;" + exec:                              1,
		strings.Repeat(exec, 40):                                     2,
		"watch c;" + exec + exec + exec:                              2,
		"mset a 1 b 2;rename a c;":                                   1,
		"client tracking on optin;" + exec + exec:                    1,
		"client tracking on optin;client caching yes;" + exec + exec: 2,
		"client tracking on optout;client caching no;" + exec + exec: 2,
		"setrange a 999999 x;del b c;rename a c;":                    2,
		strings.Repeat("sort a;xread streams s 0;", 2):               1,
		strings.Repeat(exec+"get c;", 2):                             2,
		strings.Repeat(exec+"get c;eval return 1 d;", 8):             1,
		strings.Repeat(exec+"object refcount c;", 16):                16,
		strings.Repeat(exec+strings.Repeat("get c;", 9), 16):         16,
		strings.Repeat("sinter s t;get c;", 16):                      1,
		strings.Repeat("sinter s t;incr c;", 16):                     16,
		"setrange c 999999 x;" + strings.Repeat(exec+"get c;", 16):   16,
	} {
		onTicking(t, 0, func(t *testing.T, n *node) {
			n.replies(t, n.session(), batchOf(strings.Split(pipeline+"ping", ";")...))
			if n.cluster.txns != want {
				t.Errorf("%.80s: %d transactions, want %d", pipeline, n.cluster.txns, want)
			}
		})
	}
}

// batchedLines returns a command or a MULTI block. Most may share a transaction.
func (g *generator) batchedLines(oddOneIn int) (lines []string) {
	key := func() string { return g.pick(" a", " b", " c", " d", " e", " {a}f") }
	line := func() string {
		if g.rng.IntN(oddOneIn) == 0 {
			return g.pick("watch"+key(), "multi", "exec", "exec x", "multi x", "discard", "select 0", "select 1",
				"nothing", "mset a 1 b", "lmove a", "del a denied", "mget a denied", "get denied",
				"eval return 1 denied", "eval return(#redis.call('keys','*')) 0", "eval redis.call('flushdb') 0")
		}
		return g.pick("mset"+key()+" 1"+key()+" 2", "del"+key()+key(), "del"+key()+key(), "mget"+key()+key(),
			"msetnx"+key()+" 3"+key()+" 4", "lmove"+key()+key()+" left right", "copy"+key()+key(), "incr"+key(),
			"rpush"+key()+" 1 2 3", "sadd"+key()+" 1 2", "smove"+key()+key()+" 1", "sunionstore"+key()+key()+key(),
			"rename"+key()+key(), "move"+key()+" 1", "sort"+key(), "get"+key(), "lrange"+key()+" 0 -1",
			"xadd"+key()+" 1-* f v", "xread streams"+key()+" 0", "eval return(redis.call('del',KEYS[1])) 1"+key(),
			"eval redis.call('select',1)return(redis.call('incr',ARGV[1])) 0"+key())
	}
	if g.rng.IntN(2) == 0 {
		return []string{line()}
	}
	for range max(g.rng.IntN(4), min(g.rng.IntN(oddOneIn), 1)) {
		lines = append(lines, line())
	}
	return slices.Concat([]string{"multi"}, lines, []string{"exec"})
}

// Replies and statistics are those of commands that are sent one by one, also if batches run out of time.
func TestBatchesAreInvisible(t *testing.T) {
	counts := regexp.MustCompile(`(?m)^(cmdstat_\S+?calls=|errorstat_\S+=|acl_access_denied_key:)\d+|ed_calls=\d+`)
	for _, step := range []time.Duration{0, time.Millisecond} {
		together, apart, g := ticking(t, step), ticking(t, 0), newGenerator(testkit.Seed, nil)
		a, b := together.session(), apart.session()
		run := func(lines ...string) (got, want string) {
			var replies []any
			for _, line := range lines {
				replies = append(replies, apart.replies(t, b, batchOf(line))...)
			}
			return fmt.Sprintf("%s", together.replies(t, a, batchOf(lines...))), fmt.Sprintf("%s", replies)
		}
		run("acl setuser default resetkeys ~? ~{a}f")
		for round := range testkit.Rounds(400, 20_000) {
			var lines []string
			for range 12 << (round % 3) {
				lines = append(lines, g.batchedLines(8<<(round%5))...)
			}
			if got, want := run(lines...); got != want {
				t.Fatalf("seed %d, %q:\n%s, want\n%s", testkit.Seed, lines, got, want)
			}
		}
		run("discard")
		got, want := run("info everything")
		ours, theirs := counts.FindAllString(got, -1), counts.FindAllString(want, -1)
		if len(ours) < 20 || !slices.Equal(ours, theirs) || together.cluster.txns >= apart.cluster.txns {
			t.Errorf("%d for %d transactions:\n%s, want\n%s", together.cluster.txns, apart.cluster.txns, ours, theirs)
		}
	}
}
