package data

import (
	"iter"

	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
)

// XLEN key
func xLen(c *command.Call) {
	if o, ok := read(c, c.Key(1), object.Stream); ok {
		c.Reply.Int(kind.StreamLength(o))
	}
}

// XRANGE key start end [COUNT count]
func xRange(c *command.Call) { streamRange(c, 2, 3, kind.StreamEntries) }

// XREVRANGE key end start [COUNT count]
func xRevRange(c *command.Call) {
	streamRange(c, 3, 2, func(o *object.Object, start, end kind.StreamID) iter.Seq[kind.StreamEntry] {
		return kind.StreamEntriesBack(o, end, start)
	})
}

// streamRange replies with the entries between two arguments.
func streamRange(
	c *command.Call, first, last int, entries func(
		o *object.Object, start, end kind.StreamID,
	) iter.Seq[kind.StreamEntry],
) {
	start, ok := rangeStart(c, first)
	if !ok {
		return
	}
	end, ok := rangeEnd(c, last)
	if !ok {
		return
	}
	limit := int64(-1)
	for i := 4; i < len(c.Args); i += 2 {
		if i+1 == len(c.Args) || !c.Is(i, "count") {
			c.Fail(command.ErrSyntax)
			return
		}
		limit, ok = c.Int(i + 1)
		if !ok {
			return
		}
		limit = max(0, limit)
	}
	o, ok := read(c, c.Key(1), object.Stream)
	switch {
	case !ok:
	case o == nil:
		c.Reply.Array(0)
	case limit == 0:
		c.Reply.NullArray()
	default:
		writeEntries(c, entries(o, start, end), limit)
	}
}

// writeEntries replies with up to limit entries, any number when it is negative.
func writeEntries(c *command.Call, entries iter.Seq[kind.StreamEntry], limit int64) {
	replyList(c, -1, c.Reply.Array, func(add func()) {
		left := limit
		for entry := range entries {
			writeEntry(c, &entry, add)
			left--
			if left == 0 {
				return
			}
		}
	})
}

// writeEntry appends what a stream has under an ID, and calls add for each entry. More than one is rare, see
// kind.StreamEntry.
func writeEntry(c *command.Call, entry *kind.StreamEntry, add func()) { writeEntryWith(c, entry, add) }

// writeEntryWith is writeEntry with numbers after the fields.
func writeEntryWith(c *command.Call, entry *kind.StreamEntry, add func(), numbers ...int64) {
	id := entry.ID.Append(make([]byte, 0, kind.MaxIDText))
	for _, fields := range entry.AppendAll(make([]kind.EntryFields, 0, 1)) {
		c.Reply.Array(2 + len(numbers))
		c.Reply.Bulk(id)
		c.Reply.Array(fields.Len())
		for v := range fields.All {
			c.Reply.Bulk(v)
		}
		for _, n := range numbers {
			c.Reply.Int(n)
		}
		add()
	}
}
