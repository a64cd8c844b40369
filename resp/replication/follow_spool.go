package replication

import (
	"errors"
	"io"
	"os"
	"sync"
)

// spool buffers received bytes: first in memory, then in unlinked files. It has one writer and one reader.
//
// The reader needs the disk for what it applies. So the files leave as much space as they take, and each is closed as
// soon as it has been read.
type spool struct {
	dir       string
	maxMemory int          // bytes in memory
	spare     func() int64 // returns the bytes that may be added to the disk

	mu      sync.Mutex // guards the fields below
	changed *sync.Cond
	memory  []byte
	files   []*spoolFile // follow memory
	onDisk  int64        // their total size
	err     error        // set by the writer: no more data follows
	broken  error        // set by the reader: no more data is wanted
}

type spoolFile struct {
	*os.File
	read, size int64
}

const spoolMemory = 32 << 20

func newSpool(dir string, spare func() int64) *spool {
	s := &spool{dir: dir, maxMemory: spoolMemory, spare: spare}
	s.changed = sync.NewCond(&s.mu)
	return s
}

// Write blocks while the spool is full.
func (s *spool) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer s.changed.Broadcast()
	for s.broken == nil {
		switch {
		case len(s.files) == 0 && (len(s.memory) == 0 || len(s.memory)+len(b) <= s.maxMemory):
			s.memory = append(s.memory, b...)
			return len(b), nil
		case s.onDisk+int64(len(b)) <= s.spare():
			return s.writeFile(b)
		}
		s.changed.Wait()
	}
	return 0, s.broken
}

// writeFile appends to the last file, or starts another. Their size grows with the total, so that there are few.
func (s *spool) writeFile(b []byte) (int, error) {
	if len(s.files) == 0 || s.files[len(s.files)-1].size >= max(int64(s.maxMemory), s.onDisk/8) {
		file, err := os.CreateTemp(s.dir, "follow-*")
		if err != nil {
			return 0, err
		}
		if err := os.Remove(file.Name()); err != nil {
			return 0, errors.Join(err, file.Close())
		}
		s.files = append(s.files, &spoolFile{File: file})
	}
	last := s.files[len(s.files)-1]
	n, err := last.Write(b)
	last.size += int64(n)
	s.onDisk += int64(n)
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
	for len(s.files) > 0 {
		s.dropFile()
	}
}

func (s *spool) dropFile() {
	_ = s.files[0].Close() // unlinked and discarded
	s.onDisk -= s.files[0].size
	s.files = s.files[1:]
}

// Read blocks until data is available.
func (s *spool) Read(b []byte) (n int, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.memory) == 0 && len(s.files) == 0 && s.err == nil && s.broken == nil {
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
	case len(s.files) > 0:
		f := s.files[0]
		n, err = f.ReadAt(b[:min(int64(len(b)), f.size-f.read)], f.read)
		if f.read += int64(n); f.read == f.size {
			s.dropFile()
		}
		return n, err
	default:
		return 0, s.err
	}
}
