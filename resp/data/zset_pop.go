package data

import (
	"slices"

	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
)

// ZPOPMIN key [count]
func zPopMin(c *command.Call) { popOne(c, false) }

// ZPOPMAX key [count]
func zPopMax(c *command.Call) { popOne(c, true) }

func popOne(c *command.Call, greatest bool) {
	n, single, ok := popCount(c)
	if !ok {
		return
	}
	key := c.Key(1)
	o, ok := readForUpdate(c, key, object.ZSet)
	if !ok {
		return
	}
	if single {
		popSingle(c, key, o, greatest)
		return
	}
	writePopped(c, popScored(c, key, o, n, greatest))
}

// popSingle pops without a count. The reply is one pair, which is not nested in RESP3 either.
func popSingle(c *command.Call, key object.Key, o *object.Object, greatest bool) {
	rank := int64(0)
	if greatest {
		rank = -1
	}
	s, found := kind.SortKeyAt(o, object.ZSet, rank)
	if !found {
		c.Reply.Array(0)
		return
	}
	c.Access.PrefetchPops(key, greatest)
	c.Reply.Array(2)
	c.Reply.BulkString(s.Member())
	c.Reply.Double(s.Score())
	removeScored(c, key, []kind.SortKey{s})
}

// popScored removes up to n members with the lowest or highest scores from a sorted set.
func popScored(c *command.Call, key object.Key, o *object.Object, n int64, greatest bool) (popped []kind.SortKey) {
	popped = slices.Collect(kind.Between(o, object.ZSet, kind.AllSortKeys, greatest, 0, n))
	removeScored(c, key, popped)
	return popped
}

// writePopped replies with members and their scores.
func writePopped(c *command.Call, popped []kind.SortKey) {
	pairs(c, len(popped), true)
	for _, s := range popped {
		pair(c, s.Member(), s.Score())
	}
}

// writeScored is writePopped with the pairs nested in RESP2 too.
func writeScored(c *command.Call, members []kind.SortKey) {
	c.Reply.Array(len(members))
	for _, s := range members {
		c.Reply.Array(2)
		c.Reply.BulkString(s.Member())
		c.Reply.Double(s.Score())
	}
}

// ZMPOP numkeys key [key ...] MIN | MAX [COUNT count], all keys in one slot: from the first that is not empty.
func zMPop(c *command.Call) {
	q, failure := parseMultiPop(c.Args[1:], scoreSides)
	if failure != "" {
		c.Fail(failure)
		return
	}
	for i := 2; i < 2+q.keys; i++ {
		key := c.Key(i)
		o, ok := readForUpdate(c, key, object.ZSet)
		if !ok {
			return
		}
		if o != nil {
			c.Reply.Array(2)
			c.Reply.Bulk(c.Args[i])
			if q.count == 1 {
				c.Access.PrefetchPops(key, q.last)
			}
			writeScored(c, popScored(c, key, o, q.count, q.last))
			return
		}
	}
	c.Reply.NullArray()
}
