package disk

import (
	"fmt"
	"strings"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// guarded is the store's file system: the first write that the disk refuses stops the node. A disk that is full gets
// the reserve first, see space. A compaction may fail for want of room, for storage does without it and tries again.
//
// Pebble takes such errors in many ways. It reports some, and tries again after others. Where it changes to a new log
// it panics with its mutex unlocked, which nothing can recover from. So it does not get to see them. Fatal ends the
// process. Where it returns, as in tests, the write counts as made for Pebble, and as failed for all tasks that wait
// for it: see outcome.
type guarded struct {
	vfs.FS        // gives a full disk the reserve, and tries again
	plain  vfs.FS // does not
	disk   *Disk
}

func (d *Disk) guard(f vfs.FS) guarded {
	return guarded{FS: vfs.OnDiskFull(f, d.space.release), plain: f, disk: d}
}

func (g guarded) file(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return guardedFile{File: f, disk: g.disk}, nil
}

// errNoCompaction is what storage gets in place of the disk's error when there is no room for a compaction.
var errNoCompaction = fmt.Errorf("no room for a compaction: %w", syscall.ENOSPC)

// compactionPause is how long a compaction waits after another that found no room.
const compactionPause = 2 * time.Second

// compacts are the categories of files that storage writes to have fewer.
var compacts = map[vfs.DiskWriteCategory]bool{"pebble-compaction": true, "pebble-blob-file-rewrite": true}

// Create makes a guarded file. There is nothing to pretend where that fails.
func (g guarded) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if compacts[category] {
		if g.disk.space.starved.Swap(false) {
			// Storage begins again at once with what has failed.
			select {
			case <-g.disk.stop:
			case <-time.After(compactionPause):
			}
		}
		f, err := g.plain.Create(name, category)
		if full(err) {
			return nil, errNoCompaction
		}
		if err == nil {
			return guardedFile{File: f, disk: g.disk, optional: true}, nil
		}
	}
	f, err := g.FS.Create(name, category)
	if err != nil && g.disk.opened.Load() {
		g.disk.Fail(fmt.Errorf("disk: %w", err))
	}
	return g.file(f, err)
}

// Remove tells how much room a table gives back.
func (g guarded) Remove(name string) error {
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

// OpenDir opens a guarded directory, for it is synced.
func (g guarded) OpenDir(name string) (vfs.File, error) { return g.file(g.FS.OpenDir(name)) }

// OpenReadWrite opens a guarded file.
func (g guarded) OpenReadWrite(name string, category vfs.DiskWriteCategory, o ...vfs.OpenOption) (vfs.File, error) {
	return g.file(g.FS.OpenReadWrite(name, category, o...))
}

// ReuseForWrite makes a guarded file of an old one.
func (g guarded) ReuseForWrite(from, to string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return g.file(g.FS.ReuseForWrite(from, to, category))
}

// Unwrap is the file system below.
func (g guarded) Unwrap() vfs.FS { return g.FS }

type guardedFile struct {
	vfs.File
	disk     *Disk
	optional bool // it may fail for want of room
}

func (f guardedFile) Write(b []byte) (int, error) {
	if f.optional && f.disk.space.tight() {
		f.disk.space.starved.Store(true)
		return 0, errNoCompaction
	}
	n, err := f.File.Write(b)
	return f.wrote(n, len(b), err)
}

func (f guardedFile) WriteAt(b []byte, at int64) (int, error) {
	n, err := f.File.WriteAt(b, at)
	return f.wrote(n, len(b), err)
}

func (f guardedFile) wrote(n, all int, err error) (int, error) {
	if f.optional {
		f.disk.space.compacted(int64(n))
	}
	f.disk.space.wrote(n)
	if err = f.refused(err); err == nil {
		n = all
	}
	return n, err
}

func (f guardedFile) Sync() error     { return f.refused(f.File.Sync()) }
func (f guardedFile) SyncData() error { return f.refused(f.File.SyncData()) }

func (f guardedFile) SyncTo(length int64) (bool, error) {
	full, err := f.File.SyncTo(length)
	return full, f.refused(err)
}

// refused stops the node if the disk has refused a write. A store that is being opened just does not open.
func (f guardedFile) refused(err error) error {
	if f.optional && full(err) {
		f.disk.space.starved.Store(true)
		return errNoCompaction
	}
	if err == nil || !f.disk.opened.Load() {
		return err
	}
	f.disk.Fail(fmt.Errorf("disk: %w", err))
	return nil
}
