package transport

import (
	"encoding/binary"
	"slices"
)

// A message that does not fit in one frame is sent in parts, round-robin with other long messages and after any queued
// short frames, so a 100 MB message delays the next one by a single write. HTTP/2 and QUIC streams work the same way.
//
// Each part is copied from the message just before it is sent, under the lock. A long payload is therefore never copied
// whole, and is not accessed after its call has ended.

// MaxShort is the largest payload, in bytes, that is sent in one frame. Call copies such short payloads, and short
// requests keep their order.
const MaxShort = 60 << 10

const (
	// partBytes is the maximum size of a part.
	partBytes = 32 << 10
	// partsBytes bounds the long-message data in one write, and so the delay of a short frame.
	partsBytes = 4 * partBytes
	// maxOpen is how many long messages are interleaved in one direction of a connection. The others wait.
	maxOpen = 8
	// maxUngranted is the largest message that is sent without a grant from the receiver.
	maxUngranted = 1 << 20
)

// stream is an outgoing long request or reply. Its id is that of the call.
type stream struct {
	id     uint64
	parts  [][]byte // the unsent data, including the frame header
	left   int      // bytes in parts
	begun  bool     // its begin frame was sent
	waits  bool     // for the receiver's grant
	called int64    // when it was queued, in microseconds of the connection's stopwatch
	limit  int64    // the timeout of a short message, in microseconds
	stamp  int64    // of a request's parts, as in requestHeader
}

// streams holds a connection's outgoing long messages, in call order.
type streams struct {
	all    []*stream
	cursor int   // the round-robin index among the first maxOpen
	bytes  int   // unsent bytes in all
	last   int64 // when a part was last sent, in microseconds of the connection's stopwatch
}

func newStream(id uint64, head []byte, payload [][]byte) *stream {
	s := &stream{id: id, parts: append([][]byte{head}, payload...)}
	for _, p := range s.parts {
		s.left += len(p)
	}
	return s
}

// fits reports whether a message of n bytes may be queued. It always may if the queue is empty.
func (l *streams) fits(n, limit int) bool { return l.bytes == 0 || l.bytes+n <= limit }

func (l *streams) add(s *stream) {
	l.all = append(l.all, s)
	l.bytes += s.left
}

func (l *streams) find(id uint64) *stream {
	for _, s := range l.all {
		if s.id == id {
			return s
		}
	}
	return nil
}

// remove removes and returns a stream, or nil if there is none.
func (l *streams) remove(id uint64) *stream {
	for i, s := range l.all {
		if s.id == id {
			l.all = append(l.all[:i:i], l.all[i+1:]...)
			l.bytes -= s.left
			if i < l.cursor {
				l.cursor--
			}
			return s
		}
	}
	return nil
}

// next returns the next stream in round-robin order that can send, or nil.
func (l *streams) next() *stream {
	n := min(len(l.all), maxOpen)
	for range n {
		if l.cursor >= n {
			l.cursor = 0
		}
		s := l.all[l.cursor]
		l.cursor++
		if !s.begun || !s.waits {
			return s
		}
	}
	return nil
}

// ready reports whether any stream can send.
func (l *streams) ready() bool {
	for _, s := range l.all[:min(len(l.all), maxOpen)] {
		if !s.begun || !s.waits {
			return true
		}
	}
	return false
}

// appendPart appends the stream's next part, after its begin frame if that has not been sent.
func (s *stream) appendPart(buf []byte) []byte {
	if !s.begun {
		s.begun, s.waits = true, s.left > maxUngranted
		buf = appendBegin(buf, s.id, s.left)
		if s.waits {
			return buf
		}
	}
	n := min(s.left, partBytes)
	s.left -= n
	buf = binary.LittleEndian.AppendUint32(buf, uint32(partHead+n))
	buf = append(buf, framePart)
	buf = binary.LittleEndian.AppendUint64(buf, s.id)
	buf = binary.LittleEndian.AppendUint64(buf, uint64(s.stamp))
	for n > 0 {
		p := s.parts[0]
		m := min(n, len(p))
		buf = append(buf, p[:m]...)
		n -= m
		s.parts[0] = p[m:]
		if m == len(p) {
			s.parts = s.parts[1:]
		}
	}
	return buf
}

