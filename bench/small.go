package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/redis/go-redis/v9"
)

// smallKeys is the number of small collections of each kind.
const smallKeys = 1000

// smallCollections measures commands on keys of the size that programs mostly have. No command changes that size.
func (f *fleet) smallCollections() contest {
	var r round
	for _, line := range []string{
		"HGET hash:@ field-5", "HSET hash:@ field-5 @", "HGETALL hash:@", "LRANGE list:@ 0 9",
		"LMOVE list:@ list:@ LEFT RIGHT", "SISMEMBER set:@ member-7", "ZADD zset:@ @ member-7", "ZRANGE zset:@ 0 9",
		"PFCOUNT sketch:@",
	} {
		command := strings.Fields(strings.ReplaceAll(line, "@", "__rand_int__"))
		l := load{command: command, pipeline: 16, requests: 100_000, random: smallKeys}
		r = append(r, f.rateInBursts("requests /s, P16", command[0], 0, l))
	}
	c := contest{title: "Small collections", interleaved: true, rounds: []round{r}}
	for _, empty := range append(f.singleNodes("", 0), f.singleServer(f.servers[0])) {
		filled := empty
		filled.start = func() (*system, error) {
			s, err := empty.start()
			if err != nil {
				return nil, err
			}
			return s, fill(s.port, smallKeys, writeSmallCollections)
		}
		c.contestants = append(c.contestants, filled)
	}
	return c
}

// writeSmallCollections writes hashes of 40 fields, lists, sets and sorted sets of 60 members, and sketches of 200.
func writeSmallCollections(ctx context.Context, p redis.Pipeliner, from, to int) {
	elements := func(n int, format string) (all []any) {
		for i := range n {
			for word := range strings.FieldsSeq(fmt.Sprintf(format, i)) {
				all = append(all, word)
			}
		}
		return all
	}
	for i := from; i < to; i++ {
		n := fmt.Sprintf("%012d", i)
		p.HSet(ctx, "hash:"+n, elements(40, "field-%[1]d some-value-%[1]d")...)
		p.RPush(ctx, "list:"+n, elements(60, "item-%d")...)
		p.SAdd(ctx, "set:"+n, elements(60, "member-%d")...)
		p.Do(ctx, append([]any{"ZADD", "zset:" + n}, elements(60, "%[1]d member-%[1]d")...)...)
		p.PFAdd(ctx, "sketch:"+n, elements(200, "visitor-%d")...)
	}
}
