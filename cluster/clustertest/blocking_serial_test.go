package clustertest

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

var oneLetterKey = regexp.MustCompile(` ([abc])\b`)

// A change comes at each instant of a blocking pop. The pop must see the keys either before or after it.
func TestABlockingPopOfSerialKeysIsAtomic(t *testing.T) {
	for name, row := range map[string]struct {
		before, pop, wake, change string
		want                      []string
	}{
		"an earlier key is filled": {
			before: "rpush b old", pop: "blpop a b 1", change: "multi;lpush a new;lpush b new;exec",
			want: []string{"a new", "b old"},
		},
		"an earlier key is filled as the client wakes": {
			pop: "bzpopmin a b c 1", wake: "zadd b 2 old", change: "multi;zadd a 1 new;zadd b 1 new;exec",
			want: []string{"a new 1", "b old 2"},
		},
		"the element moves to an earlier key": {
			before: "rpush b x", pop: "brpop a b 0.001", change: "lmove b a left left", want: []string{"a x", "b x"},
		},
		"the key grows as the client wakes": {
			pop: "blmpop 1 1 a left count 2", wake: "rpush a old", change: "lpush a new",
			want: []string{"a new old", "a old"},
		},
		"two streams grow": {
			before: "xadd a 1 k v;xadd b 1 k v", pop: "xread block 1000 streams a b 0 0",
			change: "multi;xadd a 2 k v;xadd b 2 k v;exec",
			want:   []string{"a 1-0 k v 2-0 k v b 1-0 k v 2-0 k v", "a 1-0 k v b 1-0 k v"},
		},
		"two streams grow as the client blocks": {
			pop: "xread block 100 streams a b $ $", change: "multi;xadd a 1 k v;xadd b 1 k v;exec",
			want: []string{"(nil)", "a 1-0 k v b 1-0 k v"},
		},
		"the last entry changes": {
			before: "xadd a 1 k v", pop: "xread block 100 streams a +", change: "xadd a 2 k v",
			want: []string{"a 1-0 k v", "a 2-0 k v"},
		},
		"two streams grow for a consumer": {
			before: "xgroup create a g 0 mkstream;xgroup create b g 0 mkstream",
			pop:    "xreadgroup group g w block 1000 streams a b > >", change: "multi;xadd a 1 k v;xadd b 1 k v;exec",
			want: []string{"a 1-0 k v b 1-0 k v"},
		},
		"an earlier key gets another type": {
			pop: "bzmpop 1 2 a b max count 2", wake: "zadd b 1 old", change: "multi;set a v;zadd b 2 new;exec",
			want: []string{"(error) WRONGTYPE Operation against a key holding the wrong kind of value", "b old 1"},
		},
	} {
		for _, tag := range []string{"", "{t}"} {
			t.Run(name+tag, func(t *testing.T) {
				withSerialKeys(t, 3, func(t *testing.T, c *clients) {
					do := func(node int, line string) string {
						got, _ := c.repeat(node%3, 0, oneLetterKey.ReplaceAllString(cmp.Or(line, "ping"), " "+tag+"$1"))
						return strings.ReplaceAll(got, "{t}", "")
					}
					seen := map[string]bool{}
					for offset := time.Duration(0); offset < 16*roundTrip; offset += roundTrip / 4 {
						for node := range 3 {
							do(node, "del a b c")
							do(node, row.before)
							var changer sync.WaitGroup
							changer.Go(func() {
								if row.wake != "" {
									time.Sleep(30 * roundTrip) // fake time, in which the client blocks
									do(node+1, row.wake)
								}
								time.Sleep(offset) // fake time, which moves the change along the pop
								do(node+1, row.change)
							})
							time.Sleep(8 * roundTrip) // fake time, so that early changes precede the pop
							seen[do(node, row.pop)] = true
							changer.Wait()
						}
					}
					if got := slices.Sorted(maps.Keys(seen)); !slices.Equal(got, row.want) {
						t.Errorf("the replies were %q, want %q", got, row.want)
					}
				})
			})
		}
	}
}

// Such a node cannot write in a transaction, and forwards it.
func TestBlockingCommandsOnSerialKeysAtANodeWhoseClockWasAhead(t *testing.T) {
	withSerialKeys(t, 3, func(t *testing.T, c *clients) {
		c.Stop(0)
		c.SetClock(0, time.Hour)
		c.Start(0)
		time.Sleep(5 * time.Second) // fake time
		c.SetClock(0, 0)
		c.AwaitConnected()
		time.Sleep(5 * time.Second) // fake time, in which it reports itself as slow
		c.repeat(1, 0, "xgroup create a g 0 mkstream;xgroup create b g 0 mkstream")
		for _, row := range []struct{ wait, wake, want string }{
			{"blpop k l 1", "rpush l x", "l x"},
			{"xreadgroup group g w block 1000 streams a b > >", "xadd b 1 k v", "b 1-0 k v"},
			{"xread block 1000 streams a b $ $", "xadd b 2 k v", "b 2-0 k v"},
		} {
			reply := c.begin(0, row.wait)
			time.Sleep(50 * roundTrip) // fake time, in which the client blocks
			c.repeat(1, 0, row.wake)
			if got := <-reply; got != row.want {
				t.Errorf("%s: %q, want %q", row.wait, got, row.want)
			}
		}
	})
}
