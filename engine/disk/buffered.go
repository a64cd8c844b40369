package disk

import (
	"bufio"
	"errors"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
)

const tableBufferBytes = 64 << 10

var tableWriters = sync.Pool{New: func() any { return bufio.NewWriterSize(nil, tableBufferBytes) }}

// bufferedFile is a file that is written sequentially, and not read until it is closed.
type bufferedFile struct {
	vfs.File
	w *bufio.Writer // nil once the file is closed
}

func newBufferedFile(f File) *bufferedFile {
	w := tableWriters.Get().(*bufio.Writer)
	w.Reset(f)
	return &bufferedFile{File: f, w: w}
}

func (f *bufferedFile) Write(p []byte) (int, error) { return f.w.Write(p) }

func (f *bufferedFile) Sync() error {
	if err := f.w.Flush(); err != nil {
		return err
	}
	return f.File.Sync()
}

func (f *bufferedFile) SyncData() error {
	if err := f.w.Flush(); err != nil {
		return err
	}
	return f.File.SyncData()
}

func (f *bufferedFile) SyncTo(length int64) (full bool, err error) {
	if err := f.w.Flush(); err != nil {
		return false, err
	}
	return f.File.SyncTo(length)
}

func (f *bufferedFile) Close() (err error) {
	if f.w != nil {
		err = f.w.Flush()
		f.w.Reset(nil)
		tableWriters.Put(f.w)
		f.w = nil
	}
	return errors.Join(err, f.File.Close())
}
