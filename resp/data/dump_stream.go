package data

import (
	"bytes"

	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/rdb"
)

// dumpedStream converts a stream to Redis's model: one entry per ID, and every owner of a pending entry is a consumer
// of the group.
func dumpedStream(o *object.Object) *rdb.Contents {
	h := kind.HeadOf(o)
	s := &rdb.Stream{Last: rdb.ID(h.Last), MaxDeleted: rdb.ID(h.MaxDeleted)}
	s.Added = max(h.Added(), uint64(kind.StreamLength(o)))
	for name, g := range kind.StreamGroups(o) {
		s.Groups = append(s.Groups, dumpedGroup(o, name, g))
	}
	s.Idempotence = dumpedIdempotence(o)
	return &rdb.Contents{Kind: rdb.StreamKind, Stream: s, Entries: func(yield func(rdb.Entry) bool) {
		for entry := range kind.StreamEntries(o, kind.StreamID{}, kind.MaxStreamID) {
			all := entry.AppendAll(make([]kind.EntryFields, 0, 1))
			if len(all) > 0 && !yield(rdb.Entry{ID: rdb.ID(entry.ID), Values: all[len(all)-1].Values()}) {
				return
			}
		}
	}}
}

// dumpedIdempotence is nil for a stream that has never used it, which any Redis can load.
func dumpedIdempotence(o *object.Object) *rdb.Idempotence {
	m, used := kind.IdempotenceOf(o)
	if !used {
		return nil
	}
	out := &rdb.Idempotence{Duration: m.Duration, MaxSize: m.MaxSize, Added: m.Added, Duplicates: m.Duplicates}
	for message := range m.Messages(o, 0) {
		if n := len(out.Producers); n == 0 || !bytes.Equal(out.Producers[n-1].Name, message.Producer) {
			out.Producers = append(out.Producers, rdb.Producer{Name: message.Producer})
		}
		p := &out.Producers[len(out.Producers)-1]
		p.Messages = append(p.Messages, rdb.Message{IID: message.IID, ID: rdb.ID(message.ID)})
	}
	return out
}

// restoreIdempotence stores the state of a stream's producers, unless it is that of a stream that has never had any.
func restoreIdempotence(e *object.Edit, from *rdb.Idempotence) {
	if from == nil {
		return
	}
	m, _ := kind.IdempotenceOf(nil)
	unused := m
	m.Duration, m.MaxSize, m.Added, m.Duplicates = from.Duration, from.MaxSize, from.Added, from.Duplicates
	if m == unused && len(from.Producers) == 0 {
		return
	}
	m.Restore(e, func(yield func(kind.Message) bool) {
		for _, p := range from.Producers {
			for _, message := range p.Messages {
				if !yield(kind.Message{Producer: p.Name, IID: message.IID, ID: kind.StreamID(message.ID)}) {
					return
				}
			}
		}
	})
}

func dumpedGroup(o *object.Object, name string, g *kind.StreamGroup) rdb.Group {
	out := rdb.Group{Name: []byte(name), Last: rdb.ID(g.Last), Read: g.Read}
	at := make(map[string]int)
	for consumer, c := range kind.Consumers(o, out.Name) {
		at[consumer] = len(out.Consumers)
		out.Consumers = append(out.Consumers, rdb.Consumer{Name: []byte(consumer), Seen: c.Seen, Active: c.Active})
	}
	for id, p := range kind.PendingEntries(o, out.Name, kind.StreamID{}) {
		n, ok := at[p.Consumer]
		switch {
		case p.Released():
			n = rdb.NoConsumer
		case !ok:
			n = len(out.Consumers)
			at[p.Consumer] = n
			out.Consumers = append(out.Consumers,
				rdb.Consumer{Name: []byte(p.Consumer), Seen: p.Delivered, Active: p.Delivered})
		}
		out.Pending = append(out.Pending,
			rdb.Pending{ID: rdb.ID(id), Delivered: p.DeliveredAt(), Deliveries: p.Deliveries, Consumer: n})
	}
	for id := range kind.ReleasedEntries(o, out.Name) {
		out.Nacked = append(out.Nacked, rdb.ID(id))
	}
	return out
}

// kindred.xload key payload: a later part of a stream, as rdb.Reader makes them.
func loadStreamPart(c *command.Call) {
	v, err := rdb.Decode(c.Args[2], c.Settings.ProtoMaxBulkLen)
	if err != nil || v.Kind != rdb.StreamKind {
		c.Fail("ERR Bad data format")
		return
	}
	if _, ok := readForUpdate(c, c.Key(1), object.Stream); ok {
		e := c.Access.Edit(c.Key(1))
		kind.BeginStream(e)
		restoreStream(e, v.Stream)
		c.Reply.SimpleString("OK")
	}
}

// restoreStream creates or extends a stream. As after a copy, automatic IDs continue after its last ID.
func restoreStream(e *object.Edit, s *rdb.Stream) {
	kind.LoadStream(e, kind.StreamID(s.Last), kind.StreamID(s.MaxDeleted), s.Added, func(yield func(
		kind.StreamID, [][][]byte,
	) bool) {
		for i := range s.Entries {
			if !yield(kind.StreamID(s.Entries[i].ID), [][][]byte{s.Entries[i].Values}) {
				return
			}
		}
	})
	for i := range s.Groups {
		g := &s.Groups[i]
		kind.SetGroup(e, g.Name, kind.StreamID(g.Last), g.Read)
		for _, c := range g.Consumers {
			kind.PutConsumer(e, g.Name, c.Name, kind.Consumer{Seen: c.Seen, Active: c.Active})
		}
		restorePending(e, g)
	}
	restoreIdempotence(e, s.Idempotence)
}

func restorePending(e *object.Edit, g *rdb.Group) {
	released := make(map[rdb.ID]uint64, len(g.Nacked)) // their deliveries
	for _, p := range g.Pending {
		if p.Consumer == rdb.NoConsumer {
			released[p.ID] = p.Deliveries
			continue
		}
		owner := string(g.Consumers[p.Consumer].Name)
		pending := kind.Pending{Consumer: owner, Delivered: max(0, p.Delivered), Deliveries: p.Deliveries}
		kind.PutPending(e, g.Name, kind.StreamID(p.ID), pending)
	}
	for _, id := range g.Nacked {
		kind.Release(e, g.Name, kind.StreamID(id), released[id])
	}
}
