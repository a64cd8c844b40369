package disk

import (
	"fmt"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// guardedFS fails the store at the first write error. On a full disk it first releases part of the reserve and retries.
// Only a compaction may fail for lack of space, since Pebble retries it.
//
// Write errors are hidden from Pebble, which would panic on some and retry others forever. Fatal normally ends the
// process. If it returns, as in tests, the write appears to have succeeded, so callers must check Disk.outcome.
type guardedFS struct {
	vfs.FS        // uses the reserve
	plain  vfs.FS // does not
	disk   *Disk
}

func (d *Disk) guard(f vfs.FS) guardedFS {
	return guardedFS{FS: vfs.OnDiskFull(f, func() { d.space.release(0) }), plain: f, disk: d}
}

func (g guardedFS) file(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return guardedFile{File: f, disk: g.disk}, nil
}

// compactionPause is the delay after a compaction has run out of space. Pebble itself retries immediately.
const compactionPause = 2 * time.Second

// compactionOutput has the categories of files that compactions write.
var compactionOutput = map[vfs.DiskWriteCategory]bool{"pebble-compaction": true, "pebble-blob-file-rewrite": true}

// Create returns its error even after failing the store, because there is no file to continue with.
func (g guardedFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if compactionOutput[category] {
		if g.disk.space.starved.Load() {
			g.disk.sleep(compactionPause)
			g.disk.space.starved.Store(false)
		}
		f, err := g.plain.Create(name, category)
		if isFull(err) {
			g.disk.space.starved.Store(true)
			return nil, ErrNoSpace
		}
		if err == nil {
			return guardedFile{File: f, disk: g.disk, compaction: true}, nil
		}
	}
	f, err := g.FS.Create(name, category)
	if err != nil && g.disk.opened.Load() {
		g.disk.Fail(fmt.Errorf("disk: %w", err))
	}
	return g.file(f, err)
}

// Remove accounts for the space that a table frees.
func (g guardedFS) Remove(name string) error {
	size := int64(0)
	if strings.HasSuffix(name, ".sst") {
		if info, err := g.FS.Stat(name); err == nil {
			size = info.Size()
		}
	}
	err := g.FS.Remove(name)
	if err == nil {
		g.disk.space.compacted(-size)
	}
	return err
}

func (g guardedFS) OpenDir(name string) (vfs.File, error) { return g.file(g.FS.OpenDir(name)) }

func (g guardedFS) OpenReadWrite(name string, category vfs.DiskWriteCategory, o ...vfs.OpenOption) (vfs.File, error) {
	return g.file(g.FS.OpenReadWrite(name, category, o...))
}

func (g guardedFS) ReuseForWrite(from, to string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return g.file(g.FS.ReuseForWrite(from, to, category))
}

func (g guardedFS) Unwrap() vfs.FS { return g.FS }

type guardedFile struct {
	vfs.File
	disk       *Disk
	compaction bool // it may fail for lack of space
}

func (f guardedFile) Write(b []byte) (int, error) {
	if f.compaction && f.disk.space.exhausted() {
		f.disk.space.starved.Store(true)
		return 0, ErrNoSpace
	}
	n, err := f.File.Write(b)
	return f.wrote(n, len(b), err)
}

func (f guardedFile) WriteAt(b []byte, at int64) (int, error) {
	n, err := f.File.WriteAt(b, at)
	return f.wrote(n, len(b), err)
}

func (f guardedFile) wrote(n, all int, err error) (int, error) {
	if f.compaction {
		f.disk.space.compacted(int64(n))
	}
	f.disk.space.wrote(n)
	if err = f.handle(err); err == nil {
		n = all
	}
	return n, err
}

func (f guardedFile) Sync() error     { return f.handle(f.File.Sync()) }
func (f guardedFile) SyncData() error { return f.handle(f.File.SyncData()) }

func (f guardedFile) SyncTo(length int64) (bool, error) {
	full, err := f.File.SyncTo(length)
	return full, f.handle(err)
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
