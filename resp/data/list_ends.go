package data

import (
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
	"github.com/kindredkv/kindred/resp/command"
)

// LPUSH and RPUSH key element [element ...]: the length of the list.
func pushed(side kind.Side) func(*command.Call) {
	return func(c *command.Call) {
		key := c.Key(1)
		if o, ok := readForUpdate(c, key, object.List); ok {
			push(c, key, o, side, c.Args[2:]...)
		}
	}
}

// LPUSHX and RPUSHX key element [element ...]: the length of the list, or 0 if it does not exist.
func pushedIfExists(side kind.Side) func(*command.Call) {
	return func(c *command.Call) {
		key := c.Key(1)
		o, ok := readForUpdate(c, key, object.List)
		switch {
		case !ok:
		case o == nil:
			c.Reply.Int(0)
		default:
			push(c, key, o, side, c.Args[2:]...)
		}
	}
}

func push(c *command.Call, key object.Key, o *object.Object, side kind.Side, values ...[]byte) {
	e := begin(c, key)
	kind.Push(e, side, values...)
	e.Count(len(values))
	c.Reply.Int(count(o, object.List) + int64(len(values)))
}

// LPOP and RPOP key [count]: an element, or with a count an array of them.
func popped(side kind.Side) func(*command.Call) {
	return func(c *command.Call) {
		n, single := int64(1), len(c.Args) == 2
		if len(c.Args) > 3 {
			c.Fail(command.WrongArity(c.Spec()))
			return
		}
		if !single {
			var ok bool
			n, ok = wire.ParseInt(c.Args[2])
			if !ok || n < 0 {
				c.Fail(command.ErrPositive)
				return
			}
		}
		key := c.Key(1)
		o, ok := readForUpdate(c, key, object.List)
		switch {
		case !ok:
		case o == nil && single:
			c.Reply.Null()
		case o == nil:
			c.Reply.NullArray()
		case single:
			e := c.Access.Edit(key)
			if value, ok := kind.PopOne(e, side); ok {
				c.Reply.Bulk(value)
				e.Count(1)
			}
			kind.End(e)
		default:
			bulks(c, popEnd(c, key, side, n))
		}
	}
}

// popEnd removes up to n elements from an end of a list that exists.
func popEnd(c *command.Call, key object.Key, side kind.Side, n int64) [][]byte {
	if n == 0 {
		return nil
	}
	e := c.Access.Edit(key)
	values := kind.Pop(e, side, n)
	kind.End(e)
	e.Count(len(values))
	return values
}

// bulks replies with an array.
func bulks(c *command.Call, values [][]byte) {
	c.Reply.Array(len(values))
	for _, v := range values {
		c.Reply.Bulk(v)
	}
}

// LLEN key
func lLen(c *command.Call) {
	if o, ok := read(c, c.Key(1), object.List); ok {
		c.Reply.Int(count(o, object.List))
	}
}

// LMPOP numkeys key [key ...] LEFT|RIGHT [COUNT count], all keys in one slot: the first key that is a list, and
// elements of it.
func lMPop(c *command.Call) {
	q, failure := parseMultiPop(c.Args[1:], listSides)
	if failure != "" {
		c.Fail(failure)
		return
	}
	for i := 2; i < 2+q.keys; i++ {
		key := c.Key(i)
		o, ok := readForUpdate(c, key, object.List)
		if !ok {
			return
		}
		if o != nil {
			c.Reply.Array(2)
			c.Reply.Bulk(c.Args[i])
			bulks(c, popEnd(c, key, kind.Side(q.last), q.count))
			return
		}
	}
	c.Reply.NullArray()
}
