package disk

import (
	"bufio"
	"errors"
	"strings"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// buffered is a file system that writes tables in large pieces. Pebble writes them by 4 KB, with a system call for
// each.
type buffered struct{ vfs.FS }

// tablePiece is how many bytes of a table are written at a time.
const tablePiece = 64 << 10

var tableWriters = sync.Pool{New: func() any { return bufio.NewWriterSize(nil, tablePiece) }}

// Create makes a file.
func (b buffered) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := b.FS.Create(name, category)
	if err != nil || !strings.HasSuffix(name, ".sst") {
		return f, err
	}
	w := tableWriters.Get().(*bufio.Writer)
	w.Reset(f)
	return &bufferedTable{File: f, w: w}, nil
}

// Unwrap is the file system below.
func (b buffered) Unwrap() vfs.FS { return b.FS }

// bufferedTable is a file that is written once, from its beginning to its end. Readers open it after that.
type bufferedTable struct {
	vfs.File
	w *bufio.Writer // nil once the file is closed
}

func (t *bufferedTable) Write(p []byte) (int, error) { return t.w.Write(p) }

func (t *bufferedTable) Sync() error {
	if err := t.w.Flush(); err != nil {
		return err
	}
	return t.File.Sync()
}

func (t *bufferedTable) SyncData() error {
	if err := t.w.Flush(); err != nil {
		return err
	}
	return t.File.SyncData()
}

func (t *bufferedTable) SyncTo(length int64) (full bool, err error) {
	if err := t.w.Flush(); err != nil {
		return false, err
	}
	return t.File.SyncTo(length)
}

func (t *bufferedTable) Close() (err error) {
	if t.w != nil {
		err = t.w.Flush()
		t.w.Reset(nil)
		tableWriters.Put(t.w)
		t.w = nil
	}
	return errors.Join(err, t.File.Close())
}
