package disk

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

type (
	// FS is a file system.
	FS = vfs.FS
	// File is an open file of an FS.
	File = vfs.File
)

// Files is the operating system's file system.
var Files = vfs.Default

// Create creates or truncates a file.
func Create(f FS, name string) (File, error) { return f.Create(name, vfs.WriteCategoryUnspecified) }

// tempPrefix starts the names of unfinished files. Open removes them.
const tempPrefix = "unfinished-"

func (d *Disk) path(name string) string { return d.options.FS.PathJoin(d.options.Dir, name) }

func (d *Disk) tempPath() string {
	return d.path(fmt.Sprintf("%s%06d", tempPrefix, d.tempFiles.Add(1)))
}

func (d *Disk) removeTempFiles(names []string) (err error) {
	for _, name := range names {
		if strings.HasPrefix(name, tempPrefix) {
			err = errors.Join(err, d.options.FS.Remove(d.path(name)))
		}
	}
	return err
}

// createAtomically creates a durable file that a crash leaves either complete or absent.
func (d *Disk) createAtomically(name string, content []byte) error {
	temp := d.tempPath()
	file, err := Create(d.guarded, temp)
	if err != nil {
		return err
	}
	_, err = file.Write(content)
	if err := d.outcome(errors.Join(err, file.Sync(), file.Close())); err != nil {
		return err
	}
	if err := d.guarded.Rename(temp, d.path(name)); err != nil {
		return err
	}
	return d.outcome(syncDir(d.guarded, d.options.Dir))
}

// readSmallFile returns up to 4 KiB of a file.
func (d *Disk) readSmallFile(name string) (string, error) {
	file, err := d.options.FS.Open(d.path(name))
	if err != nil {
		return "", err
	}
	defer file.Close()
	content, err := io.ReadAll(io.LimitReader(file, 4<<10))
	return string(content), err
}

func syncDir(f vfs.FS, name string) error {
	d, err := f.OpenDir(name)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// lockDirectory locks the directory of a store, or returns ErrLocked if the lock is held. A lock file that cannot be
// created gives a PathError, and of the errors of locking it only EAGAIN and EACCES mean that it is held.
func lockDirectory(f vfs.FS, dir string) (*pebble.Lock, error) {
	lock, err := pebble.LockDirectory(dir, f)
	var number syscall.Errno
	switch {
	case err == nil:
		return lock, nil
	case errors.As(err, new(*fs.PathError)),
		errors.As(err, &number) && number != syscall.EAGAIN && number != syscall.EACCES:
		return nil, fmt.Errorf("lock the directory: %w", err)
	}
	return nil, fmt.Errorf("%w: %w", ErrLocked, err)
}
