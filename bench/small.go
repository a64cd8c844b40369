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
	return f.collections("Small collections", smallKeys, 100_000, writeSmallCollections,
		"HGET hash:@ field-5", "HSET hash:@ field-5 @", "HGETALL hash:@", "LRANGE list:@ 0 9",
		"LMOVE list:@ list:@ LEFT RIGHT", "SISMEMBER set:@ member-7", "ZADD zset:@ @ member-7", "ZRANGE zset:@ 0 9",
		"PFCOUNT sketch:@")
}

// mediumCollections measures commands on many keys that each have a tree, such as timelines.
func (f *fleet) mediumCollections() contest {
	return f.collections("Medium collections", 10_000/f.part, 200_000, writeMediumCollections,
		"HGET hash:@ field-5", "HSET hash:@ field-5 @", "LRANGE list:@ 0 9", "RPUSH list:@ "+mediumValue, "LPOP list:@",
		"ZADD zset:@ @ member-@", "ZREVRANGE zset:@ 0 9", "ZPOPMIN zset:@")
}

// collections measures commands on so many keys of each kind. An @ in a command is a random number of a key.
func (f *fleet) collections(title string, keys, requests int, write writer, commands ...string) contest {
	var r round
	for _, line := range commands {
		command := strings.Fields(strings.ReplaceAll(line, "@", "__rand_int__"))
		l := load{command: command, pipeline: 16, requests: requests, random: keys}
		r = append(r, f.rateInBursts("requests /s, P16", command[0], 0, l))
	}
	c := contest{title: title, interleaved: true, peers: []peer{redis8Peer}, rounds: []round{r}}
	for _, empty := range append(f.singleNodes("", 0), f.singleServer(f.servers[0])) {
		filled := empty
		filled.start = func() (*system, error) {
			s, err := empty.start()
			if err != nil {
				return nil, err
			}
			return s, fill(s.port, keys, write)
		}
		c.contestants = append(c.contestants, filled)
	}
	return c
}

// writeSmallCollections writes hashes of 40 fields, lists, sets and sorted sets of 60 members, and sketches of 200.
func writeSmallCollections(ctx context.Context, p redis.Pipeliner, from, to int) {
	for i := from; i < to; i++ {
		n := fmt.Sprintf("%012d", i)
		p.HSet(ctx, "hash:"+n, elements(40, "field-%[1]d some-value-%[1]d")...)
		p.RPush(ctx, "list:"+n, elements(60, "item-%d")...)
		p.SAdd(ctx, "set:"+n, elements(60, "member-%d")...)
		p.Do(ctx, append([]any{"ZADD", "zset:" + n}, elements(60, "%[1]d member-%[1]d")...)...)
		p.PFAdd(ctx, "sketch:"+n, elements(200, "visitor-%d")...)
	}
}

var mediumValue = strings.Repeat("v", 100)

// writeMediumCollections writes hashes of 150 fields, lists of 100 elements, and sorted sets of 200 members.
func writeMediumCollections(ctx context.Context, p redis.Pipeliner, from, to int) {
	hash, list := elements(150, "field-%[1]d %030[1]d"), elements(100, "%0100d")
	zset := elements(200, "%[1]d0 member-%[1]d")
	for i := from; i < to; i++ {
		n := fmt.Sprintf("%012d", i)
		p.HSet(ctx, "hash:"+n, hash...)
		p.RPush(ctx, "list:"+n, list...)
		p.Do(ctx, append([]any{"ZADD", "zset:" + n}, zset...)...)
	}
}

// elements returns the words of a format for each number below n.
func elements(n int, format string) (all []any) {
	for i := range n {
		for word := range strings.FieldsSeq(fmt.Sprintf(format, i)) {
			all = append(all, word)
		}
	}
	return all
}
