package redis

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/kindredkv/kindred/internal/testkit"
)

// Flushes and swaps in a transaction have the replies and the effects of Redis, in a database of any size.
func TestFlushInTransactionBehavesLikeRedis(t *testing.T) {
	redis := connectRedis(t, testkit.Redis8.Start(t))
	for _, c := range []struct {
		keys  int
		lines string
	}{
		{3, "flushdb; set a 2"},
		{3, "set b 1; get a; flushall; get a; dbsize; set c 1; keys *"},
		{3, "set b 1; flushdb"},
		{3, "set b 1; flushdb nonsense; get a"},
		{3, "select 1; set b 1; flushdb; set c 1; select 0; get a"},
		{3, "set b 1; swapdb 0 1; get b; set c 1; flushdb; set d 1"},
		{3, "flushdb; set b 1; swapdb 0 1; get a; incr a"},
		{3, "set b 1; flushdb; client setname x; set c 1"},
		{3, `flushdb; eval 'return redis.call("incr", "a")' 0; flushdb; incr a`},
		{10_001, "flushdb; set a 2"},
		{10_001, "incr a; select 1; incr a; flushall; incr a; select 0; incr b; flushdb; incr c"},
	} {
		for _, sole := range []bool{true, false} {
			n := newKeyspace(t)
			n.cluster.store.SetStandalone(sole)
			fill := []string{"mset a 1"}
			for i := range c.keys {
				fill = append(fill, fmt.Sprint("k", i, " v"))
			}
			lines := []string{"flushall", "select 1", "set a 5", "select 0", strings.Join(fill, " "), "watch a"}
			lines = append(lines, strings.Split("multi; "+c.lines+"; exec", "; ")...)
			lines = append(lines, "select 0", "dbsize", "mget a b c d", "select 1", "dbsize", "mget a b c d")
			batch := batchOf(lines...)
			if ours, theirs := n.replies(t, n.session(), batch), redis.doAll(batch); !reflect.DeepEqual(ours, theirs) {
				t.Errorf("%d keys, sole %t, %s:\nours   %v\ntheirs %v", c.keys, sole, c.lines, ours, theirs)
			}
		}
	}
}

// A transaction with a flush or a swap has all its effects or none, whichever phase the cluster refuses.
func TestFlushDoesNotSplitTransaction(t *testing.T) {
	for between, all := range map[string]string{"flushdb": "[0 0 1]", "flushall": "[0 0 1]", "swapdb 1 2": "[1 1 1]"} {
		for downAt := 1; downAt <= 3; downAt++ {
			n := newKeyspace(t)
			s := n.session()
			n.run(s, "set old 1", "multi", "set a 1", between, "set b 1")
			n.cluster.downAt = downAt
			reply, want := n.run(s, "exec"), all
			if strings.HasPrefix(reply, "-") {
				want = "[1 0 0]"
			}
			n.cluster.downAt = 0
			if got := fmt.Sprint(n.replies(t, s, batchOf("exists old", "exists a", "exists b"))); got != want {
				t.Errorf("%s, step %d fails: reply %q, keys %s, want %s", between, downAt, reply, got, want)
			}
		}
	}
}
