package rdb

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"iter"
	"slices"
)

// ID names an entry of a stream.
type ID struct{ MS, Seq uint64 }

func (id ID) compare(o ID) int { return cmp.Or(cmp.Compare(id.MS, o.MS), cmp.Compare(id.Seq, o.Seq)) }

// Stream is a stream with its groups.
type Stream struct {
	Entries []Entry // ascending
	// Last is the ID of the entry added last, MaxDeleted the greatest that XDEL has removed.
	Last, MaxDeleted ID
	Added            uint64 // entries ever added
	Groups           []Group
	// Idempotence is nil in payloads before Redis 8.6. A stream that has it is written for Redis 8.6 and later only.
	Idempotence *Idempotence
}

// Idempotence is what a stream remembers of idempotent producers (XADD IDMP), so that they can repeat an XADD.
type Idempotence struct {
	// Duration (seconds) and MaxSize (messages of each producer) bound what is remembered. XCFGSET sets them.
	Duration, MaxSize uint64
	Producers         []Producer
	// Added and Duplicates count the messages that were ever added, and those that were recognized as repeats.
	Added, Duplicates uint64
}

// defaultIdempotence has the limits that Redis gives a new stream.
var defaultIdempotence = Idempotence{Duration: 100, MaxSize: 100}

// Producer is an idempotent producer.
type Producer struct {
	Name     []byte
	Messages []Message // oldest first
}

// Message ties a producer's idempotent ID to the entry that it added.
type Message struct {
	IID []byte
	ID  ID
}

// Entry is an entry of a stream.
type Entry struct {
	ID     ID
	Values [][]byte // alternating fields and values
}

// Group is a consumer group.
type Group struct {
	Name []byte
	Last ID
	// Read is the number of entries that were read, ReadUnknown when that is not known.
	Read      int64
	Pending   []Pending // ascending
	Consumers []Consumer
	// Nacked are the pending entries that XNACK has released, in the order in which they are delivered again. They are
	// exactly those whose consumer is NoConsumer. A stream that has some is written for Redis 8.8 and later only.
	Nacked []ID
}

// NoConsumer is the consumer of a pending entry that XNACK has released.
const NoConsumer = -1

// ReadUnknown is what Redis writes for a number of entries read that it does not know. In payloads before Redis 7.0 no
// number is known.
const ReadUnknown int64 = -1

// Pending is an entry that was delivered and not acknowledged.
type Pending struct {
	ID         ID
	Delivered  int64 // Unix milliseconds
	Deliveries uint64
	Consumer   int // index into the group's consumers, or NoConsumer
}

// Consumer is a consumer of a group.
type Consumer struct {
	Name []byte
	// Seen and Active are when the consumer last asked for entries and last received some, in Unix milliseconds. Active
	// is -1 if it never did. Payloads before Redis 7.2 omit Active, which then equals Seen.
	Seen, Active int64
}

// flaw describes the first inconsistency that keeps a stream from being stored, or is empty. MaxDeleted may be above
// Last: XSETID of Redis 7.0 allows that, and every Redis loads it.
func (s *Stream) flaw() string {
	switch n := len(s.Entries); {
	case !ascending(s.Entries, func(e *Entry) ID { return e.ID }):
		return "the stream's entries are out of order"
	case s.Added < uint64(n):
		return "the stream has more entries than were added"
	case n > 0 && s.Entries[0].ID == ID{}:
		return "the stream has an entry with the ID 0-0"
	case n > 0 && s.Last.compare(s.Entries[n-1].ID) < 0:
		return "the stream has an entry above its last ID"
	case !distinct(len(s.Groups), func(i int) []byte { return s.Groups[i].Name }):
		return "two groups have the same name"
	}
	for i := range s.Groups {
		if flaw := s.Groups[i].flaw(); flaw != "" {
			return fmt.Sprintf("group %.100q: %s", s.Groups[i].Name, flaw)
		}
	}
	return ""
}