// addParts appends about partsBytes of long-message parts to buf. mu must be held.
func (w *endpoint) addParts() {
	for added := 0; len(w.long.all) > 0 && added < partsBytes; {
		s := w.long.next()
		if s == nil {
			return
		}
		if w.sending != nil {
			w.sending(s)
		}
		before, left := len(w.buf), s.left
		w.buf = s.appendPart(w.buf)
		w.queued += uint64(len(w.buf) - before)
		w.long.bytes -= left - s.left
		added += len(w.buf) - before
		w.long.last = w.clock.micros()
		if s.left == 0 {
			w.removeStream(s.id)
		}
		if w.sent != nil {
			w.sent(s)
		}
	}
}

// addStream queues a long message. mu must be held. If it returns true, the caller must call wakeWriter after
// unlocking.
func (w *endpoint) addStream(s *stream) (mustWake bool) {
	w.longs.Add(1)
	w.long.add(s)
	mustWake = w.idle
	w.idle = false
	return mustWake
}

// dropStream cancels a long message. mu must be held. If it returns true, the caller must call wakeWriter after
// unlocking.
func (w *endpoint) dropStream(id uint64) (mustWake bool) {
	begun := w.removeStream(id)
	if !begun || w.closed {
		return false
	}
	return w.addFrame(frameCancel, id)
}

// addFrame appends a frame whose body is one number. mu must be held. If it returns true, the caller must call
// wakeWriter after unlocking.
func (w *endpoint) addFrame(kind uint8, number uint64) (mustWake bool) {
	before := len(w.buf)
	w.buf = appendNumber(w.buf, kind, number)
	return w.appended(len(w.buf)-before, false)
}

// sendFrame sends a frame whose body is one number.
func (w *endpoint) sendFrame(kind uint8, number uint64) {
	w.mu.Lock()
	mustWake := false
	if !w.closed {
		mustWake = w.addFrame(kind, number)
	}
	w.mu.Unlock()
	if mustWake {
		w.wakeWriter()
	}
}

// removeStream removes a stream and reports whether its begin frame was sent. mu must be held.
func (w *endpoint) removeStream(id uint64) (known bool) {
	s := w.long.remove(id)
	if s == nil {
		return false
	}
	w.longs.Add(-1)
	return s.begun
}

// handleGrant resumes a message for which the receiver has reserved memory.
func (w *endpoint) handleGrant(id uint64) {
	w.mu.Lock()
	mustWake := false
	if s := w.long.find(id); s != nil && s.waits && !w.closed {
		s.waits = false
		mustWake = w.idle
		w.idle = false
	}
	w.mu.Unlock()
	if mustWake {
		w.wakeWriter()
	}
}

// handleStop drops a message that the receiver no longer wants.
func (w *endpoint) handleStop(id uint64) {
	w.mu.Lock()
	w.removeStream(id)
	w.mu.Unlock()
}

// hasSlowStream reports whether any queued long message is slow.
func (w *endpoint) hasSlowStream() bool {
	now := w.clock.micros()
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.ContainsFunc(w.long.all, func(s *stream) bool { return s.isSlow(now) })
}

// isSlow reports whether the message has been queued for more than half the timeout of a short one.
func (s *stream) isSlow(now int64) bool { return now-s.called > s.limit/2 }

// discardStreams drops the unsent long messages when the connection ends, and returns their number.
func (w *endpoint) discardStreams() (n int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	n = len(w.long.all)
	w.longs.Add(-int64(n))
	w.long = streams{}
	return n
}
