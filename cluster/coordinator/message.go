package coordinator

import (
	"encoding/binary"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mem"
	"github.com/kindredkv/kindred/internal/wire"
)

// message is a request payload under construction. Large values are not copied into it: it refers to their memory, and
// the transport reads them from there.
type message struct {
	b    []byte
	refs []reference
}

// reference is a slice p that is logically inserted at offset at of message.b.
type reference struct {
	at int
	p  []byte
}

// minReferenced is the size from which a value is referenced rather than copied.
const minReferenced = 16 << 10

// bytes appends a length-prefixed slice, which must not change afterwards.
func (m *message) bytes(p []byte) {
	if len(p) < minReferenced {
		m.b = wire.AppendBytes(mem.Grow(m.b, binary.MaxVarintLen16+len(p)), p)
		return
	}
	m.b = binary.AppendUvarint(m.b, uint64(len(p)))
	m.refs = append(m.refs, reference{len(m.b), p})
}

// object appends a change as the whole object, as appendReplicateItem does.
func (m *message) object(key object.Key, encoding []byte) {
	m.change(key, effect{}, formObject, encoding)
}

// change appends a change in the given form. by identifies the command that made it, if that has a request id.
func (m *message) change(key object.Key, by effect, form byte, encoding []byte) {
	m.b = wire.AppendKey(m.b, key)
	if by.piggyback != nil {
		m.b = appendPiggyback(append(m.b, formPiggyback), by.piggyback)
	}
	if by.reqID.IsSet() {
		m.b = wire.AppendBytes(appendRequestID(append(m.b, formRequestID), by.reqID), by.reply)
	}
	m.b = append(m.b, form)
	m.bytes(encoding)
}

// add appends another message.
func (m *message) add(other *message) {
	for _, r := range other.refs {
		m.refs = append(m.refs, reference{len(m.b) + r.at, r.p})
	}
	m.b = append(mem.Grow(m.b, len(other.b)), other.b...)
}

// size is the length in bytes.
func (m *message) size() int {
	n := len(m.b)
	for _, r := range m.refs {
		n += len(r.p)
	}
	return n
}

// parts appends the slices that make up the message.
func (m *message) parts(to [][]byte) [][]byte {
	from := 0
	for _, r := range m.refs {
		to = append(to, m.b[from:r.at:r.at], r.p)
		from = r.at
	}
	return append(to, m.b[from:])
}

// clear empties the message; a large buffer is not kept.
func (m *message) clear() {
	clear(m.refs)
	m.b, m.refs = m.b[:0], m.refs[:0]
	if cap(m.b) > keptEnvelope {
		mem.Free(m.b)
		m.b = nil
	}
}