func (g *Group) flaw() string {
	switch {
	case g.Read < ReadUnknown:
		return "the number of entries read is negative"
	case !ascending(g.Pending, func(p *Pending) ID { return p.ID }):
		return "the pending entries are out of order"
	case !distinct(len(g.Consumers), func(i int) []byte { return g.Consumers[i].Name }):
		return "two consumers have the same name"
	case slices.ContainsFunc(g.Pending, func(p Pending) bool { return p.Consumer >= len(g.Consumers) }):
		return "a pending entry has no consumer"
	default:
		return ""
	}
}

// ascending reports whether all IDs are different and in order.
func ascending[T any](list []T, id func(*T) ID) bool {
	for i := 1; i < len(list); i++ {
		if id(&list[i-1]).compare(id(&list[i])) >= 0 {
			return false
		}
	}
	return true
}

// oldestForm is the oldest encoding that holds the stream, counted from 1, and at least that of Redis 7.0.
func (s *Stream) oldestForm() int {
	switch {
	case slices.ContainsFunc(s.Groups, func(g Group) bool { return len(g.Nacked) > 0 }):
		return 5
	case s.Idempotence != nil:
		return 4
	default:
		return 2
	}
}

// stream encodes a stream in these parts:
//
//	nodes      a count; for each, its first ID (a 16-byte string) and a listpack of entries
//	counts     the number of entries and the last ID; since 7.0 the first ID, the greatest deleted ID, entries added
//	groups     a count; for each, its name, last ID, entries read (since 7.0), pending entries and consumers
//	pending    a count; for each, its ID (16 bytes), delivery time (8) and delivery count
//	consumers  a count; for each, its name, seen time (8), active time (8; since 7.2), a count of pending IDs and
//	           those IDs (16 each)
//	released   after a group's consumers, since 8.8: a count and IDs (16 each)
//	producers  after the groups, since 8.6: see Idempotence.append
func (e *encoder) stream(c *Contents, form int) error {
	if c.nodes == 0 {
		for range nodesOf(c.Entries) {
			c.nodes++
		}
	}
	e.b = appendLength(e.b, c.nodes)
	nodes, entries, first := 0, 0, ID{}
	for node := range nodesOf(c.Entries) {
		if nodes == 0 {
			first = node[0].ID
		}
		nodes, entries = nodes+1, entries+len(node)
		e.b = appendString(appendString(e.b, node[0].ID.append(nil)), nodeListpack(node))
		if err := e.spill(); err != nil {
			return err
		}
	}
	if nodes != c.nodes {
		return ErrLength
	}
	e.b = c.Stream.appendAfterNodes(appendLength(e.b, entries), first, form)
	return nil
}

func (s *Stream) appendAfterNodes(b []byte, first ID, form int) []byte {
	for _, id := range []ID{s.Last, first, s.MaxDeleted} {
		b = id.appendLengths(b)
	}
	b = appendLength(b, s.Added)
	b = appendLength(b, len(s.Groups))
	for i := range s.Groups {
		b = s.Groups[i].append(b, form)
	}
	if form > 3 {
		b = cmp.Or(s.Idempotence, &defaultIdempotence).append(b)
	}
	return b
}

// append writes the two limits, each producer with its messages, and the two counters.
func (m *Idempotence) append(b []byte) []byte {
	b = appendLength(appendLength(appendLength(b, m.Duration), m.MaxSize), len(m.Producers))
	for _, p := range m.Producers {
		b = appendLength(appendString(b, p.Name), len(p.Messages))
		for _, message := range p.Messages {
			b = message.ID.appendLengths(appendString(b, message.IID))
		}
	}
	return appendLength(appendLength(b, m.Added), m.Duplicates)
}

// withOwners is the group with its released entries pending for a consumer whose name is empty.
func (g *Group) withOwners() *Group {
	owned := &Group{Name: g.Name, Last: g.Last, Read: g.Read, Pending: slices.Clone(g.Pending), Consumers: g.Consumers}
	nameless := slices.IndexFunc(g.Consumers, func(c Consumer) bool { return len(c.Name) == 0 })
	if nameless < 0 {
		nameless, owned.Consumers = len(g.Consumers), append(slices.Clip(g.Consumers), Consumer{Active: -1})
	}
	for i := range owned.Pending {
		if owned.Pending[i].Consumer == NoConsumer {
			owned.Pending[i].Consumer = nameless
		}
	}
	return owned
}

