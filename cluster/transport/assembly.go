package transport

import (
	"encoding/binary"
	"errors"
	"slices"
	"sync/atomic"

	"github.com/kindredkv/kindred/internal/mem"
)

// maxGrowth bounds the buffer of a long message as a multiple of the bytes received. The buffer doubles until the whole
// message is within that bound, and then takes its final size, so that growing copies little.
const maxGrowth = 8

var (
	errTooManyOpen = errors.New("too many long messages at once")
	errNoGrant     = errors.New("a long message arrived without a grant")
)

// assembly is an incoming long message that is being reassembled.
type assembly struct {
	id          uint64
	length      int
	body        []byte
	reservation *reservation // nil if the message needs no grant
}

// assemblies holds the assemblies of one connection. It belongs to the reader.
type assemblies struct {
	budget *budget
	share  share
	open   []*assembly
}

// find returns the assembly with the given id, or nil.
func (a *assemblies) find(id uint64) *assembly {
	for _, m := range a.open {
		if m.id == id {
			return m
		}
	}
	return nil
}

// anyReserved reports whether a message that needs a grant is arriving.
func (a *assemblies) anyReserved() bool {
	return slices.ContainsFunc(a.open, func(m *assembly) bool { return m.reservation != nil })
}

// begin opens an assembly. onGrant is called, from any goroutine and possibly at once, when the sender may continue.
func (a *assemblies) begin(id uint64, length, limit int, onGrant func()) error {
	if length <= MaxShort || length > limit || a.find(id) != nil {
		return errFrameBody
	}
	if len(a.open) == maxOpen {
		return errTooManyOpen
	}
	m := &assembly{id: id, length: length}
	a.open = append(a.open, m)
	if length > maxUngranted {
		m.reservation = a.budget.reserve(int64(length), &a.share, onGrant)
	}
	return nil
}

// add appends a part and, if it was the last, returns the body of the message. Parts of a canceled message are ignored.
func (a *assemblies) add(id uint64, part []byte) (whole []byte, err error) {
	m := a.find(id)
	if m == nil {
		return nil, nil
	}
	if m.reservation != nil && !m.reservation.granted.Load() {
		return nil, errNoGrant
	}
	if len(part) == 0 || len(part) > m.length-len(m.body) {
		return nil, errFrameBody
	}
	m.body = append(m.grown(len(part)), part...)
	if len(m.body) < m.length {
		return nil, nil
	}
	a.end(id)
	return m.body, nil
}

// grown returns the body with capacity for n more bytes.
func (m *assembly) grown(n int) []byte {
	needed := len(m.body) + n
	if needed <= cap(m.body) {
		return m.body
	}
	size := 2 * needed
	if maxGrowth*needed >= m.length {
		size = m.length
	}
	grown := mem.Uninitialized(size)[:len(m.body)]
	mem.Copy(grown, m.body)
	return grown
}

// end discards an assembly and releases its reservation.
func (a *assemblies) end(id uint64) {
	for i, m := range a.open {
		if m.id == id {
			a.open = append(a.open[:i:i], a.open[i+1:]...)
			if m.reservation != nil {
				a.budget.release(m.reservation)
			}
			return
		}
	}
}

// close discards all assemblies when the connection ends.
func (a *assemblies) close() {
	for len(a.open) > 0 {
		a.end(a.open[0].id)
	}
}

// reservation is one message's part of the memory budget.
type reservation struct {
	bytes   int64
	share   *share
	onGrant func()
	granted atomic.Bool
}

// handleLong handles a frame about a long message in either direction. On the last part of a message it returns the
// body and the stamp. known, if not nil, reports whether a new message is wanted.
func (w *endpoint) handleLong(body []byte, known func(id uint64) bool) (whole []byte, stamp int64, err error) {
	if len(body) < numberSize {
		return nil, 0, errFrameBody
	}
	id := binary.LittleEndian.Uint64(body[1:])
	switch tail := body[numberSize:]; body[0] {
	case frameBegin:
		if len(tail) != 4 {
			return nil, 0, errFrameBody
		}
		if known != nil && !known(id) {
			w.sendFrame(frameStop, id)
			return nil, 0, nil
		}
		length := int(binary.LittleEndian.Uint32(tail))
		return nil, 0, w.assemblies.begin(id, length, w.maxMessage, func() { w.sendFrame(frameGrant, id) })
	case framePart:
		if len(tail) < 8 {
			return nil, 0, errFrameBody
		}
		whole, err = w.assemblies.add(id, tail[8:])
		return whole, int64(binary.LittleEndian.Uint64(tail)), err
	}
	if len(body) != numberSize {
		return nil, 0, errFrameBody
	}
	switch body[0] {
	case frameGrant:
		w.handleGrant(id)
	case frameStop:
		w.handleStop(id)
	case frameCancel:
		w.assemblies.end(id)
	}
	return nil, 0, nil
}
