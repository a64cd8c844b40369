package disk

import (
	"strings"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// memory is the file system of a store in memory. Pebble's own lets a file grow as a slice does: a table would take up
// to a quarter more than it has, and leave five times its size to the garbage collector. So tables are gathered beside
// it, and come to it whole.
type memory struct{ vfs.FS }

func newMemory() memory { return memory{vfs.NewMem()} }

// Create makes a file.
func (m memory) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := m.FS.Create(name, category)
	if err != nil || !strings.HasSuffix(name, ".sst") {
		return f, err
	}
	return &table{File: f, written: tableBuffers.Get().(*[]byte)}, nil
}

// Unwrap is the file system below.
func (m memory) Unwrap() vfs.FS { return m.FS }

// tableBuffers are those that tables are gathered in, one for each that is being written.
var tableBuffers = sync.Pool{New: func() any { return new([]byte) }}

// table is a file that is written once, from its beginning to its end, and then read.
type table struct {
	vfs.File
	written *[]byte // nil once the file is closed
}

// Write gathers what is written.
func (t *table) Write(p []byte) (int, error) {
	*t.written = append(*t.written, p...)
	return len(p), nil
}

// Sync brings to the file what was gathered.
func (t *table) Sync() error {
	if t.written == nil || len(*t.written) == 0 {
		return nil
	}
	_, err := t.File.Write(*t.written)
	*t.written = (*t.written)[:0]
	return err
}

// SyncData is Sync.
func (t *table) SyncData() error { return t.Sync() }

// SyncTo does nothing: there is no disk that would have to keep up.
func (t *table) SyncTo(int64) (fullSync bool, err error) { return false, nil }

// Close closes the file.
func (t *table) Close() error {
	err := t.Sync()
	if t.written != nil {
		tableBuffers.Put(t.written)
		t.written = nil
	}
	if closeErr := t.File.Close(); err == nil {
		err = closeErr
	}
	return err
}
