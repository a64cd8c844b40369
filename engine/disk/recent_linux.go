package disk

import (
	"errors"
	"runtime/debug"

	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sys/unix"
)

var errNotMapped = errors.New("the file is not in memory")

// mapped is the beginning of a file, shared with the kernel: what is copied there outlives the process, without a
// system call.
type mapped []byte

// mapFile maps the first bytes of a file. They have room on the disk, so that writing there cannot fail for want of it.
func mapFile(f File, size int64) (mapped, error) {
	fd := f.Fd()
	if fd == vfs.InvalidFd || size <= 0 {
		return nil, errNotMapped
	}
	if err := unix.Fallocate(int(fd), 0, 0, size); err != nil {
		return nil, err
	}
	return unix.Mmap(int(fd), 0, int(size), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
}

func (m mapped) close() error {
	if m == nil {
		return nil
	}
	return unix.Munmap(m)
}

// put copies bytes to a place. A disk that fails shows as a fault.
func (m mapped) put(b []byte, at int64) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if fault := recover(); fault != nil {
			err = errNotMapped
		}
	}()
	copy(m[at:], b)
	return nil
}
