package serial

import (
	"encoding/binary"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// The encodings of messages and of registers on disk. Decoded values share memory with their encoding.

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
		list = make([]T, 0, min(n, 16))
	}
	for ; n > 0 && !r.Failed(); n-- {
		list = append(list, item(r))
	}
	return list
}

func appendOptional[T any](b []byte, v *T, item func([]byte, *T) []byte) []byte {
	if v == nil {
		return wire.AppendBool(b, false)
	}
	return item(wire.AppendBool(b, true), v)
}

func readOptional[T any](r *wire.Reader, item func(*wire.Reader) *T) *T {
	if present := r.Bool(); !present {
		return nil
	}
	return item(r)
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

func appendChange(b []byte, p engine.Proposal) []byte {
	return wire.AppendBytes(wire.AppendBool(appendKey(b, p.Key), p.IsDelta), p.Encoding)
}

func readChange(r *wire.Reader) engine.Proposal {
	return engine.Proposal{Key: readKey(r), IsDelta: r.Bool(), Encoding: r.Bytes()}
}

func appendIntent(b []byte, i *intent) []byte {
	return appendList(appendSlot(appendID(b, i.txn), i.home), i.changes, appendChange)
}

func readIntent(r *wire.Reader) *intent {
	return &intent{readID(r), readSlot(r), readList(r, readChange)}
}

func appendDecision(b []byte, d decision) []byte {
	return appendList(appendID(b, d.txn), d.slots, appendSlot)
}

func readDecision(r *wire.Reader) decision { return decision{readID(r), readList(r, readSlot)} }

func appendSession(b []byte, s session) []byte { return wire.AppendBytes(appendID(b, s.id), s.reply) }

// readSession copies the reply, which may outlive the rest of a large entry.
func readSession(r *wire.Reader) session {
	return newSession(readID(r), append([]byte(nil), r.Bytes()...))
}

func appendEntry(b []byte, e *entry) []byte {
	b = binary.AppendUvarint(appendBallot(b, e.ballot), e.seq)
	b = appendList(b, e.previous, appendChange)
	b = appendList(b, e.changes, appendChange)
	b = appendOptional(b, e.intent, appendIntent)
	b = appendList(b, e.decisions, appendDecision)
	return appendList(b, e.sessions, appendSession)
}

func readEntry(r *wire.Reader) *entry {
	return &entry{
		ballot: readBallot(r), seq: r.Uvarint(), previous: readList(r, readChange), changes: readList(r, readChange),
		intent: readOptional(r, readIntent), decisions: readList(r, readDecision), sessions: readList(r, readSession),
	}
}

// row is a register with its slot.
type row struct {
	slot object.Slot
	register
}

// What the encodings of a request and of an entry usually take beyond their size.
const requestOverhead, entryOverhead = 80, 192

// voteSize is the usual size of an encoded vote.
const voteSize = 24

func appendRow(b []byte, v row) []byte {
	return appendEntry(appendBallot(appendSlot(b, v.slot), v.promised), v.accepted)
}

func readRow(r *wire.Reader) row    { return row{readSlot(r), register{readBallot(r), readEntry(r)}} }
func readRows(r *wire.Reader) []row { return readList(r, readRow) }

func appendRequest(b []byte, q *request) []byte {
	b = appendID(appendSlot(append(b, byte(q.op)), q.slot), q.id)
	b = wire.AppendBool(wire.AppendBool(b, q.retry), q.relayed)
	b = appendList(b, q.commands, coordinator.AppendCommand)
	b = appendToken(appendList(b, q.keys, appendKey), q.token)
	return appendList(appendList(b, q.changes, appendChange), q.slots, appendSlot)
}

func readRequest(r *wire.Reader) *request {
	q := &request{
		op: op(r.Byte()), slot: readSlot(r), id: readID(r), retry: r.Bool(), relayed: r.Bool(),
		commands: readList(r, coordinator.ReadCommand), keys: readList(r, readKey), token: readToken(r),
		changes: readList(r, readChange), slots: readList(r, readSlot),
	}
	if q.op >= ops || (q.op == opPrepare && len(q.slots) != 1) || (q.op == opRun && len(q.commands) == 0) {
		r.Fail()
	}
	return q
}

func appendVersion(b []byte, v version) []byte {
	return wire.AppendBytes(appendContext(b, v.context), v.whole)
}

func readVersion(r *wire.Reader) version { return version{readContext(r), r.Bytes()} }

func appendGrant(b []byte, g grant) []byte {
	return appendList(appendToken(b, g.token), g.versions, appendVersion)
}

func readGrant(r *wire.Reader) grant { return grant{readToken(r), readList(r, readVersion)} }

func appendVoteRequest(b []byte, q *voteRequest) []byte {
	b = appendBallot(appendSlot(append(b, byte(q.phase)), q.slot), q.ballot)
	return appendList(appendOptional(b, q.entry, appendEntry), q.keys, appendKey)
}

func readVoteRequest(r *wire.Reader) *voteRequest {
	q := &voteRequest{phase(r.Byte()), readSlot(r), readBallot(r), readOptional(r, readEntry), readList(r, readKey)}
	if q.phase >= phases || (q.phase == phaseAccept) != (q.entry != nil) {
		r.Fail()
	}
	return q
}

func appendVote(b []byte, v vote) []byte {
	b = appendBallot(wire.AppendBool(wire.AppendBool(b, v.incomplete), v.granted), v.promised)
	b = binary.BigEndian.AppendUint64(appendOptional(b, v.accepted, appendEntry), v.root)
	return appendList(b, v.contexts, appendContext)
}

func readVote(r *wire.Reader) vote {
	return vote{
		voter: voter{incomplete: r.Bool()}, granted: r.Bool(), promised: readBallot(r),
		accepted: readOptional(r, readEntry), root: r.Uint64(), contexts: readList(r, readContext),
	}
}
