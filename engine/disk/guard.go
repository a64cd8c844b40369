package disk

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// guardedFS fails the store at the first write error. On a full disk it first releases part of the reserve and retries.
// Only a compaction may fail for lack of space, since Pebble retries it.
//
// Write errors are hidden from Pebble, which would panic on some and retry others forever. Fatal normally ends the
// process. If it returns, as in tests, the write appears to have succeeded, so callers must check Disk.outcome.
type guardedFS struct {
	vfs.FS
	disk *Disk
}

func (d *Disk) guard(f vfs.FS) guardedFS { return guardedFS{FS: f, disk: d} }

// withReserve runs an operation that may use the whole reserve.
func (g guardedFS) withReserve(operation func() error) error {
	return g.disk.space.withReserve(0, operation)
}

// open is withReserve for an operation that returns a file.
func (g guardedFS) open(operation func() (vfs.File, error)) (f vfs.File, err error) {
	err = g.withReserve(func() error {
		f, err = operation()
		return err
	})
	return g.file(f, err)
}

func (g guardedFS) file(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return guardedFile{File: f, disk: g.disk}, nil
}

// compactionPause is the delay after a compaction has failed. Pebble itself retries immediately.
const compactionPause = 2 * time.Second

// compactionOutput has the categories of files that compactions write.
var compactionOutput = map[vfs.DiskWriteCategory]bool{"pebble-compaction": true, "pebble-blob-file-rewrite": true}

// Create returns its error even after failing the store, because there is no file to continue with.
func (g guardedFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if compactionOutput[category] {
		g.disk.awaitIngestion()
		if g.disk.space.starved.Load() {
			g.disk.sleep(compactionPause)
			g.disk.space.starved.Store(false)
		}
		f, err := g.FS.Create(name, category)
		if isFull(err) || errors.Is(err, ErrDirectoryMissing) {
			g.disk.space.starved.Store(true)
			return nil, ErrNoSpace
		}
		if err == nil {
			return guardedFile{File: f, disk: g.disk, compaction: true}, nil
		}
	}
	f, err := g.open(func() (vfs.File, error) { return g.FS.Create(name, category) })
	if err != nil && g.disk.opened.Load() {
		g.disk.Fail(fmt.Errorf("disk: %w", err))
	}
	return f, err
}

func (g guardedFS) Open(name string, o ...vfs.OpenOption) (vfs.File, error) {
	f, err := g.FS.Open(name, o...)
	return g.file(f, g.disk.delayRepeated(err))
}

// delayRepeated delays the error of a read if background work has just failed, since this is probably its next attempt.
func (d *Disk) delayRepeated(err error) error {
	if err != nil && d.retrying.Swap(false) {
		d.sleep(compactionPause)
	}
	return err
}

// Remove accounts for the space that a table frees.
func (g guardedFS) Remove(name string) error {
	size := int64(0)
	if strings.HasSuffix(name, ".sst") {
		if info, err := g.FS.Stat(name); err == nil {
			size = info.Size()
		}
	}
	err := g.withReserve(func() error { return g.FS.Remove(name) })
	if err == nil {
		g.disk.space.compacted(-size)
	}
	return err
}

func (g guardedFS) OpenDir(name string) (vfs.File, error) { return g.file(g.FS.OpenDir(name)) }

func (g guardedFS) OpenReadWrite(name string, category vfs.DiskWriteCategory, o ...vfs.OpenOption) (vfs.File, error) {
	return g.open(func() (vfs.File, error) { return g.FS.OpenReadWrite(name, category, o...) })
}

func (g guardedFS) ReuseForWrite(from, to string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return g.open(func() (vfs.File, error) { return g.FS.ReuseForWrite(from, to, category) })
}

func (g guardedFS) Rename(from, to string) error {
	return g.withReserve(func() error { return g.FS.Rename(from, to) })
}

func (g guardedFS) Link(from, to string) error {
	return g.withReserve(func() error { return g.FS.Link(from, to) })
}

func (g guardedFS) MkdirAll(dir string, perm os.FileMode) error {
	return g.withReserve(func() error { return g.FS.MkdirAll(dir, perm) })
}

func (g guardedFS) Lock(name string) (lock io.Closer, err error) {
	err = g.withReserve(func() error {
		lock, err = g.FS.Lock(name)
		return err
	})
	return lock, err
}

func (g guardedFS) Unwrap() vfs.FS { return g.FS }

type guardedFile struct {
	vfs.File
	disk       *Disk
	compaction bool // it may fail for lack of space
}

func (f guardedFile) ReadAt(b []byte, at int64) (int, error) {
	n, err := f.File.ReadAt(b, at)
	return n, f.disk.delayRepeated(err)
}

func (f guardedFile) Write(b []byte) (int, error) {
	if f.compaction && f.disk.space.exhausted() {
		f.disk.space.starved.Store(true)
		return 0, ErrNoSpace
	}
	return f.write(len(b), func(done int) (int, error) { return f.File.Write(b[done:]) })
}

func (f guardedFile) WriteAt(b []byte, at int64) (int, error) {
	return f.write(len(b), func(done int) (int, error) { return f.File.WriteAt(b[done:], at+int64(done)) })
}

// write writes all bytes by calling rest with the number that are written already.
func (f guardedFile) write(all int, rest func(done int) (int, error)) (n int, err error) {
	attempt := func() error {
		more, err := rest(n)
		n += more
		return err
	}
	if f.compaction {
		err = attempt()
		f.disk.space.compacted(int64(n))
	} else {
		err = f.disk.space.withReserve(0, attempt)
	}
	f.disk.space.wrote(n)
	if err = f.handle(err); err == nil {
		n = all
	}
	return n, err
}

func (f guardedFile) Sync() error     { return f.sync(f.File.Sync) }
func (f guardedFile) SyncData() error { return f.sync(f.File.SyncData) }

func (f guardedFile) SyncTo(length int64) (full bool, err error) {
	err = f.sync(func() (err error) {
		full, err = f.File.SyncTo(length)
		return err
	})
	return full, err
}

// sync runs a sync. On FUSE and network file systems a signal can interrupt it, and Go's runtime sends many. One that
// has failed otherwise cannot be retried, but releasing space lets the store start again.
func (f guardedFile) sync(call func() error) error {
	err := call()
	for errors.Is(err, syscall.EINTR) {
		err = call()
	}
	if err != nil {
		err = fmt.Errorf("sync: %w", err)
	}
	if f.compaction && f.disk.directory.check() != nil { // its inputs are open, but its output could not be opened
		return f.handle(ErrNoSpace)
	}
	if err != nil && !f.compaction {
		_ = f.disk.space.withReserve(0, func() error { return err }) // returns err
	}
	return f.handle(err)
}

// handle fails the store on a write error, and hides the error. During Open it returns the error instead.
func (f guardedFile) handle(err error) error {
	if f.compaction && isFull(err) {
		f.disk.space.starved.Store(true)
		return ErrNoSpace
	}
	if err == nil || !f.disk.opened.Load() {
		return err
	}
	f.disk.Fail(fmt.Errorf("disk: %w", err))
	return nil
}
