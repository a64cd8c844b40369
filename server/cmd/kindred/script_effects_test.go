package main

import (
	"fmt"
	"strings"
	"sync"
	"testing"
)

// With several event loops, transactions end in another order than they commit.
func TestScriptsPublishInCommitOrder(t *testing.T) {
	t.Parallel()
	const clients, each = 16, 500
	n := serveOnManyThreads(t, "--notify-keyspace-events", "K$g")
	messages, events := n.client(), n.client()
	messages.do("SUBSCRIBE", "count")
	events.do("SUBSCRIBE", "__keyspace@0__:flag")
	const script = `local n = redis.call('incr', KEYS[1]) redis.call('publish', 'count', n)
		if n % 2 == 1 then redis.call('set', KEYS[2], 1) else redis.call('del', KEYS[2]) end`
	var all sync.WaitGroup
	for range clients {
		c := n.client()
		all.Go(func() {
			for range each {
				c.want("(nil)", "EVAL", script, "2", "n", "flag")
			}
		})
	}
	all.Wait()
	for i := 1; i <= clients*each; i++ {
		message, event := messages.next(), events.next()
		if message != fmt.Sprintf("[message count %d]", i) || strings.HasSuffix(event, " set]") != (i%2 == 1) {
			t.Fatalf("number %d: %s and %s", i, message, event)
		}
	}
}

// The trial run of a slow script reads its node's store, where this one would look for its element without end.
func TestSlowScriptOnANodeWithoutItsKey(t *testing.T) {
	t.Parallel()
	const find = `local i = 0 while redis.call('lindex', KEYS[1], i) ~= 'last' do i = i + 1 end
		for j = 1, 3e6 do end return i`
	nodes := threeNodes(t, "replicas 2")
	nodes[0].client().want("2", "RPUSH", "list", "first", "last")
	for _, n := range nodes {
		n.client().want("1", "EVAL", find, "1", "list")
	}
}

func TestEventsOfATransactionNameTheDatabaseOfTheirCommand(t *testing.T) {
	t.Parallel()
	n := serve(t, "", "--notify-keyspace-events", "KA")
	c, events := n.client(), n.client()
	events.do("PSUBSCRIBE", "__keyspace@*")
	c.all("MULTI\nSET before v\nSWAPDB 0 15\nSET after v\nEXEC")
	c.want("OK", "EVAL", "redis.call('swapdb', 0, 3) return redis.call('set', 'scripted', 'v')", "0")
	got := events.next() + events.next() + events.next()
	wantText(t, got, "@0__:before", "@0__:after", "@0__:scripted")
}
