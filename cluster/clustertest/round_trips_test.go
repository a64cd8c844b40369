package clustertest

import (
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"
)

const roundTrip = time.Millisecond

// withDistantNodes runs a test on three nodes that are roundTrip apart, and whose slots have leaders.
func withDistantNodes(t *testing.T, test func(*testing.T, *clients)) {
	withCoordinators(t, 3, func(t *testing.T, c *clients) {
		c.slowLinks(roundTrip / 2)
		time.Sleep(12 * time.Second) // fake time, after which a plain SET need not read first
		c.repeat(0, 50, "<incr warm#;>")
		test(t, c)
	})
}

func flat(replies []string) string {
	return strings.Join(strings.Fields(strings.Join(replies, " ")), " ")
}

var repeatedPart = regexp.MustCompile(`<.*?>`)

// repeatParts returns a line in which each <part> occurs n times, with # counting them.
func repeatParts(pattern string, n int) string {
	return repeatedPart.ReplaceAllStringFunc(pattern, func(part string) (all string) {
		for i := range n {
			all += strings.ReplaceAll(part[1:len(part)-1], "#", itoa(i))
		}
		return all
	})
}

// repeat sends a pipeline with its parts repeated.
func (c *clients) repeat(node, n int, pattern string) (replies string, rounds int) {
	line, began := repeatParts(pattern, n), time.Now()
	replies = flat(c.pipeline(node, commandsOf(strings.TrimSuffix(line, ";"))))
	return replies, int(time.Since(began) / roundTrip)
}

func TestBlockingPopsCheckTheirKeysTogether(t *testing.T) {
	for _, row := range []struct {
		fill, pop, want string
		keys, rounds    int
	}{
		{"lpush z x", "brpop< q#> z 1", "z x", 40, 8},
		{"lpush z x", "brpop< q#> z 1", "z x", 150, 16},
		{"zadd z 1 x", "bzpopmin< q#> z 1", "z x 1", 40, 8},
		{"lpush q7 x;set q8 1;lpush q9 y", "brpop< q#> 1", "q7 x", 40, 8},
		{"set q8 1;lpush q9 y", "brpop< q#> 1", "(error) WRONGTYPE", 40, 4},
		{"ping", "brpop< q#> 0.001", "(nil)", 40, 4},
	} {
		withDistantNodes(t, func(t *testing.T, c *clients) {
			c.repeat(1, 0, row.fill)
			if got, rounds := c.repeat(0, row.keys, row.pop); !strings.HasPrefix(got, row.want) || rounds > row.rounds {
				t.Errorf("%+v: %q in %d round trips", row, got, rounds)
			}
		})
	}
}

func TestMixedPipelinesShareRoundTrips(t *testing.T) {
	const n, incr = 32, "eval return(redis.call('incr',KEYS[1])) 1 k#"
	for _, row := range []struct {
		pipeline, each string
		rounds         int
	}{
		{incr + ";get k#", "(integer) 1 1", 9},
		{"multi;" + incr + ";exec", "OK QUEUED (integer) 1", 7},
		{"multi;set k# v;sadd s #;exec;get k#", "OK QUEUED QUEUED OK (integer) 1 v", 9},
		{"mset a# 1 b# 1;expire a# 9", "OK (integer) 1", 9},
		{"set a# 1;rename a# b#", "OK OK", 9},
		{"mget warm# b#;ttl warm#", "1 (nil) (integer) -1", 3},
		{"xread streams s# 0", "(nil)", 1},
	} {
		withDistantNodes(t, func(t *testing.T, c *clients) {
			got, rounds := c.repeat(0, n, "<"+row.pipeline+";>")
			if got+" " != strings.Repeat(row.each+" ", n) || rounds > row.rounds {
				t.Errorf("%+v: %q in %d round trips", row, got, rounds)
			}
		})
	}
}

// Twelve clients use the keys of one queue, and take different times between a reply and their next script.
func TestClientsOfANodeShareTheirTurnAtLocks(t *testing.T) {
	const clientCount, calls = 12, 20
	const incr = "eval redis.call('incr',KEYS[1])redis.call('incr',KEYS[2])redis.call('incr',KEYS[3]) 3 "
	for _, row := range []struct {
		keys   string
		nodes  int // that have clients
		rounds int // for one call of all clients
	}{
		{"{q}a {q}b {q}c", 1, 5},
		{"{q}a {q}b {q}c", 3, 9},
		{"a b c", 1, 10},
		{"a b c", 3, 24},
	} {
		t.Run(row.keys, func(t *testing.T) {
			withDistantNodes(t, func(t *testing.T, c *clients) {
				began := time.Now()
				var running sync.WaitGroup
				for i := range clientCount {
					running.Go(func() {
						for range calls {
							time.Sleep(time.Duration(i) * roundTrip / 100) // fake time
							c.repeat(i%row.nodes, 0, incr+row.keys)
						}
					})
				}
				running.Wait()
				rounds := int(time.Since(began) / roundTrip / calls)
				if got, _ := c.repeat(0, 0, "mget "+row.keys); got != "240 240 240" || rounds > row.rounds {
					t.Errorf("%+v: %q, and a call takes %d round trips", row, got, rounds)
				}
			})
		})
	}
}
