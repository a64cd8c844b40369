package data

import (
	"iter"
	"maps"
	"slices"
	"strconv"

	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
)

// XACK key group id [id ...]: the number of entries that were pending.
func xAck(c *command.Call) {
	key, group := c.Key(1), c.Args[2]
	o, ok := readForUpdate(c, key, object.Stream)
	if !ok {
		return
	}
	if kind.GroupOf(o, group) == nil {
		c.Reply.Int(0)
		return
	}
	ids, ok := ids(c, 3)
	if !ok {
		return
	}
	slices.SortFunc(ids, kind.StreamID.Compare)
	ids = slices.DeleteFunc(slices.Compact(ids), func(id kind.StreamID) bool {
		return kind.PendingOf(o, group, id) == nil
	})
	if len(ids) > 0 {
		kind.RemovePending(c.Access.Edit(key), group, ids...)
	}
	countChanges(c, c.Key(1), len(ids))
	c.Reply.Int(int64(len(ids)))
}

// groupOf is the stream of argument 1 when it has the group of argument 2. On failure it writes the error reply.
func groupOf(
	c *command.Call, lookup func(*command.Call, object.Key, object.Kind) (*object.Object, bool),
) (o *object.Object, g *kind.StreamGroup, ok bool) {
	o, ok = lookup(c, c.Key(1), object.Stream)
	if !ok {
		return nil, nil, false
	}
	g = kind.GroupOf(o, c.Args[2])
	if g == nil {
		c.Fail("NOGROUP No such key '" + string(c.Args[1]) + "' or consumer group '" + string(c.Args[2]) + "'")
		return nil, nil, false
	}
	return o, g, true
}

// XPENDING key group [[IDLE milliseconds] start end count [consumer]].
func xPending(c *command.Call) {
	if len(c.Args) == 3 {
		if o, _, ok := groupOf(c, read); ok {
			pendingSummary(c, o)
		}
		return
	}
	if len(c.Args) < 6 || len(c.Args) > 9 {
		c.Fail(command.ErrSyntax)
		return
	}
	at, idle, ok := 3, int64(0), true
	if c.Is(3, "idle") {
		idle, ok = c.Int(4)
		if !ok {
			return
		}
		at = 5
		if len(c.Args) < 8 {
			c.Fail(command.ErrSyntax)
			return
		}
	}
	limit, ok := c.Int(at + 2)
	if !ok {
		return
	}
	start, ok := rangeStart(c, at)
	if !ok {
		return
	}
	end, ok := rangeEnd(c, at+1)
	if !ok {
		return
	}
	o, _, ok := groupOf(c, read)
	if !ok {
		return
	}
	entries := kind.PendingEntries(o, c.Args[2], start)
	if at+3 < len(c.Args) {
		entries = kind.OwnersOf(o, c.Args[2]).Entries(c.Args[at+3], start)
	}
	pendingRange(c, entries, end, max(0, limit), idle)
}

// pendingSummary replies with the number of pending entries, the first and the last ID, and the number for each
// consumer.
func pendingSummary(c *command.Call, o *object.Object) {
	t := kind.OwnersOf(o, c.Args[2]).Counts()
	c.Reply.Array(4)
	c.Reply.Int(t.Total)
	if t.Total == 0 {
		c.Reply.Null()
		c.Reply.Null()
		c.Reply.NullArray()
		return
	}
	first, last := kind.PendingBounds(o, c.Args[2])
	c.Reply.BulkString(first.String())
	c.Reply.BulkString(last.String())
	c.Reply.Array(len(t.Owned))
	for _, name := range slices.Sorted(maps.Keys(t.Owned)) {
		c.Reply.Array(2)
		c.Reply.BulkString(name)
		c.Reply.BulkString(strconv.FormatInt(t.Owned[name], 10))
	}
}

type pendingEntries = iter.Seq2[kind.StreamID, *kind.Pending]

// pendingRange replies with pending entries: ID, consumer, milliseconds since the last delivery, number of deliveries.
func pendingRange(c *command.Call, entries pendingEntries, end kind.StreamID, limit, idle int64) {
	n, found := gather(c, func(add func()) {
		for id, p := range entries {
			if limit == 0 || end.Before(id) {
				return
			}
			since := max(0, c.Access.Now()-p.Delivered)
			if since < idle && !p.Released() {
				continue
			}
			if p.Released() {
				since = -1
			}
			c.Reply.Array(4)
			c.Reply.BulkString(id.String())
			c.Reply.BulkString(p.Consumer)
			c.Reply.Int(since)
			c.Reply.Int(int64(p.Deliveries))
			add()
			limit--
		}
	})
	c.Reply.Array(n)
	c.Reply.Raw(found)
}
