package serial

import (
	"encoding/binary"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// The encodings of entries and rows, which are also those on disk.

func appendChanges(b []byte, changes []engine.Proposal) []byte {
	b = binary.AppendUvarint(b, uint64(len(changes)))
	for i := range changes {
		b = wire.AppendBytes(wire.AppendBool(appendKey(b, changes[i].Key), changes[i].IsDelta), changes[i].Encoding)
	}
	return b
}

func readChanges(r *wire.Reader) []engine.Proposal {
	return readList(r, func(r *wire.Reader) engine.Proposal {
		key := readKey(r)
		return engine.Proposal{Key: key, Slot: key.Slot(), IsDelta: r.Bool(), Encoding: r.Bytes()}
	})
}

func appendIntent(b []byte, i intent) []byte {
	return appendChanges(appendSlot(appendID(b, i.txn), i.home), i.changes)
}
func readIntent(r *wire.Reader) intent { return intent{readID(r), readSlot(r), readChanges(r)} }

func appendDecision(b []byte, d decision) []byte {
	return appendList(appendSlot(appendID(b, d.txn), d.home), d.slots, appendSlot)
}

func readDecision(r *wire.Reader) decision {
	return decision{readID(r), readSlot(r), readList(r, readSlot)}
}

func appendResult(b []byte, v result) []byte { return wire.AppendBytes(appendID(b, v.id), v.outcomes) }
func readResult(r *wire.Reader) result       { return result{id: readID(r), outcomes: r.Bytes()} }

func appendEntry(b []byte, e *entry) []byte {
	if e.encoded != nil {
		return append(b, e.encoded...)
	}
	b = binary.AppendUvarint(appendBallot(b, e.ballot), e.seq)
	b = appendChanges(appendChanges(b, e.previous), e.changes)
	b = appendList(appendList(b, e.intents, appendIntent), e.decisions, appendDecision)
	return appendList(appendList(b, e.results, appendResult), e.floors, appendID)
}

func readEntry(r *wire.Reader) *entry {
	all := r.Peek()
	e := &entry{
		ballot: readBallot(r), seq: r.Uvarint(), previous: readChanges(r), changes: readChanges(r),
		intents: readList(r, readIntent), decisions: readList(r, readDecision), results: readList(r, readResult),
		floors: readList(r, readID),
	}
	e.encoded = all[:len(all)-r.Len()]
	return e
}

// manySlots begins a row. In store format 6 a row has one slot, and begins with that.
const manySlots = object.Slots

// appendRowHeader appends the length of each run of slots and the gap before it, and then 0.
func appendRowHeader(b []byte, slots []object.Slot) []byte {
	b = binary.AppendUvarint(b, manySlots)
	for end := object.Slot(0); len(slots) > 0; {
		n := 1
		for n < len(slots) && slots[n] == slots[n-1]+1 {
			n++
		}
		b = appendSlot(binary.AppendUvarint(b, uint64(n)), slots[0]-end)
		end, slots = slots[n-1]+1, slots[n:]
	}
	return append(b, 0)
}

func appendRegister(b []byte, v register) []byte {
	return appendEntry(appendBallot(b, v.promised), v.accepted)
}
func appendRow(b []byte, v row) []byte {
	return appendRegister(appendRowHeader(b, v.slots), v.register)
}

func readRow(r *wire.Reader) (v row) {
	if first := r.UvarintMax(manySlots); first < manySlots {
		return readFormat6Row(r, object.Slot(first))
	}
	next := uint64(0)
	for n := r.UvarintMax(object.Slots); n > 0; n = r.UvarintMax(object.Slots - next) {
		next += r.UvarintMax(object.Slots - next - n)
		for end := next + n; next < end; next++ {
			v.slots = append(v.slots, object.Slot(next))
		}
	}
	if len(v.slots) == 0 {
		r.Fail()
	}
	v.register = register{readBallot(r), readEntry(r)}
	return v
}

// readFormat6Row reads the rest of a row of store format 6. Its results are dropped, since the nodes that could repeat
// their requests are refused.
func readFormat6Row(r *wire.Reader, slot object.Slot) row {
	promised := readBallot(r)
	e := &entry{ballot: readBallot(r), seq: r.Uvarint(), previous: readChanges(r), changes: readChanges(r)}
	if hasIntent := r.Bool(); hasIntent {
		e.intents = []intent{readIntent(r)}
	}
	e.decisions = readList(r, func(r *wire.Reader) decision { return decision{readID(r), slot, readList(r, readSlot)} })
	readList(r, readResult)
	return row{slots: []object.Slot{slot}, register: register{promised, e}}
}

func readRows(r *wire.Reader) []row { return readList(r, readRow) }
