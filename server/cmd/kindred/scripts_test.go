package main

import (
	"fmt"
	"testing"

	goredis "github.com/redis/go-redis/v9"
)

// askingScripts run on the keys p:0 to p:19, and declare one more.
var askingScripts = []struct {
	name, script, want string
	left               int // keys
}{
	{"remove by pattern", `return redis.call('del', unpack(redis.call('keys', 'p:*')))`, "20", 0},
	{"remove while scanning", `local cursor, n = '0', 0
		repeat
			local page = redis.call('scan', cursor, 'match', 'p:*', 'count', 3)
			cursor = page[1]
			for _, key in ipairs(page[2]) do n = n + redis.call('del', key) end
		until cursor == '0'
		return n`, "20", 0},
	{"take effect once", `return {redis.call('dbsize'), redis.call('incr', KEYS[1]), #redis.call('keys', 'p:*'), ` +
		`redis.call('incr', KEYS[1])}`, "[20 1 20 2]", 21},
	{"see own changes", `redis.call('del', 'p:1') redis.call('set', 'q:1', 1) redis.call('set', 'q:3', 1) return ` +
		`redis.call('keys', '?:[12]')`, "[p:2 q:1]", 21},
	{"ask by what was read", `local n = 0 for i = 0, 19 do n = n + #redis.call('keys', redis.call('get', 'p:' .. i) ` +
		`or 'none') end return n`, "20", 20},
	{"draw a key", `return redis.call('del', redis.call('randomkey'))`, "1", 19},
	{"count own changes", `redis.call('del', 'p:1', 'p:2') redis.call('set', 'q', 1) redis.call('set', 'p:3', 1)
		return redis.call('dbsize')`, "19", 19},
	{"write after a flush", `redis.call('flushdb') redis.call('set', 'new', 1) redis.call('append', 'p:1', 'x')
		return {redis.call('exists', 'p:2'), redis.call('get', 'p:1'), redis.call('dbsize')}`, "[0 x 2]", 2},
	{"flush last", `redis.call('set', 'new', 1) redis.call('flushall') return redis.call('dbsize')`, "0", 0},
	{"swap", `redis.call('swapdb', 0, 1) redis.call('set', 'new', 1) return redis.call('exists', 'p:1')`, "0", 1},
	{"count subscribers", `return redis.call('pubsub', 'numsub', 'news')`, "[news 0]", 20},
	{"catch errors", `for i = 1, 3 do local ok, n = pcall(redis.call, 'dbsize') if ok then return {i, n} end end`,
		"[1 20]", 20},
}

// Scripts may call commands that query other nodes: on their own, in transactions and in pipelines, even at a node that
// is not a replica of their keys.
func TestScriptsThatAskOtherNodes(t *testing.T) {
	t.Parallel()
	nodes := []*node{serve(t, t.TempDir())}
	c, ctx := goredis.NewClient(&goredis.Options{Addr: nodes[0].address(0), MaxRetries: -1, ReadTimeout: -1}),
		t.Context()
	defer c.Close()
	const fill = `for i = 0, 19 do redis.call('set', 'p:' .. i, 'p:' .. i) end return 1`
	for _, size := range []int{1, 4} {
		for len(nodes) < size {
			nodes = append(nodes, serve(t, t.TempDir(), joining(nodes[0])...))
		}
		awaitMembers(t, nodes...)
		for _, s := range askingScripts {
			for _, way := range []string{"alone", "in a transaction", "in a pipeline"} {
				p := c.Pipeline()
				p.Do(ctx, "QUORUM", "W", min(size, 3)) // DBSIZE counts each key at one replica
				p.FlushAll(ctx)
				p.Eval(ctx, fill, nil)
				if way != "in a pipeline" {
					if _, err := p.Exec(ctx); err != nil {
						t.Fatal(err)
					}
				}
				if way == "in a transaction" {
					p = c.TxPipeline()
				}
				got := p.Eval(ctx, s.script, []string{"declared"})
				_, err := p.Exec(ctx)
				left := len(c.Keys(ctx, "*").Val())
				if err != nil || fmt.Sprint(got.Val()) != s.want || left != s.left {
					t.Errorf("%d nodes, %s, %s: %v, %v, and %d keys are left; want %s and %d",
						size, s.name, way, got.Val(), err, left, s.want, s.left)
				}
			}
		}
	}
}

// Nodes forward a renamed command under its original name, which the console may not use.
func TestRenamedScriptKill(t *testing.T) {
	t.Parallel()
	flags := []string{"--rename-command", "SCRIPT", "hidden"}
	first := serve(t, t.TempDir(), flags...)
	second := serve(t, t.TempDir(), append(joining(first), flags...)...)
	awaitMembers(t, first, second)
	second.client().send(encode("EVAL", "while true do end", "0"))
	c := first.client()
	await(t, "the script is killed", func() bool { return c.do("hidden", "KILL") == "OK" })

	p, id := first.page(), dial(t, second.address(clusterPort)).do("CLUSTER", "MYID")
	p.want(200, "default", "session", `{}`)
	const commands = `["kindred.behalf","\u0002\u0000\u0000\u0000\u0000"],["SCRIPT","FLUSH"]]}]}`
	p.want(200, "only nodes", "run", `{"asks":[{"node":"`+id+`","commands":[`+commands)
	p.want(200, "unknown command 'SCRIPT'", "run", `{"asks":[{"node":"`+id+`","commands":[["PING"],`+commands)
}
