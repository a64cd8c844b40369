package data

import (
	"math"

	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
)

// HGET key field
func hGet(c *command.Call) {
	if o, ok := readField(c, c.Key(1), c.Args[2]); ok {
		fieldOrNull(c, o, c.Args[2])
	}
}

const ErrFieldConflict = "CONFLICT the field has concurrent values: see SIBLINGS … FIELD, settle with RESOLVE … FIELD"

// readField is read for some fields of a hash. It may fail with a conflict if one of them has siblings.
func readField(c *command.Call, key object.Key, fields ...[]byte) (o *object.Object, ok bool) {
	o, ok = read(c, key, object.Hash)
	if ok {
		ok = settledFields(c, o, fields...)
	}
	return o, ok
}

func settledFields(c *command.Call, o *object.Object, fields ...[]byte) bool {
	if !c.Settings.ConflictError {
		return true
	}
	for _, field := range fields {
		if kind.FieldConflicted(o, field) {
			c.Fail(ErrFieldConflict)
			return false
		}
	}
	return true
}

func fieldOrNull(c *command.Call, o *object.Object, field []byte) {
	if value, ok := kind.Field(o, field); ok {
		c.Reply.Bulk(value)
		return
	}
	c.Reply.Null()
}

// HMGET key field [field ...]
func hMGet(c *command.Call) {
	o, ok := readField(c, c.Key(1), c.Args[2:]...)
	if !ok {
		return
	}
	start := len(c.Reply.Buf)
	fields := c.Args[2:]
	length := func(i int) int {
		value, _ := kind.Field(o, fields[i])
		return len(value)
	}
	c.Reply.Array(len(fields))
	for i, field := range fields {
		fieldOrNull(c, o, field)
		if c.WillBeTooLong(start, i+1, len(fields), length) {
			return
		}
	}
}

// HEXISTS key field
func hExists(c *command.Call) {
	if o, ok := read(c, c.Key(1), object.Hash); ok {
		replyFlag(c, kind.HasField(o, c.Args[2]))
	}
}

// HSTRLEN key field
func hStrLen(c *command.Call) {
	if o, ok := readField(c, c.Key(1), c.Args[2]); ok {
		value, _ := kind.Field(o, c.Args[2])
		c.Reply.Int(int64(len(value)))
	}
}

// HLEN key
func hLen(c *command.Call) {
	if o, ok := read(c, c.Key(1), object.Hash); ok {
		c.Reply.Int(count(o, object.Hash))
	}
}

// HGETALL key
func hGetAll(c *command.Call) {
	fields(c, true, true, c.Reply.Map)
}

// HKEYS key
func hKeys(c *command.Call) {
	fields(c, true, false, c.Reply.Array)
}

// HVALS key
func hVals(c *command.Call) {
	fields(c, false, true, c.Reply.Array)
}

// fields replies with the names, values or both of all fields.
func fields(c *command.Call, names, values bool, header func(n int)) {
	o, ok := read(c, c.Key(1), object.Hash)
	if !ok {
		return
	}
	if o == nil {
		header(0)
		return
	}
	if c.Settings.ConflictError && values {
		for el := range kind.All(o, object.Hash) {
			if el.Conflicted(o) {
				c.Fail(ErrFieldConflict)
				return
			}
		}
	}
	replyList(c, exactCount(o, object.Hash), header, func(add func()) {
		for el := range kind.All(o, object.Hash) {
			field(c, o, &el, names, values)
			add()
		}
	})
}

// conflicted reports whether a field has siblings and must be reported as a conflict.
func conflicted(c *command.Call, o *object.Object, el *kind.Element) bool {
	return c.Settings.ConflictError && el.Conflicted(o)
}

func field(c *command.Call, o *object.Object, el *kind.Element, names, values bool) {
	if names {
		c.Reply.BulkString(el.Name)
	}
	if values {
		c.Reply.Bulk(el.Value(o))
	}
}

// HSCAN key cursor [MATCH pattern] [COUNT count] [NOVALUES]
func hScan(c *command.Call) {
	start, conflict := len(c.Reply.Buf), false
	scanOf(c, object.Hash, 2, func(o *object.Object, el kind.Element, named bool) {
		conflict = conflict || (!named && conflicted(c, o, &el))
		field(c, o, &el, true, !named)
	})
	if conflict {
		c.Reply.Buf = c.Reply.Buf[:start]
		c.Fail(ErrFieldConflict)
	}
}

// HRANDFIELD key [count [WITHVALUES]]
func hRandField(c *command.Call) {
	if len(c.Args) == 2 {
		randomElement(c, object.Hash, math.MaxInt)
		return
	}
	n, ok := randomCount(c, 2)
	if !ok {
		return
	}
	values := len(c.Args) == 4 && c.Is(3, "withvalues")
	switch {
	case len(c.Args) > 3 && !values:
		c.Fail(command.ErrSyntax)
		return
	case values && n > math.MaxInt64/2: // the reply would be twice as long
		c.Fail(errOutOfRange)
		return
	}
	randomFields(c, n, values)
}

// randomFields replies with n distinct random fields, or with -n fields that may repeat.
func randomFields(c *command.Call, n int64, values bool) {
	o, ok := read(c, c.Key(1), object.Hash)
	if !ok {
		return
	}
	pairs := values && c.Reply.Proto == 3
	conflict := false
	found, ok := gatherDrawn(c, func(add func() bool) {
		if o == nil {
			return
		}
		for el := range kind.Draw(c.Rand(), o, object.Hash, max(n, -n), n < 0) {
			conflict = values && conflicted(c, o, &el)
			if conflict {
				return
			}
			if pairs {
				c.Reply.Array(2)
			}
			field(c, o, &el, true, values)
			if !add() {
				return
			}
		}
	})
	if !ok {
		return
	}
	if conflict {
		c.Fail(ErrFieldConflict)
		return
	}
	if values && !pairs {
		found.n *= 2
	}
	c.Reply.Array(found.n)
	found.send(c)
}
