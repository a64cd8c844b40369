package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

// value has the size that redis-benchmark writes.
var value = strings.Repeat("x", 100)

// numbered returns a key name in redis-benchmark's format.
func numbered(i int) string { return fmt.Sprintf("key:%012d", i) }

func connect(port int) *redis.Client {
	return redis.NewClient(&redis.Options{Addr: fmt.Sprint("127.0.0.1:", port), ReadTimeout: time.Minute})
}

func flushAll(s *system) error {
	c := connect(s.port)
	return errors.Join(c.FlushAll(context.Background()).Err(), c.Close())
}

// A writer queues the commands for the items from one number up to another.
type writer func(ctx context.Context, p redis.Pipeliner, from, to int)

// fill writes n items in pipelines. A read of a missing key is no error.
func fill(port, n int, write writer) error {
	const atOnce = 1000
	c, ctx := connect(port), context.Background()
	defer c.Close()
	for from := 0; from < n; from += atOnce {
		p := c.Pipeline()
		write(ctx, p, from, min(n, from+atOnce))
		commands, err := p.Exec(ctx)
		for i := 0; i < len(commands) && (err == nil || err == redis.Nil); i++ {
			err = commands[i].Err()
		}
		if err != nil && err != redis.Nil {
			return err
		}
	}
	return nil
}

func writeKeys(ctx context.Context, p redis.Pipeliner, from, to int) {
	for i := from; i < to; i++ {
		p.Set(ctx, numbered(i), value, 0)
	}
}

// randomValue returns a value that does not compress.
func randomValue() []byte {
	random := make([]byte, len(value))
	for i := range random {
		random[i] = byte(rand.Uint32())
	}
	return random
}

func writeRandomKeys(ctx context.Context, p redis.Pipeliner, from, to int) {
	for i := from; i < to; i++ {
		p.Set(ctx, numbered(i), randomValue(), 0)
	}
}

func writeRandomFields(ctx context.Context, p redis.Pipeliner, from, to int) {
	var fields []any
	for i := from; i < to; i++ {
		fields = append(fields, numbered(i), randomValue())
	}
	for some := range slices.Chunk(fields, 200) {
		p.HSet(ctx, "hash", some...)
	}
}

// writeHashes writes hashes of five fields with 16-byte values.
func writeHashes(ctx context.Context, p redis.Pipeliner, from, to int) {
	v := value[:16]
	for i := from; i < to; i++ {
		p.HSet(ctx, numbered(i), "name", v, "mail", v, "city", v, "plan", v, "seen", v)
	}
}

var collectionKinds = []string{"hash", "set", "zset", "list"}

// writeMembers writes to the collection prefix:kind. Members are named like redis-benchmark's __rand_int__.
func writeMembers(prefix, kind string) writer {
	command := map[string]string{"hash": "HSET", "set": "SADD", "zset": "ZADD", "list": "RPUSH"}[kind]
	return func(ctx context.Context, p redis.Pipeliner, from, to int) {
		args := []any{command, prefix + ":" + kind}
		for i := from; i < to; i++ {
			name := fmt.Sprintf("%012d", i)
			switch kind {
			case "hash":
				args = append(args, name, value)
			case "set":
				args = append(args, name)
			case "zset":
				args = append(args, i, name)
			case "list":
				args = append(args, value)
			}
		}
		p.Do(ctx, args...)
	}
}

// fillCollections creates a collection of each kind with n elements, under keys with the given prefix.
func fillCollections(port int, prefix string, n int) error {
	return fill(port, n, func(ctx context.Context, p redis.Pipeliner, from, to int) {
		for _, kind := range collectionKinds {
			writeMembers(prefix, kind)(ctx, p, from, to)
		}
	})
}
