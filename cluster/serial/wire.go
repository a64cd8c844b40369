package serial

import (
	"encoding/binary"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// The encodings of messages. Decoded values share memory with their encoding.

// decode reads a value that is all of b.
func decode[T any](b []byte, read func(*wire.Reader) T) (T, error) {
	r := wire.NewReader(b)
	v := read(&r)
	if r.Len() > 0 {
		r.Fail()
	}
	return v, r.Err(coordinator.ErrMalformed)
}

func appendList[T any](b []byte, list []T, item func([]byte, T) []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(list)))
	for _, v := range list {
		b = item(b, v)
	}
	return b
}

func readList[T any](r *wire.Reader, item func(*wire.Reader) T) (list []T) {
	n := r.Uvarint()
	if n > 0 {
		list = make([]T, 0, min(n, uint64(r.Len()), 1024))
	}
	for ; n > 0 && !r.Failed(); n-- {
		list = append(list, item(r))
	}
	return list
}

func appendSlot(b []byte, slot object.Slot) []byte { return binary.AppendUvarint(b, uint64(slot)) }
func readSlot(r *wire.Reader) object.Slot          { return object.Slot(r.UvarintMax(object.Slots - 1)) }

func appendKey(b []byte, key object.Key) []byte { return wire.AppendKey(b, key) }
func readKey(r *wire.Reader) object.Key         { return r.Key() }

func appendContext(b []byte, c causal.Context) []byte {
	return wire.AppendBytes(b, causal.AppendContext(nil, c))
}

func readContext(r *wire.Reader) causal.Context {
	c, rest, err := causal.DecodeContext(nil, r.Bytes())
	if err != nil || len(rest) > 0 {
		r.Fail()
	}
	return c
}

func appendBallot(b []byte, v ballot) []byte {
	return binary.BigEndian.AppendUint64(binary.AppendUvarint(b, v.counter), uint64(v.store))
}

func readBallot(r *wire.Reader) ballot { return ballot{r.Uvarint(), causal.Node(r.Uint64())} }

func appendID(b []byte, id requestID) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b, uint64(id.store)), uint64(id.number))
}

func readID(r *wire.Reader) requestID {
	return requestID{causal.Node(r.Uint64()), causal.Time(r.Uint64())}
}

func appendToken(b []byte, t lockToken) []byte {
	return binary.AppendUvarint(appendBallot(b, t.ballot), t.grant)
}

func readToken(r *wire.Reader) lockToken { return lockToken{readBallot(r), r.Uvarint()} }

// usualOutcome is the memory that is reserved for the encoded outcome of a command.
const usualOutcome = 16

// overhead returns what the encoding of a request usually takes beyond its size.
func (q *request) overhead() int {
	return 128 + len(q.read.contexts) + 20*len(q.commands) + 8*len(q.finished) + 32*(len(q.keys)+len(q.changes))
}

func appendNumber[T ~uint64](b []byte, n T) []byte {
	return binary.BigEndian.AppendUint64(b, uint64(n))
}
func readNumber[T ~uint64](r *wire.Reader) T { return T(r.Uint64()) }

// voteSize is the usual size of an encoded vote.
const voteSize = 24

func appendRequest(b []byte, q *request) []byte {
	b = appendID(append(b, byte(q.op), q.quorum.R, q.quorum.W, byte(q.quorum.Strict)), q.id)
	b = appendList(appendNumber(b, q.floor), q.finished, appendNumber)
	b = wire.AppendBool(wire.AppendBool(b, q.retry), q.relayed)
	b = appendOriginRead(b, &q.read)
	if q.op == opRun {
		return appendList(binary.AppendUvarint(b, uint64(q.joined)), q.commands, coordinator.AppendCommand)
	}
	b = appendToken(appendID(appendList(b, q.slots, appendSlot), q.txn), q.token)
	b = appendChanges(appendList(b, q.keys, appendKey), q.changes)
	return wire.AppendBool(appendList(appendSlot(b, q.home), q.others, appendSlot), q.recovers)
}

