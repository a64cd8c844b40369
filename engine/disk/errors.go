package disk

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
)

var (
	// ErrClosed means that the store was closed or had failed before the operation began.
	ErrClosed = errors.New("the store is closed")
	// ErrFailed means that the store has failed. The write may or may not be present after a restart.
	ErrFailed = errors.New("the store has failed, the write may be kept")
	// ErrLocked means that another process, or another store in this one, has the directory open.
	ErrLocked = errors.New("the store is in use")
	// ErrBroken means that files of the store are damaged or missing.
	ErrBroken = errors.New("the store is broken")
	// ErrCorrupt means that a row or a log entry cannot be decoded. Open and Fail treat it as ErrBroken.
	ErrCorrupt = errors.New("corrupt row")
	// ErrLater means that the store has a format that this version does not know.
	ErrLater = errors.New("the store was written by a later version")
	// ErrNoSpace means that tables did not fit on the disk, or that their directory is missing. Nothing was changed,
	// and the store keeps running.
	ErrNoSpace = errors.New("not enough disk space")
	// ErrDirectoryMissing means that the store's path does not lead to all its files.
	ErrDirectoryMissing = errors.New("the data directory or a file in it was deleted, moved or replaced")
	// ErrNoDescriptor means that the store cannot open the files of a checkpoint.
	ErrNoDescriptor = errors.New("no file descriptor is free")
)

// errNoDirectory is for a change that is refused while the directory is missing. Callers treat it like a full disk.
var errNoDirectory = fmt.Errorf("%w: %w", ErrDirectoryMissing, ErrNoSpace)

// asBroken wraps err in ErrBroken if it reports damaged or missing files.
func asBroken(err error) error {
	if isDamage(err) && !errors.Is(err, ErrBroken) {
		return fmt.Errorf("%w: %w", ErrBroken, err)
	}
	return err
}

// isDamage reports whether err is due to damaged or missing files. I/O errors, missing permissions and later formats do
// not count, since the data may be intact. Pebble labels some of them as corruption, such as a read that fails while
// it merges a row. It reports a missing version marker as ErrDBNotPristine.
func isDamage(err error) bool {
	if errno, ok := errors.AsType[syscall.Errno](err); ok && errno != syscall.ENOENT {
		return false
	}
	if errors.Is(err, ErrDirectoryMissing) {
		return false
	}
	return pebble.IsCorruptionError(err) || errors.Is(err, ErrCorrupt) || errors.Is(err, fs.ErrNotExist) ||
		errors.Is(err, pebble.ErrDBNotPristine) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF)
}

// isFull reports whether err is due to a lack of disk space.
func isFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) || errors.Is(err, ErrNoSpace)
}
