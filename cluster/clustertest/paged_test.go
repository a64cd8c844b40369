package clustertest

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/transport/memnet"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// Transactions at a node that has no replica of their large keys.

const pagedElements = 5000

// withLargeKeys runs a test with a large key of each type under the tags {a} and {b}. far has no replica of {a}.
func withLargeKeys(t *testing.T, test func(t *testing.T, c *clients, far int)) {
	synctest.Test(t, func(t *testing.T) {
		c := newClients(t, DefaultConfig())
		defer c.Close()
		var members, pairs []string
		for i := range pagedElements {
			members = append(members, fmt.Sprintf("%060d", i))
			pairs = append(pairs, strconv.Itoa(i), members[i])
		}
		for _, tag := range []string{"{a}", "{b}"} {
			fill := [][]string{
				append([]string{"RPUSH", tag + "l"}, members...), append([]string{"SADD", tag + "s"}, members...),
				append([]string{"HSET", tag + "h"}, pairs...), append([]string{"ZADD", tag + "z"}, pairs...),
				{"SET", tag + "v", strings.Repeat(strings.Join(members, ""), 4)},
				{"XGROUP", "CREATE", tag + "x", "g", "0", "MKSTREAM"},
			}
			for i := range 500 {
				fill = append(fill, append([]string{"XADD", tag + "x", strconv.Itoa(i + 1)}, pairs[i:i+20]...))
			}
			c.pipeline(c.preferred(tag)[0], fill)
		}
		c.slowLinks(time.Millisecond)
		time.Sleep(15 * time.Second) // fake time, until latencies are known
		test(t, c, c.preferred("{a}")[4])
	})
}

// transact runs commands, in which '@' is a tag, in a transaction with another slot.
func (c *clients) transact(node int, tag, quorum, commands string) string {
	line := fmt.Sprintf("%s;MULTI;%s;INCR count-%s;EXEC", quorum, strings.ReplaceAll(commands, "@", tag), tag[1:2])
	return strings.ReplaceAll(fmt.Sprint(c.pipeline(node, commandsOf(line))), tag, "@")
}

var (
	smallOnLargeKeys = []string{
		"HINCRBY @h new 1;HGET @h 77;HDEL @h 78;HLEN @h", "HEXPIRE @h 9000 FIELDS 1 5;HPERSIST @h FIELDS 1 5",
		"LMOVE @l @l RIGHT LEFT;LSET @l 2000 x;LRANGE @l 1999 2001", "SADD @s x;SISMEMBER @s x;SCARD @s",
		"ZADD @z 2500.5 x;ZRANK @z x;ZPOPMIN @z;ZRANGE @z 2500 2501 BYSCORE",
		"XREADGROUP GROUP g c COUNT 1 STREAMS @x >;XACK @x g 1-0", "GETRANGE @v 600050 600070;EXPIRE @v 9000",
		"EVAL return(redis.call('rpop',KEYS[1])) 1 @l",
	}
	scansOfLargeKeys = []string{"LRANGE @l 0 -1", "ZRANGE @z 0 -1 REV", "SORT @s ALPHA", "BITCOUNT @v", "XRANGE @x - +"}
)

func TestTransactionsReadOnlyThePagesTheyNeed(t *testing.T) {
	for _, quorum := range []string{"PING", "QUORUM SERIAL"} {
		withLargeKeys(t, func(t *testing.T, c *clients, far int) {
			last := []string{"RENAME @h @other;HGET @other 9", "DEL @l;RPUSH @l x", "LRANGE @l 0 -1;HLEN @other"}
			for i, commands := range slices.Concat(smallOnLargeKeys, scansOfLargeKeys, last) {
				want := c.transact(c.preferred("{b}")[0], "{b}", quorum, commands)
				time.Sleep(time.Second) // fake time, until the network is quiet
				before, began := c.Net.Sent(), time.Now()
				if got := c.transact(far, "{a}", quorum, commands); got != want || strings.Contains(got, "error") {
					t.Errorf("%s: %.200s, want %.200s", commands, got, want)
				}
				sent, trips := c.Net.Sent()-before, time.Since(began)/(2*time.Millisecond)
				if (i < len(smallOnLargeKeys) && sent > 100_000) || trips > 60 {
					t.Errorf("%s, %s: %d bytes in %d round trips", quorum, commands, sent, trips)
				}
			}
		})
	}
}

// The link to the leader breaks while pages are read.
func TestATransactionThatMissesAPageRunsAgain(t *testing.T) {
	withLargeKeys(t, func(t *testing.T, c *clients, far int) {
		leader := c.Nodes[c.preferred("{a}")[0]]
		for _, commands := range slices.Concat(smallOnLargeKeys, scansOfLargeKeys) {
			for _, after := range []time.Duration{4500 * time.Microsecond, 6500 * time.Microsecond} {
				want := c.transact(c.preferred("{b}")[0], "{b}", "PING", commands)
				time.AfterFunc(after, func() { c.Net.CutBoth(c.Nodes[far].Host, leader.Host, memnet.Reset) })
				if got := c.transact(far, "{a}", "PING", commands); got != want {
					t.Errorf("%s: %.200s, want %.200s", commands, got, want)
				}
				c.Net.HealAll()
				c.AwaitConnected()
				time.Sleep(time.Second) // fake time, for the handover
			}
		}
	})
}

// A write that bypasses the lock, as anti-entropy may bring one, arrives in the middle of a scan.
func TestATransactionSeesOneVersionOfAllPages(t *testing.T) {
	withLargeKeys(t, func(t *testing.T, c *clients, far int) {
		key, store := object.Key{Name: "{a}l"}, c.Nodes[c.preferred("{a}")[0]].Store
		time.AfterFunc(15*time.Millisecond, func() {
			store.Do([]*engine.Task{{Slot: key.Slot(), Func: overwritesEnds{key}}}, func() {})
		})
		if got := c.transact(far, "{a}", "PING", "LRANGE @l 0 -1"); strings.Count(got, "changed") != 2 {
			t.Errorf("the transaction sees %d of two changes", strings.Count(got, "changed"))
		}
	})
}

type overwritesEnds struct{ key object.Key }

func (o overwritesEnds) Run(access *engine.Access) {
	cells := access.Raw(o.key).Whole().Cells
	for _, i := range []int{10, len(cells) - 1} {
		access.Edit(o.key).Put(cells[i].Name, []byte("changed"))
	}
}
