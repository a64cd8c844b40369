package disk

import (
	"errors"

	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sys/unix"
)

// readCached fills p from the page cache, or reports that a part is missing there. It does neither after an error, or
// if the file system cannot tell.
func readCached(f File, p []byte, offset int64) (done, missed bool) {
	if f.Fd() == vfs.InvalidFd {
		return false, false
	}
	n, err := unix.Preadv2(int(f.Fd()), [][]byte{p}, offset, unix.RWF_NOWAIT)
	if err != nil {
		return false, errors.Is(err, unix.EAGAIN)
	}
	return n == len(p), n < len(p)
}
