package data

import (
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
)

// LMOVE and RPOPLPUSH are one keyed command within a slot, and a transaction on both lists across slots. Only nodes of
// protocol version 4 send kindred.end, kindred.push and kindred.take, the three parts of a move.

// ends returns the ends that a command pops from and pushes to. ok is false for invalid arguments.
func ends(args [][]byte) (from, to kind.Side, ok bool) {
	if len(args) == 3 { // RPOPLPUSH
		return kind.Right, kind.Left, true
	}
	from, ok = sideOf(args[3])
	if ok {
		to, ok = sideOf(args[4])
	}
	return from, to, ok
}

func sideOf(arg []byte) (side kind.Side, ok bool) {
	switch {
	case command.EqualFold(arg, "left"):
		return kind.Left, true
	case command.EqualFold(arg, "right"):
		return kind.Right, true
	default:
		return kind.Left, false
	}
}

// LMOVE source destination LEFT|RIGHT LEFT|RIGHT and RPOPLPUSH source destination, both keys in one slot: the element.
func lMove(c *command.Call) {
	from, to, ok := ends(c.Args)
	if !ok {
		c.Fail(command.ErrSyntax)
		return
	}
	source, target := c.Key(1), c.Key(2)
	o, ok := readForUpdate(c, source, object.List)
	if !ok {
		return
	}
	if o == nil {
		c.Reply.Null()
		return
	}
	_, ok = readForUpdate(c, target, object.List)
	if !ok {
		return
	}
	e := c.Access.Edit(source)
	for _, value := range kind.Pop(e, from, 1) {
		if source == target { // keeps its deadline, although it may be briefly empty
			kind.Push(e, to, value)
		} else {
			kind.End(e)
			pushed := begin(c, target)
			kind.Push(pushed, to, value)
			pushed.Count(0) // a move is one change
		}
		e.Count(1)
		c.Reply.Bulk(value)
	}
}

// kindred.end key LEFT|RIGHT → [spot, element], or null
func endOfList(c *command.Call) {
	side, ok := sideOf(c.Args[2])
	if !ok {
		c.Fail(command.ErrSyntax)
		return
	}
	o, ok := read(c, c.Key(1), object.List)
	if !ok {
		return
	}
	for it := range kind.Items(o, side, "") {
		c.Reply.Array(2)
		c.Reply.BulkString(string(it.SortKey))
		c.Reply.Bulk(it.Value())
		return
	}
	c.Reply.NullArray()
}

// kindred.push key LEFT|RIGHT element → spot
func pushForMove(c *command.Call) {
	side, ok := sideOf(c.Args[2])
	if !ok {
		c.Fail(command.ErrSyntax)
		return
	}
	key := c.Key(1)
	if _, ok := readForUpdate(c, key, object.List); ok {
		spot := kind.Push(begin(c, key), side, c.Args[3])
		c.Reply.BulkString(string(spot))
	}
}

// kindred.take key spot → 1, or 0 if no element has that position
func takeFromList(c *command.Call) {
	key := c.Key(1)
	o, ok := readForUpdate(c, key, object.List)
	if !ok {
		return
	}
	present := kind.HasItem(o, kind.SortKey(c.Args[2]))
	if present {
		kind.RemoveItem(c.Access.Edit(key), kind.SortKey(c.Args[2]))
		End(c, key)
	}
	replyFlag(c, present)
}
