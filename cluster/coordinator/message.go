package coordinator

import (
	"encoding/binary"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// message is the payload of a request while it is put together. Large values are not copied into it: it refers to them
// where they are, in the row that the store keeps, and the transport takes them from there.
type message struct {
	b    []byte
	refs []reference
}

// reference is bytes that stand in a message behind the first at bytes of b.
type reference struct {
	at int
	p  []byte
}

// referred is from how many bytes on a value is referred to.
const referred = 16 << 10

// bytes appends a length and that many bytes, which must stay as they are.
func (m *message) bytes(p []byte) {
	if len(p) < referred {
		m.b = wire.AppendBytes(m.b, p)
		return
	}
	m.b = binary.AppendUvarint(m.b, uint64(len(p)))
	m.refs = append(m.refs, reference{len(m.b), p})
}

// object appends a change as the whole object, as appendReplicateItem does.
func (m *message) object(key object.Key, encoding []byte) {
	m.change(key, effect{}, formObject, encoding)
}

// change appends a change in one of its forms. by is the marked command that has made it, if any.
func (m *message) change(key object.Key, by effect, form byte, encoding []byte) {
	m.b = wire.AppendKey(m.b, key)
	if by.riders != nil {
		m.b = appendRiders(append(m.b, formRiders), by.riders)
	}
	if by.mark.Marked() {
		m.b = wire.AppendBytes(appendMark(append(m.b, formMarked), by.mark), by.reply)
	}
	m.b = append(m.b, form)
	m.bytes(encoding)
}

// add appends another message.
func (m *message) add(other *message) {
	for _, r := range other.refs {
		m.refs = append(m.refs, reference{len(m.b) + r.at, r.p})
	}
	m.b = append(m.b, other.b...)
}

// size is the length in bytes.
func (m *message) size() int {
	n := len(m.b)
	for _, r := range m.refs {
		n += len(r.p)
	}
	return n
}

// parts appends the message as it is to be sent.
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
	if cap(m.b) > keptParcel {
		m.b = nil
	}
}
