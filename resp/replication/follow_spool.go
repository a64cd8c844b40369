package replication

import (
	"errors"
	"io"
	"os"
	"sync"
)

// spool buffers received bytes: first in memory, then in an unlinked file. It has one writer and one reader.
type spool struct {
	dir       string
	maxMemory int         // bytes in memory
	hasSpace  func() bool // reports whether the disk has space

	mu       sync.Mutex // guards the fields below
	changed  *sync.Cond
	memory   []byte
	file     *os.File
	from, to int64 // unread range of the file, which follows memory
	err      error // set by the writer: no more data follows
	broken   error // set by the reader: no more data is wanted
}

const spoolMemory = 32 << 20

func newSpool(dir string, hasSpace func() bool) *spool {
	s := &spool{dir: dir, maxMemory: spoolMemory, hasSpace: hasSpace}
	s.changed = sync.NewCond(&s.mu)
	return s
}

// Write blocks while the spool is full.
func (s *spool) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.broken == nil && len(s.memory)+len(b) > s.maxMemory && (len(s.memory) > 0 || s.from < s.to) && !s.hasSpace() {
		s.changed.Wait()
	}
	if s.broken != nil {
		return 0, s.broken
	}
	if s.from == s.to && len(s.memory)+len(b) <= s.maxMemory {
		s.memory = append(s.memory, b...)
		s.changed.Broadcast()
		return len(b), nil
	}
	if s.file == nil {
		file, err := os.CreateTemp(s.dir, "follow-*")
		if err != nil {
			return 0, err
		}
		if err := os.Remove(file.Name()); err != nil {
			return 0, errors.Join(err, file.Close())
		}
		s.file = file
	}
	n, err := s.file.WriteAt(b, s.to)
	s.to += int64(n)
	s.changed.Broadcast()
	return n, err
}

// end ends the input with an error.
func (s *spool) end(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err == nil {
		s.err = err
	}
	s.changed.Broadcast()
}

// close discards the remaining data.
func (s *spool) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.broken = io.ErrClosedPipe
	s.changed.Broadcast()
	if s.file != nil {
		_ = s.file.Close() // unlinked and discarded
	}
}

// Read blocks until data is available.
func (s *spool) Read(b []byte) (n int, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.memory) == 0 && s.from == s.to && s.err == nil && s.broken == nil {
		s.changed.Wait()
	}
	defer s.changed.Broadcast()
	switch {
	case s.broken != nil:
		return 0, s.broken
	case len(s.memory) > 0:
		n = copy(b, s.memory)
		s.memory = s.memory[n:]
		if len(s.memory) == 0 {
			s.memory = nil
		}
		return n, nil
	case s.from < s.to:
		n, err = s.file.ReadAt(b[:min(int64(len(b)), s.to-s.from)], s.from)
		s.from += int64(n)
		if s.from == s.to {
			s.from, s.to = 0, 0
			err = s.file.Truncate(0)
		}
		return n, err
	default:
		return 0, s.err
	}
}
