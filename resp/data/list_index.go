package data

import (
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
)

const errNoIndex = "ERR index out of range"

// LINDEX key index
func lIndex(c *command.Call) {
	o, ok := read(c, c.Key(1), object.List)
	if !ok {
		return
	}
	if o == nil {
		c.Reply.Null()
		return
	}
	index, ok := c.Int(2)
	if !ok {
		return
	}
	if it, ok := kind.ItemAt(o, index); ok {
		c.Reply.Bulk(it.Value())
		return
	}
	c.Reply.Null()
}

// LRANGE key start stop
func lRange(c *command.Call) {
	start, ok := c.Int(2)
	if !ok {
		return
	}
	stop, ok := c.Int(3)
	if !ok {
		return
	}
	o, ok := read(c, c.Key(1), object.List)
	if !ok {
		return
	}
	start, n := span(count(o, object.List), start, stop)
	if n == 0 {
		c.Reply.Array(0)
		return
	}
	replyList(c, n, c.Reply.Array, func(add func()) {
		kind.EachValue(o, start, n, func(value []byte) bool {
			c.Reply.Bulk(value)
			add()
			return true
		})
	})
}

// span returns the first index and the length of a range whose negative indexes count from the end.
func span(length, start, stop int64) (first, n int64) {
	if start < 0 {
		start = max(0, start+length)
	}
	if stop < 0 {
		stop += length
	}
	stop = min(stop, length-1)
	if start > stop {
		return start, 0
	}
	return start, stop - start + 1
}

// LSET key index element
func lSet(c *command.Call) {
	key := c.Key(1)
	o, ok := readForUpdate(c, key, object.List)
	if !ok {
		return
	}
	if o == nil {
		c.Fail(ErrNoKey)
		return
	}
	index, ok := c.Int(2)
	if !ok {
		return
	}
	it, ok := kind.ItemAt(o, index)
	if !ok {
		c.Fail(errNoIndex)
		return
	}
	kind.SetItem(c.Access.Edit(key), it.SortKey, c.Args[3])
	c.Reply.SimpleString("OK")
}

// LTRIM key start stop
func lTrim(c *command.Call) {
	start, ok := c.Int(2)
	if !ok {
		return
	}
	stop, ok := c.Int(3)
	if !ok {
		return
	}
	key := c.Key(1)
	o, ok := readForUpdate(c, key, object.List)
	if !ok {
		return
	}
	length := count(o, object.List)
	if first, n := span(length, start, stop); n < length {
		e := c.Access.Edit(key)
		kind.Trim(e, first, n)
		kind.End(e)
		e.Count(int(length - n))
	} else if o != nil {
		c.Access.Edit(key).Signal() // as in Redis
	}
	c.Reply.SimpleString("OK")
}
