package data

import (
	"iter"
	"math"

	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
)

// infoStream is the stream of a subcommand of XINFO, which must exist. On failure it writes the error reply.
func infoStream(c *command.Call) (o *object.Object, ok bool) {
	o, ok = read(c, c.Key(2), object.Stream)
	if ok && o == nil {
		c.Fail(ErrNoKey)
		return nil, false
	}
	return o, ok
}

func infoInt(c *command.Call, name string, n int64) {
	c.Reply.BulkString(name)
	c.Reply.Int(n)
}

func infoString(c *command.Call, name, value string) {
	c.Reply.BulkString(name)
	c.Reply.BulkString(value)
}

// infoMaybe shows a number, or null when it is not known.
func infoMaybe(c *command.Call, name string, n int64, known bool) {
	c.Reply.BulkString(name)
	if known {
		c.Reply.Int(n)
		return
	}
	c.Reply.Null()
}

// defaultFull is how many entries XINFO STREAM FULL shows.
const defaultFull = 10

// XINFO STREAM key [FULL [COUNT count]]
func xInfoStream(c *command.Call) {
	o, ok := infoStream(c)
	if !ok {
		return
	}
	limit := int64(defaultFull)
	switch n := len(c.Args); {
	case n == 3:
		c.Reply.Map(10 + idempotenceFields(o))
		streamHead(c, o)
		infoInt(c, "groups", kind.CountGroups(o))
		firstEntry(c, "first-entry", kind.StreamEntries(o, kind.StreamID{}, kind.MaxStreamID))
		firstEntry(c, "last-entry", kind.StreamEntriesBack(o, kind.MaxStreamID, kind.StreamID{}))
		return
	case n != 4 && n != 6, !c.Is(3, "full"), n == 6 && !c.Is(4, "count"):
		c.FailSubcommand()
		return
	case n == 6:
		limit, ok = c.Int(5)
		if !ok {
			return
		}
		switch {
		case limit < 0:
			limit = defaultFull
		case limit == 0:
			limit = math.MaxInt64
		}
	}
	c.Reply.Map(9 + idempotenceFields(o))
	streamHead(c, o)
	c.Reply.BulkString("entries")
	writeEntries(c, kind.StreamEntries(o, kind.StreamID{}, kind.MaxStreamID), limit)
	c.Reply.BulkString("groups")
	fullGroups(c, o, limit)
}

// streamHead shows the facts that both forms of XINFO STREAM begin with.
func streamHead(c *command.Call, o *object.Object) {
	h, length := kind.HeadOf(o), kind.StreamLength(o)
	first, _ := kind.FirstEntry(o)
	infoInt(c, "length", length)
	block := kind.StreamBlock(o)
	blocks := (length + block - 1) / block // Redis has a radix tree of them
	infoInt(c, "radix-tree-keys", blocks)
	infoInt(c, "radix-tree-nodes", blocks+1)
	infoString(c, "last-generated-id", h.Last.String())
	infoString(c, "max-deleted-entry-id", h.MaxDeleted.String())
	infoInt(c, "entries-added", int64(h.Added()))
	infoString(c, "recorded-first-entry-id", first.String())
	idempotenceInfo(c, o)
}

// firstEntry shows the first of some entries, null when there is none.
func firstEntry(c *command.Call, name string, entries iter.Seq[kind.StreamEntry]) {
	c.Reply.BulkString(name)
	n, found := gather(c, func(add func()) {
		for entry := range entries {
			writeEntry(c, &entry, add)
			return
		}
	})
	if n == 0 {
		c.Reply.Null()
		return
	}
	first, _, _ := command.FirstReply(found)
	c.Reply.Raw(first)
}

// groupPosition shows how far a group has read.
func groupPosition(c *command.Call, o *object.Object, g *kind.StreamGroup) {
	infoString(c, "last-delivered-id", g.Last.String())
	infoMaybe(c, "entries-read", g.Read, g.Read != kind.EntriesUnknown)
	lag, known := g.Lag(o, kind.HeadOf(o))
	infoMaybe(c, "lag", lag, known)
}

