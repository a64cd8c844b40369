package rdb

import (
	"fmt"
	"slices"
)

// streamTypes are the types of the five forms of a stream, in order.
var streamTypes = []byte{typeStream, typeStream2, typeStream3, typeStream4, typeStream5}

// streamForm returns the form of a stream's type, counted from 1, or 0 for other types.
func streamForm(kind byte) int { return 1 + slices.Index(streamTypes, kind) }

// streamSoFar summarizes the earlier parts of a stream.
type streamSoFar struct {
	entries uint64
	last    ID
}

// skipAfterNodes skips the rest of a stream; see encoder.stream for the layout.
func (s *source) skipAfterNodes(kind byte) {
	s.numbers(3)
	if kind > typeStream {
		s.numbers(5)
	}
	s.times(func() {
		s.skipString()
		s.numbers(2)
		if kind > typeStream {
			s.number()
		}
		s.times(func() { s.pass(16+8, nil); s.number() })
		s.times(func() {
			s.skipString()
			s.pass(8, nil)
			if kind > typeStream2 {
				s.pass(8, nil)
			}
			s.times(func() { s.pass(16, nil) })
		})
		if kind >= typeStream5 {
			s.times(func() { s.pass(16, nil) })
		}
	})
	if kind >= typeStream4 {
		s.numbers(2)
		s.times(func() {
			s.skipString()
			s.times(func() { s.skipString(); s.numbers(2) })
		})
		s.numbers(2)
	}
}

// times reads a count and calls do that many times.
func (s *source) times(do func()) {
	for n := s.number(); n > 0 && s.err == nil; n-- {
		do()
	}
}

func (s *source) numbers(n int) {
	for range n {
		s.number()
	}
}

// payload makes a valid stream of some nodes. Only the last are followed by the counts and groups, so an earlier part
// gets the counts that the stream had after its entries.
func (before *streamSoFar) payload(nodes []byte, form int, more bool) ([]byte, error) {
	d, s := decoder{b: nodes, budget: maxText}, &Stream{}
	s.Entries = d.streamNodes()
	unordered := len(s.Entries) > 0 && before.last.compare(s.Entries[0].ID) >= 0
	if n := len(s.Entries); n > 0 {
		before.entries, before.last = before.entries+uint64(n), s.Entries[n-1].ID
	}
	if more {
		s.Last, s.Added, form = before.last, before.entries, 2
	} else {
		d.afterNodes(s, form, before.entries)
	}
	if d.failed || unordered || s.Last.compare(before.last) < 0 || s.Added < before.entries {
		return nil, ErrFormat
	}
	if flaw := s.flaw(); flaw != "" {
		return nil, fmt.Errorf("%w: %s", ErrFormat, flaw)
	}
	return encodeStream(s, max(form, 2)), nil
}