func readRequest(r *wire.Reader) *request {
	q := &request{
		op: op(r.Byte()), quorum: ring.Quorum{R: r.Byte(), W: r.Byte(), Strict: ring.Strictness(r.Byte())},
		id: readID(r), floor: causal.Time(r.Uint64()), finished: readList(r, readNumber[causal.Time]),
		retry: r.Bool(), relayed: r.Bool(), read: readOriginRead(r),
	}
	if q.op == opRun {
		q.joined = int(r.UvarintMax(maxSharedCommands))
		q.commands = readList(r, coordinator.ReadCommand)
		q.slots = slotsOfCommands(q.commands)
	} else {
		q.slots, q.txn, q.token = readList(r, readSlot), readID(r), readToken(r)
		q.keys, q.changes = readList(r, readKey), readChanges(r)
		q.home, q.others, q.recovers = readSlot(r), readList(r, readSlot), r.Bool()
	}
	if r.Len() > 0 {
		q.by = r.Uint64()
	}
	if q.op >= ops || len(q.slots) == 0 {
		r.Fail()
	}
	return q
}

func appendOriginRead(b []byte, read *originRead) []byte {
	if b = wire.AppendBytes(b, read.contexts); len(read.contexts) == 0 {
		return b
	}
	return appendBallot(appendNumber(appendNumber(b, read.store), read.process), read.ballot)
}

func readOriginRead(r *wire.Reader) originRead {
	if contexts := r.Bytes(); len(contexts) > 0 {
		return originRead{causal.Node(r.Uint64()), r.Uint64(), readBallot(r), contexts}
	}
	return originRead{}
}

func appendVersion(b []byte, v version) []byte {
	return wire.AppendBytes(appendContext(b, v.context), v.content)
}

func readVersion(r *wire.Reader) version { return version{readContext(r), r.Bytes()} }

func appendGrant(b []byte, g grant) []byte {
	return appendList(appendNumber(appendToken(b, g.token), g.node), g.versions, appendVersion)
}

func readGrant(r *wire.Reader) grant {
	return grant{readToken(r), causal.Node(r.Uint64()), readList(r, readVersion)}
}

// encode returns the encoding, and caches that of the entry.
func (q *voteRequest) encode() []byte {
	size, e := 128+2*len(q.compare), q.entry
	if e != nil {
		size += e.size() + e.resultBytes() + 32*(len(e.previous)+len(e.changes)+len(e.results)+4*len(e.intents))
	}
	b := appendBallot(appendSlot(append(make([]byte, 0, size), byte(q.phase)), q.slot), q.ballot)
	b = appendList(appendNumber(wire.AppendBool(b, q.leaderVoted), q.newest), q.compare, appendSlot)
	if header := len(b); e != nil {
		b = appendEntry(b, e)
		e.encoded = b[header:]
	}
	return b
}

func readVoteRequest(r *wire.Reader) voteRequest {
	q := voteRequest{
		phase: phase(r.Byte()), slot: readSlot(r), ballot: readBallot(r), leaderVoted: r.Bool(),
		newest: causal.Time(r.Uint64()), compare: readList(r, readSlot),
	}
	if q.phase == phaseAccept {
		q.entry = readEntry(r)
	} else if q.phase >= phases {
		r.Fail()
	}
	return q
}

func appendVote(b []byte, v vote) []byte {
	b = wire.AppendBool(wire.AppendBool(wire.AppendBool(b, v.incomplete), v.granted), v.full)
	b = appendList(appendBallot(b, v.promised), v.rows, appendRow)
	return appendList(appendList(b, v.missing, appendSlot), v.roots, appendNumber)
}

func readVote(r *wire.Reader) vote {
	return vote{
		voter: voter{incomplete: r.Bool()}, granted: r.Bool(), full: r.Bool(), promised: readBallot(r),
		rows: readRows(r), missing: readList(r, readSlot), roots: readList(r, readNumber[uint64]),
	}
}

func appendPagesRequest(b []byte, q pagesRequest) []byte {
	return append(appendNumber(appendKey(b, q.key), q.id), q.count)
}

func readPagesRequest(r *wire.Reader) pagesRequest {
	return pagesRequest{r.Key(), engine.PageID(r.Uint64()), r.Byte()}
}

func appendPages(b []byte, p pages) []byte {
	return appendList(wire.AppendBytes(b, p.record), p.list, func(b []byte, p page) []byte {
		return wire.AppendBytes(appendNumber(b, p.id), p.content)
	})
}

func readPages(r *wire.Reader) pages {
	readPage := func(r *wire.Reader) page { return page{engine.PageID(r.Uint64()), r.Bytes()} }
	return pages{r.Bytes(), readList(r, readPage)}
}