func appendIDs(b []byte, ids []ID) []byte {
	b = appendLength(b, len(ids))
	for _, id := range ids {
		b = id.append(b)
	}
	return b
}

func (g *Group) append(b []byte, form int) []byte {
	if form < 5 && len(g.Nacked) > 0 {
		g = g.withOwners()
	}
	b = g.Last.appendLengths(appendString(b, g.Name))
	b = appendLength(b, uint64(g.Read))
	b = appendLength(b, len(g.Pending))
	owned := make([][]ID, len(g.Consumers))
	for i := range g.Pending {
		p := &g.Pending[i]
		b = appendLength(appendMilliseconds(p.ID.append(b), p.Delivered), p.Deliveries)
		if p.Consumer != NoConsumer {
			owned[p.Consumer] = append(owned[p.Consumer], p.ID)
		}
	}
	b = appendLength(b, len(g.Consumers))
	for i := range g.Consumers {
		b = appendMilliseconds(appendString(b, g.Consumers[i].Name), g.Consumers[i].Seen)
		if form > 2 {
			b = appendMilliseconds(b, g.Consumers[i].Active)
		}
		b = appendIDs(b, owned[i])
	}
	if form > 4 {
		b = appendIDs(b, g.Nacked)
	}
	return b
}

// append appends 16 bytes whose order is that of IDs.
func (id ID) append(b []byte) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b, id.MS), id.Seq)
}

func (id ID) appendLengths(b []byte) []byte { return appendLength(appendLength(b, id.MS), id.Seq) }

// Limits of a node, as in Redis's defaults. A single entry may exceed nodeBytes.
const (
	nodeEntries = 100
	nodeBytes   = 4096
)

// nodesOf divides entries into nodes, each of which is valid until the next.
func nodesOf(entries iter.Seq[Entry]) iter.Seq[[]Entry] {
	return func(yield func([]Entry) bool) {
		var node []Entry
		size := 0
		for e := range entries {
			n := 0
			for _, v := range e.Values {
				n += len(v) + 2
			}
			if len(node) == nodeEntries || (len(node) > 0 && size+n > nodeBytes) {
				if !yield(node) {
					return
				}
				node, size = node[:0], 0
			}
			node, size = append(node, e), size+n
		}
		if len(node) > 0 {
			yield(node)
		}
	}
}

// A node's header has the number of live entries, the number of deleted entries, the first entry's field count and
// field names, and 0. An entry has flags; its ID relative to the first (milliseconds, sequence number); the field count
// with fields and values, or only the values if the fields are the first entry's; and its number of listpack elements.
const (
	entryRemoved    = 1
	entrySameFields = 2
)

func nodeListpack(entries []Entry) []byte {
	var b listpackWriter
	first := &entries[0]
	b.number(int64(len(entries)))
	b.number(0)
	b.number(int64(len(first.Values) / 2))
	for i := 0; i < len(first.Values); i += 2 {
		b.string(first.Values[i])
	}
	b.number(0)
	for i := range entries {
		e := &entries[i]
		flags, before := int64(0), b.n
		same := e.sameFields(first)
		if same {
			flags = entrySameFields
		}
		b.number(flags)
		b.number(int64(e.ID.MS - first.ID.MS))
		b.number(int64(e.ID.Seq - first.ID.Seq))
		if !same {
			b.number(int64(len(e.Values) / 2))
		}
		for j, v := range e.Values {
			if !same || j%2 == 1 {
				b.string(v)
			}
		}
		b.number(int64(b.n - before))
	}
	return b.finish()
}

func (e *Entry) sameFields(o *Entry) bool {
	if len(e.Values) != len(o.Values) {
		return false
	}
	for i := 0; i < len(e.Values); i += 2 {
		if !bytes.Equal(e.Values[i], o.Values[i]) {
			return false
		}
	}
	return true
}
