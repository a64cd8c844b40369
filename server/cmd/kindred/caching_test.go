package main

import (
	"context"
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/redis/rueidis"
)

// TestClientSideCaching runs a library's client-side cache at one node while other clients write and a node dies.
func TestClientSideCaching(t *testing.T) {
	t.Parallel()
	const file = "secret nobody-knows\nreplicas 3\n"
	nodes := []*node{serveFile(t, file)}
	for range 2 {
		nodes = append(nodes, serveFile(t, file, joining(nodes[0])...))
	}
	awaitMembers(t, nodes...)
	cache, err := rueidis.NewClient(rueidis.ClientOption{
		InitAddress: []string{nodes[0].address(0)}, ForceSingleClient: true,
	})
	if err != nil {
		t.Fatal(err)
	}
	defer cache.Close()
	get := func(key string) (value string, kept bool) {
		t.Helper()
		reply := cache.DoCache(context.Background(), cache.B().Get().Key(key).Cache(), time.Hour)
		value, err := reply.ToString()
		if err != nil && !rueidis.IsRedisNil(err) {
			t.Fatalf("GET %s: %v", key, err)
		}
		return value, reply.IsCacheHit()
	}
	const keys = 30
	hits := 0
	write := func(from, to int, writers ...*client) {
		for i := from; i < to; i++ {
			key, value := fmt.Sprint("key", i%keys), strconv.Itoa(i)
			writers[i%len(writers)].want("OK", "SET", key, value)
			await(t, key+" is read again", func() bool {
				got, _ := get(key)
				return got == value
			})
			if _, kept := get(key); kept {
				hits++
			}
		}
	}
	writers := []*client{nodes[0].client(), nodes[1].client(), nodes[2].client()}
	write(0, 300, writers...)
	wantScriptsTracked(t, cache)
	nodes[2].kill()
	write(300, 600, writers[:2]...)
	if hits == 0 {
		t.Error("nothing was kept")
	}
	t.Logf("%d of 600 second reads were answered by the library", hits)
	writers[1].want("OK", "FLUSHALL")
	for i := range keys {
		await(t, "all is forgotten", func() bool {
			got, _ := get(fmt.Sprint("key", i))
			return got == ""
		})
	}
}

// wantScriptsTracked caches the result of a script, and changes its key with another, which may run at the coordinator.
func wantScriptsTracked(t *testing.T, cache rueidis.Client) {
	for i := range 60 {
		key, value := fmt.Sprint("scripted", i%10), strconv.Itoa(i)
		set := cache.B().Eval().Script("return redis.call('set', KEYS[1], ARGV[1])").Numkeys(1).Key(key).Arg(value)
		if err := cache.Do(t.Context(), set.Build()).Error(); err != nil {
			t.Fatal(err)
		}
		await(t, key+" is read again", func() bool {
			get := cache.B().EvalRo().Script("return redis.call('get', KEYS[1])").Numkeys(1).Key(key)
			got, _ := cache.DoCache(t.Context(), get.Cache(), time.Hour).ToString()
			return got == value
		})
	}
}
