package data

import (
	"errors"

	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
)

// HSET key field value [field value ...]: the number of fields that are new.
func hSet(c *command.Call) {
	if added, ok := setFields(c); ok {
		c.Reply.Int(added)
	}
}

// HMSET key field value [field value ...]
func hMSet(c *command.Call) {
	if _, ok := setFields(c); ok {
		c.Reply.SimpleString("OK")
	}
}

func setFields(c *command.Call) (added int64, ok bool) {
	if len(c.Args)%2 != 0 {
		c.Fail(command.WrongArity(c.Spec()))
		return 0, false
	}
	key := c.Key(1)
	_, ok = readForUpdate(c, key, object.Hash)
	if !ok {
		return 0, false
	}
	e := begin(c, key)
	e.Expect(len(c.Args)/2 - 1)
	for i := 2; i < len(c.Args); i += 2 {
		kind.BeginField(e, c.Args[i], c.Access.ExpiryTime())
		if kind.SetField(e, c.Args[i], c.Args[i+1]) {
			added++
		}
	}
	e.Count(len(c.Args)/2 - 1)
	return added, true
}

// beginField is begin for a change of one field.
func beginField(c *command.Call, key object.Key, field []byte) *object.Edit {
	e := begin(c, key)
	kind.BeginField(e, field, c.Access.ExpiryTime())
	return e
}

// HSETNX key field value
func hSetNX(c *command.Call) {
	key := c.Key(1)
	o, ok := readForUpdate(c, key, object.Hash)
	if !ok {
		return
	}
	taken := kind.HasField(o, c.Args[2])
	if !taken {
		kind.SetField(beginField(c, key, c.Args[2]), c.Args[2], c.Args[3])
	}
	replyFlag(c, !taken)
}

// HDEL key field [field ...]: the number of fields removed.
func hDel(c *command.Call) {
	key := c.Key(1)
	o, ok := readForUpdate(c, key, object.Hash)
	if !ok {
		return
	}
	removed := int64(0)
	for _, field := range c.Args[2:] {
		// Start the edit only for an existing field, because an edit must not be empty.
		if !kind.HasField(o, field) {
			continue
		}
		if kind.RemoveField(c.Access.Edit(key), field) {
			removed++
		}
	}
	End(c, key)
	countChanges(c, key, removed)
	c.Reply.Int(removed)
}

// HINCRBY key field increment. Increments made on several nodes at once add up.
func hIncrBy(c *command.Call) {
	delta, ok := c.Int(3)
	if !ok {
		return
	}
	key, field := c.Key(1), c.Args[2]
	o, ok := readForUpdate(c, key, object.Hash)
	if !ok {
		return
	}
	if !settledFields(c, o, field) {
		return
	}
	addition, shown, err := kind.AddToField(o, field, delta)
	if err != nil {
		failField(c, err)
		return
	}
	addition.MakeInField(beginField(c, key, field), field)
	c.Reply.Int(shown)
}

// HINCRBYFLOAT key field increment
func hIncrByFloat(c *command.Call) {
	delta, ok := kind.ParseFloat(c.Args[3])
	if !ok {
		FailErr(c, kind.ErrNotFloat)
		return
	}
	if delta.IsInf() {
		c.Fail("ERR value is NaN or Infinity")
		return
	}
	key, field := c.Key(1), c.Args[2]
	o, ok := readForUpdate(c, key, object.Hash)
	if !ok {
		return
	}
	if !settledFields(c, o, field) {
		return
	}
	addition, shown, err := kind.AddFloatToField(o, field, delta)
	if err != nil {
		failField(c, err)
		return
	}
	addition.MakeInField(beginField(c, key, field), field)
	c.Reply.Bulk(shown)
}

// failField writes the error reply for an invalid field value.
func failField(c *command.Call, err error) {
	switch {
	case errors.Is(err, kind.ErrNotInteger):
		c.Fail("ERR hash value is not an integer")
	case errors.Is(err, kind.ErrNotFloat):
		c.Fail("ERR hash value is not a float")
	default:
		FailErr(c, err)
	}
}
