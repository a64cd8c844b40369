package mem

import "unsafe"

// Strings makes short strings that share allocations. Unlike the values of an Arena they stay valid for ever, but one
// that is retained keeps its whole chunk alive. The zero value is ready to use. It is not safe for concurrent use.
type Strings struct {
	chunk []byte // only ever appended to
}

const (
	stringChunk   = 512
	longestShared = stringChunk / 4
)

// Of returns a copy of b as a string.
func (s *Strings) Of(b []byte) string {
	if len(b) == 0 || len(b) > longestShared {
		return String(b)
	}
	if len(b) > cap(s.chunk)-len(s.chunk) {
		s.chunk = make([]byte, 0, stringChunk)
	}
	start := len(s.chunk)
	s.chunk = append(s.chunk, b...)
	return unsafe.String(&s.chunk[start], len(b))
}
