package redis

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/internal/testkit"
)

// TestSmallCollectionsHaveRedisOrder compares replies exactly, on hashes and sets within Redis's compact encodings.
func TestSmallCollectionsHaveRedisOrder(t *testing.T) {
	for _, server := range []testkit.Server{testkit.Redis8, testkit.Valkey} {
		for _, inline := range []int{2 << 10, 0} {
			t.Run(fmt.Sprint(server, "/inline ", inline), func(t *testing.T) {
				o := engine.DefaultOptions()
				o.InlineBytes = inline
				r, n := connectRedis(t, server.Start(t)), newKeyspaceOver(t, o)
				s, rng := n.session(), rand.New(rand.NewPCG(testkit.Seed, uint64(inline)))
				for range 1500 {
					lines := orderedCommands(rng)
					batch := batchOf(lines...)
					ours, theirs := n.replies(t, s, batch), r.doAll(batch)
					if !reflect.DeepEqual(ours, theirs) {
						t.Fatalf("seed %d: %q\nours   %v\ntheirs %v", testkit.Seed, lines, ours, theirs)
					}
				}
			})
		}
	}
}

// orderedCommands returns a change of a small collection and reads of it. Keys h* are hashes, i* integer sets and s*
// sets that keep the member "first".
func orderedCommands(rng *rand.Rand) []string {
	pick := func(from ...string) string { return from[rng.IntN(len(from))] }
	key := func(prefix string) string { return prefix + pick("{a}1", "{a}2", "3") }
	some := func(format string, distinct int) (words string) {
		for range 1 + rng.IntN(6) {
			words += fmt.Sprintf(format, rng.IntN(distinct)-distinct/2)
		}
		return words
	}
	copies := func(prefix, k string) string {
		return pick("copy "+key(prefix)+" "+k+" replace", "rename "+key(prefix)+" "+k)
	}
	switch rng.IntN(3) {
	case 0:
		k, field := key("h"), fmt.Sprint(" f", rng.IntN(20))
		set := "hset " + k + some(" f%[1]d %[1]d", 300)
		return []string{
			"multi", set,
			pick(set, "hdel "+k+some(" f%d", 300), "hincrby "+k+field+" 1", "hsetnx "+k+field+" 1"),
			"exec",
			pick("hdel "+k+field, "hset "+k+field+" 2", "hincrbyfloat "+k+field+" 1", copies("h", k)),
			pick("hgetall "+k, "hkeys "+k, "hvals "+k, "hscan "+k+" 0"),
		}
	case 1:
		k, others := key("i"), key("i")+" "+key("i")
		return []string{
			"sadd " + k + some(" %d", 400),
			pick("srem "+k+some(" %d", 400), "sunionstore "+k+" "+others, copies("i", k), "smove "+others+" 1"),
			pick("smembers "+k, "sscan "+k+" 0", "sunion "+others, "sinter "+others, "sdiff "+others),
		}
	default:
		k := key("s")
		return []string{
			"sadd " + k + some(" %d", 20) + " first" + some(pick(" %d", " m%d"), 60),
			pick("srem "+k+some(pick(" %d", " m%d"), 60), copies("s", k)),
			pick("smembers "+k, "sscan "+k+" 0", "srandmember "+k+" 1000"),
		}
	}
}

func TestOrderSurvivesDumpAndRestore(t *testing.T) {
	overStores(t, func(t *testing.T, n *node) {
		s := n.session()
		for _, c := range []struct{ fill, read, want string }{
			{"hset k z 1 a 2 m 3 b 4 z 5", "hkeys", "[z a m b]"},
			{"sadd k 30 -2 100 4 -11", "smembers", "[-11 -2 4 30 100]"},
			{"sadd k gone 9 3 z a", "smembers", "[9 3 z a]"},
		} {
			n.run(s, "del k copy", c.fill, "srem k gone")
			dumped := n.reply(t, s, batchOf("dump k")).(string)
			n.serve(s, [][][]byte{{[]byte("restore"), []byte("copy"), []byte("0"), []byte(dumped)}})
			for _, key := range []string{" k", " copy"} {
				if got := fmt.Sprint(plain(n.reply(t, s, batchOf(c.read+key)))); got != c.want {
					t.Errorf("%s, then %s%s: %s, want %s", c.fill, c.read, key, got, c.want)
				}
			}
		}
	})
}
