package data

import (
	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
)

// GET key
func get(c *command.Call) {
	if o, ok := readString(c, c.Key(1)); ok {
		valueOrNull(c, o)
	}
}

// MGET key [key ...]: null for keys that hold something else.
func mGet(c *command.Call) {
	start := len(c.Reply.Buf)
	c.Reply.Array(len(c.Args) - 1)
	length := func(i int) int {
		if o := c.Access.Object(c.Key(1 + i)); o != nil && o.Kind() == object.String {
			return kind.Length(o)
		}
		return 0
	}
	for i := 1; i < len(c.Args); i++ {
		o := c.Lookup(c.Key(i))
		if o != nil && o.Kind() != object.String {
			o = nil
		}
		if o != nil && c.Settings.ConflictError && kind.Conflicted(o) {
			c.Reply.Buf = c.Reply.Buf[:start]
			c.Fail(ErrConflict)
			return
		}
		if o == nil {
			c.Reply.Null()
			continue
		}
		c.Reply.Bulk(kind.Value(o))
		if c.WillBeTooLong(start, i, len(c.Args)-1, length) {
			return
		}
	}
}

// STRLEN key
func strLen(c *command.Call) {
	if o, ok := readString(c, c.Key(1)); ok {
		c.Reply.Int(int64(kind.Length(o)))
	}
}

// GETRANGE key start end, both included and counted from the end when negative.
func getRange(c *command.Call) {
	start, ok := c.Int(2)
	if !ok {
		return
	}
	end, ok := c.Int(3)
	if !ok {
		return
	}
	o, ok := readString(c, c.Key(1))
	if !ok {
		return
	}
	size := int64(kind.Length(o))
	if start < 0 && end < 0 && start > end {
		c.Reply.BulkString("")
		return
	}
	start, end = fromEnd(start, size), min(fromEnd(end, size), size-1)
	if start > end {
		c.Reply.BulkString("")
		return
	}
	replySubstring(c, o, int(start), int(end)+1)
}

// fromEnd resolves a negative index against size, and clamps the result at 0.
func fromEnd(i, size int64) int64 {
	if i < 0 {
		i += size
	}
	return max(0, i)
}

// GETDEL key
func getDel(c *command.Call) {
	key := c.Key(1)
	o, ok := readString(c, key)
	if !ok {
		return
	}
	valueOrNull(c, o)
	if o != nil {
		kind.Clear(c.Access.Edit(key))
	}
}

// GETSET key value
func getSet(c *command.Call) {
	key := c.Key(1)
	o, ok := readString(c, key)
	if !ok {
		return
	}
	valueOrNull(c, o)
	kind.Set(c.Access.Edit(key), c.Args[2], false)
}

// getExMode: without an option GETEX only reads. With a time that may have passed it removes the key, and would not
// find it when run again.
func getExMode(args [][]byte) cluster.Mode {
	o, ok := parseSet(args, 2, forGetEx)
	switch {
	case !ok || len(args) == 2:
		return reads
	case o.unit.absolute():
		return changes
	default:
		return repeatable
	}
}

// GETEX key [EX seconds | PX milliseconds | EXAT seconds | PXAT milliseconds | PERSIST]
func getEx(c *command.Call) {
	options, ok := parseSet(c.Args, 2, forGetEx)
	if !ok {
		c.Fail(command.ErrSyntax)
		return
	}
	key := c.Key(1)
	o, ok := readString(c, key)
	if !ok {
		return
	}
	if o == nil {
		c.Reply.Null()
		return
	}
	at := object.NoDeadline
	if options.unit != noUnit {
		at, ok = setDeadline(c, options.expire, options.unit)
		if !ok {
			return
		}
	}
	valueOrNull(c, o)
	switch {
	case options.unit.absolute() && at <= c.Access.ExpiryTime():
		kind.Clear(c.Access.Edit(key))
	case options.unit != noUnit, options.persist && o.Deadline() != object.NoDeadline:
		c.Access.Edit(key).SetDeadline(at)
	}
}
