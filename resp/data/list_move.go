package data

import (
	"slices"

	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
	"github.com/kindredkv/kindred/resp/command"
)

// A move between lists is one keyed command within a slot, and a transaction on both lists across slots. Only nodes of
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

const manyMoveUsage = "[((COUNT <count>|EXACTLY <count>) (OBO|BULK))]"

// listMove holds the arguments of a move.
type listMove struct {
	from, to kind.Side
	count    int64
	exact    bool // fewer elements than count are not moved
	bulk     bool // the elements keep their order; otherwise they move one by one
}

// parseListMove parses the ends in args, and options: [COUNT | EXACTLY count OBO | BULK].
func parseListMove(args, options [][]byte) (q listMove, failure string) {
	var ok bool
	q.from, q.to, ok = ends(args)
	q.count = 1
	if !ok || (len(options) != 0 && len(options) != 3) {
		return q, command.ErrSyntax
	}
	if len(options) == 0 {
		return q, ""
	}
	q.exact, q.bulk = command.EqualFold(options[0], "exactly"), command.EqualFold(options[2], "bulk")
	q.count, ok = wire.ParseInt(options[1])
	switch {
	case !q.exact && !command.EqualFold(options[0], "count"):
		return q, command.ErrSyntax
	case !ok || q.count < 1:
		return q, errCount
	case !q.bulk && !command.EqualFold(options[2], "obo"):
		return q, command.ErrSyntax
	}
	return q, ""
}

// LMOVE source destination LEFT|RIGHT LEFT|RIGHT and RPOPLPUSH source destination: the element.
func lMove(c *command.Call) {
	switch moved, ok := moveItems(c, nil); {
	case !ok:
	case len(moved) == 0:
		c.Reply.Null()
	default:
		c.Reply.Bulk(moved[0])
	}
}

// LMOVEM source destination LEFT|RIGHT LEFT|RIGHT [COUNT|EXACTLY count OBO|BULK]: the elements.
func lMoveMany(c *command.Call) {
	switch moved, ok := moveItems(c, c.Args[5:]); {
	case !ok:
	case len(moved) == 0:
		c.Reply.NullArray()
	default:
		bulks(c, moved)
	}
}

// moveItems moves elements from the first key to the second, and returns them in their new order.
func moveItems(c *command.Call, options [][]byte) (moved [][]byte, ok bool) {
	q, failure := parseListMove(c.Args, options)
	if failure != "" {
		c.Fail(failure)
		return nil, false
	}
	source, target := c.Key(1), c.Key(2)
	o, ok := readForUpdate(c, source, object.List)
	if !ok || o == nil || (q.exact && o.Count(object.List) < q.count) {
		return nil, ok
	}
	if _, ok = readForUpdate(c, target, object.List); !ok {
		return nil, false
	}
	e := c.Access.Edit(source)
	moved = kind.Pop(e, q.from, q.count)
	if len(moved) == 0 {
		return nil, true
	}
	if q.bulk && q.from == q.to {
		slices.Reverse(moved)
	}
	if source == target { // keeps its deadline, although it may be briefly empty
		kind.Push(e, q.to, moved...)
	} else {
		kind.End(e)
		pushed := begin(c, target)
		kind.Push(pushed, q.to, moved...)
		pushed.Count(0) // a moved element is one change
	}
	e.Count(len(moved))
	if q.to == kind.Left {
		slices.Reverse(moved)
	}
	return moved, true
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