// XINFO GROUPS key
func xInfoGroups(c *command.Call) {
	o, ok := infoStream(c)
	if !ok {
		return
	}
	n, found := gather(c, func(add func()) {
		for name, g := range kind.StreamGroups(o) {
			c.Reply.Map(6)
			infoString(c, "name", name)
			infoInt(c, "consumers", kind.CountConsumers(o, []byte(name)))
			infoInt(c, "pending", kind.OwnersOf(o, []byte(name)).Total())
			groupPosition(c, o, g)
			add()
		}
	})
	c.Reply.Array(n)
	c.Reply.Raw(found)
}

// XINFO CONSUMERS key group
func xInfoConsumers(c *command.Call) {
	o, ok := infoStream(c)
	if !ok {
		return
	}
	group := c.Args[3]
	if kind.GroupOf(o, group) == nil {
		noGroup(c, c.Args[2], group)
		return
	}
	pending := kind.OwnersOf(o, group).Counts().Owned
	now := c.Access.Now()
	n, found := gather(c, func(add func()) {
		for name, consumer := range kind.Consumers(o, group) {
			c.Reply.Map(4)
			infoString(c, "name", name)
			infoInt(c, "pending", pending[name])
			infoInt(c, "idle", max(0, now-consumer.Seen))
			inactive := int64(-1)
			if consumer.Active >= 0 {
				inactive = max(0, now-consumer.Active)
			}
			infoInt(c, "inactive", inactive)
			add()
		}
	})
	c.Reply.Array(n)
	c.Reply.Raw(found)
}

// fullGroups shows the groups as XINFO STREAM FULL does, with up to limit pending entries each.
func fullGroups(c *command.Call, o *object.Object, limit int64) {
	n, found := gather(c, func(add func()) {
		for name, g := range kind.StreamGroups(o) {
			t := kind.OwnersOf(o, []byte(name)).Counts()
			c.Reply.Map(7 + int(min(t.Released, 1)))
			infoString(c, "name", name)
			groupPosition(c, o, g)
			infoInt(c, "pel-count", t.Total)
			if t.Released > 0 { // clients of Redis 7 refuse fields that they do not know
				infoInt(c, "nacked-count", t.Released)
			}
			c.Reply.BulkString("pending")
			fullPending(c, o, []byte(name), limit)
			c.Reply.BulkString("consumers")
			fullConsumers(c, o, []byte(name), t, limit)
			add()
		}
	})
	c.Reply.Array(n)
	c.Reply.Raw(found)
}

// fullPending shows what is pending in a group.
func fullPending(c *command.Call, o *object.Object, group []byte, limit int64) {
	n, found := gather(c, func(add func()) {
		for id, p := range kind.PendingEntries(o, group, kind.StreamID{}) {
			c.Reply.Array(4)
			c.Reply.BulkString(id.String())
			c.Reply.BulkString(p.Consumer)
			c.Reply.Int(p.DeliveredAt())
			c.Reply.Int(int64(p.Deliveries))
			add()
			limit--
			if limit == 0 {
				return
			}
		}
	})
	c.Reply.Array(n)
	c.Reply.Raw(found)
}

// fullConsumers writes the consumers of a group, each with its first pending entries.
func fullConsumers(c *command.Call, o *object.Object, group []byte, t kind.PendingCounts, limit int64) {
	owners := kind.OwnersOf(o, group)
	n, found := gather(c, func(add func()) {
		for name, consumer := range kind.Consumers(o, group) {
			c.Reply.Map(5)
			infoString(c, "name", name)
			infoInt(c, "seen-time", consumer.Seen)
			infoInt(c, "active-time", consumer.Active)
			infoInt(c, "pel-count", t.Owned[name])
			c.Reply.BulkString("pending")
			left := min(t.Owned[name], limit)
			c.Reply.Array(int(left))
			for id, p := range owners.Entries([]byte(name), kind.StreamID{}) {
				if left--; left < 0 {
					break
				}
				c.Reply.Array(3)
				c.Reply.BulkString(id.String())
				c.Reply.Int(p.Delivered)
				c.Reply.Int(int64(p.Deliveries))
			}
			add()
		}
	})
	c.Reply.Array(n)
	c.Reply.Raw(found)
}
