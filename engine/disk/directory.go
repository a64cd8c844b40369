package disk

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// directory notices when the store's path stops leading to its files, because they were deleted, moved or mounted over.
// It compares the lock file at that path with an open one. Both are examined each time, since some file systems change
// inode numbers. Only the operating system's files are watched.
type directory struct {
	path   string
	logger *slog.Logger
	lock   *os.File // nil if not watched. Closing it releases the store's lock.

	mu         sync.Mutex // serializes checks
	missing    atomic.Bool
	incomplete atomic.Bool // see checkFiles
}

// watch begins to watch a directory that has just been locked.
func (d *directory) watch(o *Options) {
	d.path, d.logger = o.Dir, o.Logger
	if vfs.Root(o.FS) == Files {
		d.lock, _ = os.Open(d.lockPath()) // some systems cannot open a locked file
	}
}

func (d *directory) lockPath() string { return d.path + string(filepath.Separator) + "LOCK" }

func (d *directory) watched() bool { return d.lock != nil }

func (d *directory) close() {
	if d.watched() {
		_ = d.lock.Close() // nothing was written
	}
}

// check returns ErrDirectoryMissing while no checkpoint, compaction or log segment may begin.
func (d *directory) check() error {
	if err := d.checkPath(); err != nil || !d.incomplete.Load() {
		return err
	}
	return ErrDirectoryMissing
}

// checkPath returns ErrDirectoryMissing while the path does not lead to the store. Errors that prove nothing, such as
// EIO or ESTALE, leave the previous result.
func (d *directory) checkPath() error {
	if !d.watched() {
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	found, err := os.Stat(d.lockPath())
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		d.setMissing(true)
	} else if own, ownErr := d.lock.Stat(); err == nil && ownErr == nil {
		d.setMissing(!os.SameFile(found, own))
	}
	if d.missing.Load() {
		return ErrDirectoryMissing
	}
	return nil
}

func (d *directory) setMissing(now bool) {
	switch was := d.missing.Swap(now); {
	case now && !was:
		d.logger.Error("the data directory or its file LOCK was deleted, moved or replaced: writes that add data are "+
			"refused. Move it back. If it is gone and has no replicas, run kindred backup before you stop this node",
			"dir", d.path)
	case was && !now:
		d.logger.Warn("the data directory is back", "dir", d.path)
	}
}

// DirectoryMissing reports whether the store's directory, or a file that it needs to open again, was deleted, moved or
// replaced, as of the last check.
func (d *Disk) DirectoryMissing() bool {
	return d.directory.missing.Load() || d.directory.incomplete.Load()
}

// directoryFS refuses to use paths while the directory is missing, since they may lead to another store's files.
type directoryFS struct {
	vfs.FS
	directory *directory
}

func ifPresent[T any](d *directory, operation func() (T, error)) (none T, err error) {
	if err := d.checkPath(); err != nil {
		return none, err
	}
	return operation()
}

func (d directoryFS) change(operation func() error) error {
	if err := d.directory.checkPath(); err != nil {
		return err
	}
	return operation()
}

func (d directoryFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return ifPresent(d.directory, func() (vfs.File, error) { return d.FS.Create(name, category) })
}

func (d directoryFS) Open(name string, o ...vfs.OpenOption) (vfs.File, error) {
	return ifPresent(d.directory, func() (vfs.File, error) { return d.FS.Open(name, o...) })
}

func (d directoryFS) OpenReadWrite(name string, c vfs.DiskWriteCategory, o ...vfs.OpenOption) (vfs.File, error) {
	return ifPresent(d.directory, func() (vfs.File, error) { return d.FS.OpenReadWrite(name, c, o...) })
}

func (d directoryFS) OpenDir(name string) (vfs.File, error) {
	return ifPresent(d.directory, func() (vfs.File, error) { return d.FS.OpenDir(name) })
}

func (d directoryFS) GetDiskUsage(path string) (vfs.DiskUsage, error) {
	return ifPresent(d.directory, func() (vfs.DiskUsage, error) { return d.FS.GetDiskUsage(path) })
}

func (d directoryFS) Link(from, to string) error {
	return d.change(func() error { return d.FS.Link(from, to) })
}

func (d directoryFS) Rename(from, to string) error {
	return d.change(func() error { return d.FS.Rename(from, to) })
}

func (d directoryFS) Remove(name string) error {
	return d.change(func() error { return d.FS.Remove(name) })
}

func (d directoryFS) Unwrap() vfs.FS { return d.FS }
