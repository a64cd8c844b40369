package data

import (
	"math"

	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/resp/command"
)

// APPEND key value
func appendTo(c *command.Call) {
	key := c.Key(1)
	o, ok := changeString(c, key)
	if !ok {
		return
	}
	size, more := kind.Length(o), c.Args[2]
	if o != nil && !fits(c, int64(size)+int64(len(more))) {
		return
	}
	if !c.Access.MayAllocate(int64(len(more))) {
		return
	}
	kind.Overwrite(c.Access.Edit(key), size, more)
	c.Reply.Int(int64(size + len(more)))
}

// SETRANGE key offset value
func setRange(c *command.Call) {
	offset, ok := c.Int(2)
	if !ok {
		return
	}
	if offset < 0 {
		c.Fail("ERR offset is out of range")
		return
	}
	key, part := c.Key(1), c.Args[3]
	o, ok := changeString(c, key)
	if !ok {
		return
	}
	size := kind.Length(o)
	if len(part) == 0 {
		c.Reply.Int(int64(size))
		return
	}
	if !fits(c, offset) || !fits(c, offset+int64(len(part))) { // the sum of two that fit does not wrap
		return
	}
	if !c.Access.MayAllocate(int64(len(part))) {
		return
	}
	kind.Overwrite(c.Access.Edit(key), int(offset), part)
	c.Reply.Int(max(int64(size), offset+int64(len(part))))
}

// INCR key
func incr(c *command.Call) { add(c, 1) }

// DECR key
func decr(c *command.Call) { add(c, -1) }

// INCRBY key increment
func incrBy(c *command.Call) {
	if delta, ok := c.Int(2); ok {
		add(c, delta)
	}
}

// DECRBY key decrement
func decrBy(c *command.Call) {
	delta, ok := c.Int(2)
	if !ok {
		return
	}
	if delta == math.MinInt64 {
		c.Fail("ERR decrement would overflow")
		return
	}
	add(c, -delta)
}

// add increments an integer. Increments made on several nodes at once add up.
func add(c *command.Call, delta int64) {
	key := c.Key(1)
	o, ok := changeString(c, key)
	if !ok {
		return
	}
	addition, shown, err := kind.Add(o, delta)
	if err != nil {
		FailErr(c, err)
		return
	}
	addition.Make(c.Access.Edit(key))
	c.Reply.Int(shown)
}

// INCRBYFLOAT key increment
func incrByFloat(c *command.Call) {
	key := c.Key(1)
	o, ok := changeString(c, key)
	if !ok {
		return
	}
	delta, ok := kind.ParseFloat(c.Args[2])
	if !ok {
		FailErr(c, kind.ErrNotFloat)
		return
	}
	addition, shown, err := kind.AddFloat(o, delta)
	if err != nil {
		FailErr(c, err)
		return
	}
	addition.Make(c.Access.Edit(key))
	c.Reply.Bulk(shown)
}

// FailErr replies with an error from a lower layer.
func FailErr(c *command.Call, err error) { c.Fail("ERR " + err.Error()) }
