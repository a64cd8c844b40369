package data

import (
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
)

// seenInterval is the minimum interval, in milliseconds, between updates of the seen time of a consumer that receives
// nothing. Without it, every poll would be a write.
const seenInterval = 1000

// entryLimit ends a reply that is being gathered, after the entry that reaches a count or a size. 0 is no limit.
type entryLimit struct{ count, bytes, taken int64 }

// readLimit parses the count at a position, and the size at another if the command has it.
func readLimit(c *command.Call, countAt, bytesAt int) (l entryLimit, ok bool) {
	switch l.count, ok = c.Int(countAt); {
	case ok && len(c.Args) > bytesAt+1:
		c.Fail(command.ErrSyntax)
		return l, false
	case ok && len(c.Args) > bytesAt:
		l.bytes, ok = c.Int(bytesAt)
	}
	return l, ok
}

// take counts an entry that was written, and reports whether another may follow.
func (l *entryLimit) take(c *command.Call) (more bool) {
	l.taken++
	return l.taken != l.count && (l.bytes == 0 || int64(len(c.Reply.Buf)) < l.bytes)
}

// kindred.xreadgroup key group consumer id|> count noack → the entries, null for no new ones
// kindred.xreadclaim key group consumer id|> count noack min-idle-time [bytes] → the same
func xReadGroupOne(c *command.Call) {
	key := c.Key(1)
	o, ok := read(c, key, object.Stream)
	if !ok {
		return
	}
	group, name := c.Args[2], c.Args[3]
	g := kind.GroupOf(o, group)
	if g == nil {
		noGroupToRead(c, c.Args[1], group)
		return
	}
	limit, ok := readLimit(c, 5, 8)
	if !ok {
		return
	}
	minIdle := int64(-1)
	if len(c.Args) > 7 {
		minIdle, ok = c.Int(7)
		if !ok {
			return
		}
	}
	if string(c.Args[4]) == ">" {
		deliver(c, o, g, limit, minIdle, string(c.Args[6]) == "1")
		return
	}
	after, ok := ID(c, 4)
	if !ok {
		return
	}
	noteNewConsumer(c, key, o, group, name, false)
	deliverAgain(c, key, o, after, limit)
}

// noteNewConsumer creates a consumer if needed and updates its seen time, and its active time if it was given entries.
func noteNewConsumer(c *command.Call, key object.Key, o *object.Object, group, name []byte, given bool) {
	now := c.Access.Now()
	consumer, created := kind.ConsumerOf(o, group, name), 0
	switch {
	case consumer == nil:
		consumer, created = &kind.Consumer{Active: -1}, 1
	case !given && now-consumer.Seen < seenInterval:
		return
	}
	consumer.Seen = now
	if given {
		consumer.Active = now
	}
	e := c.Access.Edit(key)
	kind.PutConsumer(e, group, name, *consumer)
	e.Count(created)
}

// deliver delivers a group's new entries to a consumer. Unless minIdle is negative it claims pending entries first, and
// each entry is followed by its idle time and its number of earlier deliveries.
func deliver(c *command.Call, o *object.Object, g *kind.StreamGroup, limit entryLimit, minIdle int64, noAck bool) {
	key, group, name := c.Key(1), c.Args[2], c.Args[3]
	d := &kind.Delivery{}
	n, found := gather(c, func(add func()) {
		var numbers []int64
		if minIdle >= 0 {
			if more := reclaim(c, o, minIdle, &limit, add); !more {
				return
			}
			numbers = []int64{0, 0}
		}
		d = kind.Deliver(o, g, func(entry *kind.StreamEntry) bool {
			writeEntryWith(c, entry, add, numbers...)
			return limit.take(c)
		})
	})
	noteNewConsumer(c, key, o, group, name, n > 0)
	if d.Changed() {
		d.Put(c.Access.Edit(key), group)
	}
	if n == 0 {
		c.Reply.NullArray()
		return
	}
	countChanges(c, key, 1)
	if !noAck {
		p := kind.Pending{Consumer: string(name), Delivered: c.Access.Now(), Deliveries: 1}
		d.PutPending(c.Access.Edit(key), group, p)
	}
	c.Reply.Array(n)
	c.Reply.Raw(found)
}

// deliverAgain delivers a consumer's pending entries after an ID. A deleted entry is null.
func deliverAgain(c *command.Call, key object.Key, o *object.Object, after kind.StreamID, limit entryLimit) {
	group, name := c.Args[2], c.Args[3]
	from, more := after.Next()
	n, found := gather(c, func(add func()) {
		if !more {
			return
		}
		for id, p := range kind.OwnersOf(o, group).Entries(name, from) {
			entry, ok := kind.EntryOf(o, id)
			if ok {
				writeEntry(c, &entry, add)
				p.Delivered = c.Access.Now()
				p.CountDelivery()
				kind.PutPending(c.Access.Edit(key), group, id, *p)
			} else {
				c.Reply.Array(2)
				c.Reply.BulkString(id.String())
				c.Reply.NullArray()
				add()
			}
			if !limit.take(c) {
				return
			}
		}
	})
	c.Reply.Array(n)
	c.Reply.Raw(found)
}
