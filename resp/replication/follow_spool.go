package replication

import (
	"errors"
	"io"
	"os"
	"sync"
)

// spool keeps what was received until it is read: the first in memory, and what does not fit in a file without a name. One goroutine writes and one reads.
type spool struct {
	dir  string
	most int         // bytes in memory
	room func() bool // the disk has some

	mu       sync.Mutex // guards the rest
	changed  *sync.Cond
	memory   []byte
	file     *os.File
	from, to int64 // what of the file is to be read, behind memory
	err      error // of the writer: there is nothing behind what is here
	broken   error // of the reader: nothing more is wanted
}

const spoolMemory = 32 << 20

func newSpool(dir string, room func() bool) *spool {
	s := &spool{dir: dir, most: spoolMemory, room: room}
	s.changed = sync.NewCond(&s.mu)
	return s
}

// Write waits while there is no room.
func (s *spool) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.broken == nil && len(s.memory)+len(b) > s.most && (len(s.memory) > 0 || s.from < s.to) && !s.room() {
		s.changed.Wait()
	}
	if s.broken != nil {
		return 0, s.broken
	}
	if s.from == s.to && len(s.memory)+len(b) <= s.most {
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

// end says that nothing follows, and why.
func (s *spool) end(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err == nil {
		s.err = err
	}
	s.changed.Broadcast()
}

// close lets go of what is left.
func (s *spool) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.broken = io.ErrClosedPipe
	s.changed.Broadcast()
	if s.file != nil {
		_ = s.file.Close() // it has no name, and nobody wants it
	}
}

// Read waits for something.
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
		if s.memory = s.memory[n:]; len(s.memory) == 0 {
			s.memory = nil
		}
		return n, nil
	case s.from < s.to:
		n, err = s.file.ReadAt(b[:min(int64(len(b)), s.to-s.from)], s.from)
		if s.from += int64(n); s.from == s.to {
			s.from, s.to = 0, 0
			err = s.file.Truncate(0)
		}
		return n, err
	default:
		return 0, s.err
	}
}
