package data

import (
	"math"

	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
)

// SADD key member [member ...]: the number of new members. An existing member is added again, so that it wins over a
// concurrent removal.
func sAdd(c *command.Call) {
	key := c.Key(1)
	if _, ok := readForUpdate(c, key, object.Set); !ok {
		return
	}
	before, e := touches(c, key), begin(c, key)
	e.Expect(len(c.Args) - 2)
	added := int64(0)
	for _, member := range c.Args[2:] {
		if kind.AddMember(e, member) {
			added++
		}
	}
	if added == 0 {
		e.MarkRedundant(before)
	}
	e.Count(int(added))
	c.Reply.Int(added)
}

// SREM key member [member ...]: the number of members removed.
func sRem(c *command.Call) {
	key := c.Key(1)
	o, ok := readForUpdate(c, key, object.Set)
	if !ok {
		return
	}
	removed := int64(0)
	for _, member := range c.Args[2:] {
		// Start the edit only for an existing member, because an edit must not be empty.
		if !kind.HasMember(o, member) {
			continue
		}
		if kind.RemoveMember(c.Access.Edit(key), member) {
			removed++
		}
	}
	End(c, key)
	countChanges(c, key, removed)
	c.Reply.Int(removed)
}

// SCARD key
func sCard(c *command.Call) {
	if o, ok := read(c, c.Key(1), object.Set); ok {
		c.Reply.Int(count(o, object.Set))
	}
}

// SISMEMBER key member [XX]: with XX, -1 if the key does not exist.
func sIsMember(c *command.Call) {
	xx := len(c.Args) == 4 && command.EqualFold(c.Args[3], "xx")
	if len(c.Args) > 3 && !xx {
		c.Fail(command.WrongArity(c.Spec()))
		return
	}
	switch o, ok := read(c, c.Key(1), object.Set); {
	case !ok:
	case xx && o == nil:
		c.Reply.Int(-1)
	default:
		replyFlag(c, kind.HasMember(o, c.Args[2]))
	}
}

// SMISMEMBER key member [member ...]
func sMIsMember(c *command.Call) {
	o, ok := read(c, c.Key(1), object.Set)
	if !ok {
		return
	}
	c.Reply.Array(len(c.Args) - 2)
	for _, member := range c.Args[2:] {
		replyFlag(c, kind.HasMember(o, member))
	}
}

// SMEMBERS key
func sMembers(c *command.Call) {
	o, ok := read(c, c.Key(1), object.Set)
	if !ok {
		return
	}
	replyList(c, exactCount(o, object.Set), c.Reply.Set, func(add func()) {
		if o == nil {
			return
		}
		for el := range kind.All(o, object.Set) {
			c.Reply.BulkString(el.Name)
			add()
		}
	})
}

// SSCAN key cursor [MATCH pattern] [COUNT count]
func sScan(c *command.Call) {
	scanOf(c, object.Set, 1, func(_ *object.Object, el kind.Element, _ bool) { c.Reply.BulkString(el.Name) })
}

// SRANDMEMBER key [count]
func sRandMember(c *command.Call) {
	switch {
	case len(c.Args) == 2:
		randomElement(c, object.Set, longestDrawn(c))
		return
	case len(c.Args) > 3:
		c.Fail(command.ErrSyntax)
		return
	}
	n, ok := randomCount(c, 2)
	if !ok {
		return
	}
	o, ok := read(c, c.Key(1), object.Set)
	if !ok {
		return
	}
	found, ok := gatherDrawn(c, func(add func() bool) {
		if o == nil {
			return
		}
		for el := range kind.Draw(c.Rand(), o, object.Set, max(n, -n), n < 0) {
			c.Reply.BulkString(el.Name)
			if !add() {
				return
			}
		}
	})
	if !ok {
		return
	}
	c.Reply.Array(found.n)
	found.send(c)
}

// SPOP key [count]
func sPop(c *command.Call) {
	n, single, ok := popCount(c)
	if !ok {
		return
	}
	key := c.Key(1)
	o, ok := read(c, key, object.Set)
	if !ok {
		return
	}
	if single && o == nil {
		c.Reply.Null()
		return
	}
	popped := pop(c, key, o, n)
	if !single {
		c.Reply.Set(len(popped))
	}
	for _, member := range popped {
		c.Reply.BulkString(member)
	}
}

// pop removes up to n random members of a set.
func pop(c *command.Call, key object.Key, o *object.Object, n int64) (popped []string) {
	if o == nil || n == 0 {
		return nil
	}
	for el := range kind.Draw(c.Rand(), o, object.Set, min(n, math.MaxInt32), false) {
		popped = append(popped, string([]byte(el.Name)))
	}
	e := c.Access.Edit(key)
	for _, member := range popped {
		kind.RemoveMember(e, []byte(member))
	}
	kind.End(e)
	e.Count(len(popped))
	return popped
}

// SMOVE source destination member, both keys in one slot.
func sMove(c *command.Call) {
	from, to, member := c.Key(1), c.Key(2), c.Args[3]
	source, ok := readForUpdate(c, from, object.Set)
	if !ok {
		return
	}
	if source == nil {
		c.Reply.Int(0)
		return
	}
	_, ok = readForUpdate(c, to, object.Set)
	if !ok {
		return
	}
	present := kind.HasMember(source, member)
	if present && from != to {
		kind.RemoveMember(c.Access.Edit(from), member)
		End(c, from)
		before := touches(c, to)
		if !kind.AddMember(begin(c, to), member) {
			markRedundant(c, to, before)
		}
	}
	replyFlag(c, present)
}
