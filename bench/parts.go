package main

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

// partCommands are on a part of a string, or on its key. __key__ and __middle__ stand for what depends on the string.
var partCommands = []string{
	"SETBIT __key__ __middle__ 1", "BITFIELD __key__ INCRBY u8 __middle__ 1", "SETRANGE __key__ __middle__ part", "APPEND __key__ part",
	"GETBIT __key__ __middle__", "GETRANGE __key__ 5000 5100", "EXPIRE __key__ 1000", "TTL __key__", "TYPE __key__", "EXISTS __key__",
}

// stringAt is a string of a server.
type stringAt struct {
	client *redis.Client
	size   int
}

// measureParts prints how long commands on a part of a string take, by the length of the string.
func (f *fleet) measureParts(w io.Writer) error {
	for _, begin := range []func() error{f.startRedis, f.startKindred} {
		if err := begin(); err != nil {
			return err
		}
	}
	const little = 10_000
	large, times := 100_000_000, 300
	if f.short {
		large, times = 1_000_000, 10
	}
	ours, theirs := redis.NewClient(&redis.Options{Addr: fmt.Sprint("127.0.0.1:", f.kindred.port)}), redis.NewClient(&redis.Options{Addr: fmt.Sprint("127.0.0.1:", f.redis.port)})
	defer ours.Close()
	defer theirs.Close()
	all := []stringAt{{ours, little}, {ours, large}, {theirs, large}}
	for _, at := range all {
		if err := at.client.Set(context.Background(), fmt.Sprint("string:", at.size), strings.Repeat("x", at.size), 0).Err(); err != nil {
			return err
		}
	}
	fmt.Fprintf(w, "| a string of | %d bytes, µs | %d bytes, µs | ratio | %d bytes, redis-server, µs |\n|---|--:|--:|--:|--:|\n", little, large, large)
	for _, command := range partCommands {
		took := make([][]float64, len(all))
		for range times {
			for i, at := range all {
				one, err := at.timeOf(command)
				if err != nil {
					return err
				}
				took[i] = append(took[i], one)
			}
		}
		first, second := median(took[0]), median(took[1])
		fmt.Fprintf(w, "| %s | %.0f | %.0f | %.2f | %.0f |\n", strings.Fields(command)[0], first, second, second/first, median(took[2]))
	}
	return nil
}

// timeOf is how long one command takes, in microseconds.
func (at stringAt) timeOf(command string) (float64, error) {
	var args []any
	for _, word := range strings.Fields(strings.NewReplacer("__key__", fmt.Sprint("string:", at.size), "__middle__", fmt.Sprint(at.size/2)).Replace(command)) {
		args = append(args, word)
	}
	begin := time.Now()
	err := at.client.Do(context.Background(), args...).Err()
	return float64(time.Since(begin).Nanoseconds()) / 1000, err
}
