package data

import (
	"strconv"

	"github.com/kindredkv/kindred/engine/kind"
)

// streamParts writes the change of a stream. The order matters: XCLAIM needs its entry and its group, and DELCONSUMER
// drops what is still pending for the consumer. It reports false if no commands make that change.
func (e *effect) streamParts(t kind.TouchedStream) bool {
	head := kind.HeadOf(e.before)
	replica := streamCounters{head.Last, head.MaxDeleted, head.Added()}
	var removed []kind.StreamID
	for _, id := range t.Entries {
		entry, ok := kind.EntryOf(e.after, id)
		if !ok {
			if kind.HasEntry(e.before, id) {
				removed = append(removed, id)
			}
			continue
		}
		values := entry.Values()
		if !replica.last.Before(id) || len(values) == 0 {
			return false
		}
		e.command("XADD", append([][]byte{idText(id)}, values[len(values)-1]...)...)
		replica.last, replica.added = id, replica.added+1
	}
	if !e.counters(&replica) { // first, because Redis 8 caps a group's entries read at the entries added
		return false
	}
	if !e.producers(t.Messages) {
		return false
	}
	e.groups(t.Groups)
	if !e.pending(t.Pending) {
		return false
	}
	e.consumers(t.Consumers)
	e.removeEntries(removed, &replica)
	return e.counters(&replica)
}

// streamCounters is what XSETID sets.
type streamCounters struct {
	last, maxDeleted kind.StreamID
	added            uint64
}

func idText(id kind.StreamID) []byte { return []byte(id.String()) }

// counters sets the replica's counters where they differ from the stream's. It reports false if XSETID would refuse.
func (e *effect) counters(replica *streamCounters) bool {
	head := kind.HeadOf(e.after)
	want := streamCounters{head.Last, head.MaxDeleted, head.Added()}
	if want == *replica {
		return true
	}
	if want.last.Before(replica.last) || want.added < replica.added ||
		want.last.Before(want.maxDeleted) || want.last.Before(replica.maxDeleted) ||
		(want.maxDeleted == (kind.StreamID{}) && want.maxDeleted != replica.maxDeleted) {
		return false
	}
	e.command("XSETID", idText(want.last), []byte("ENTRIESADDED"), strconv.AppendUint(nil, want.added, 10),
		[]byte("MAXDELETEDID"), idText(want.maxDeleted))
	*replica = want
	return true
}

// producers writes the limits and the new messages of idempotent producers. A replica evicts and expires messages by
// itself. It reports false if XIDMPRECORD would refuse: the entry is gone, or the IID is that of another entry.
func (e *effect) producers(added []kind.Message) bool {
	before, _ := kind.IdempotenceOf(e.before)
	after, _ := kind.IdempotenceOf(e.after)
	if before.Duration != after.Duration || before.MaxSize != after.MaxSize {
		e.command("XCFGSET", []byte("IDMP-DURATION"), digitsOf(int64(after.Duration)),
			[]byte("IDMP-MAXSIZE"), digitsOf(int64(after.MaxSize)))
	}
	for _, m := range added {
		old, known := before.Recall(e.before, m.Producer, m.IID, 0)
		if (known && old != m.ID) || !kind.HasEntry(e.after, m.ID) {
			return false
		}
		e.command("XIDMPRECORD", m.Producer, m.IID, idText(m.ID))
	}
	return true
}

// removeEntries trims the entries at the start of the stream, and deletes the others.
func (e *effect) removeEntries(ids []kind.StreamID, replica *streamCounters) {
	if len(ids) == 0 {
		return
	}
	first, ok := kind.FirstEntry(e.after)
	if !ok {
		e.command("XTRIM", []byte("MAXLEN"), []byte("0"))
		return
	}
	if ids[0].Before(first) {
		e.command("XTRIM", []byte("MINID"), idText(first))
	}
	var deleted [][]byte
	for _, id := range ids {
		if first.Before(id) {
			deleted = append(deleted, idText(id))
			if replica.maxDeleted.Before(id) {
				replica.maxDeleted = id
			}
		}
	}
	e.variadic("XDEL", deleted)
}

func (e *effect) xgroup(subcommand string, args ...[]byte) {
	e.w.Array(3 + len(args))
	e.w.BulkString("XGROUP")
	e.w.BulkString(subcommand)
	e.w.Bulk(e.key)
	for _, arg := range args {
		e.w.Bulk(arg)
	}
}

func (e *effect) groups(names [][]byte) {
	for _, name := range names {
		before, after := kind.GroupOf(e.before, name), kind.GroupOf(e.after, name)
		switch {
		case after == nil:
			e.xgroup("DESTROY", name)
		case before == nil:
			e.xgroup("CREATE", name, idText(after.Last), []byte("ENTRIESREAD"), digitsOf(after.Read))
		case before.Last != after.Last || before.Read != after.Read:
			e.xgroup("SETID", name, idText(after.Last), []byte("ENTRIESREAD"), digitsOf(after.Read))
		}
	}
}

// pending reports false if an entry is pending that the replica does not have: XCLAIM would drop it.
func (e *effect) pending(touched []kind.TouchedPending) bool {
	for _, t := range touched {
		p := kind.PendingOf(e.after, t.Group, t.ID)
		switch {
		case kind.GroupOf(e.after, t.Group) == nil:
		case p == nil:
			e.command("XACK", t.Group, idText(t.ID))
		case !kind.HasEntry(e.after, t.ID) && !kind.HasEntry(e.before, t.ID):
			return false
		default:
			e.command("XCLAIM", t.Group, []byte(p.Consumer), []byte("0"), idText(t.ID),
				[]byte("TIME"), digitsOf(p.DeliveredAt()),
				[]byte("RETRYCOUNT"), strconv.AppendUint(nil, p.Deliveries, 10),
				[]byte("FORCE"), []byte("JUSTID"))
		}
	}
	return true
}

func (e *effect) consumers(touched []kind.TouchedConsumer) {
	for _, c := range touched {
		before, after := kind.ConsumerOf(e.before, c.Group, c.Name), kind.ConsumerOf(e.after, c.Group, c.Name)
		switch {
		case kind.GroupOf(e.after, c.Group) == nil:
		case after == nil:
			e.xgroup("DELCONSUMER", c.Group, c.Name)
		case before == nil:
			e.xgroup("CREATECONSUMER", c.Group, c.Name)
		}
	}
}
