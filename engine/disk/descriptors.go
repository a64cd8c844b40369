package disk

import (
	"errors"
	"fmt"
	"io"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// descriptorFS waits while the process or the machine is out of file descriptors. That is not a disk failure, and work
// that needs no new file continues. During Open the wait is limited, so that the node can report why it does not start.
type descriptorFS struct {
	vfs.FS
	disk *Disk
}

const (
	maxDescriptorPause     = 100 * time.Millisecond
	descriptorTimeout      = 10 * time.Second
	descriptorWarnInterval = 10 * time.Second
)

// DescriptorWaits returns a channel that delivers several times a second while the store waits for a file descriptor.
// Any operation may be held up by that wait, including Close, but not appending to the log and syncing it.
func (d *Disk) DescriptorWaits() <-chan struct{} { return d.descriptorWaits }

// lacksDescriptor reports that a file could not be opened because too many are open.
func lacksDescriptor(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
}

// retryOpen calls open until a descriptor is available.
func retryOpen[T any](d descriptorFS, name string, open func() (T, error)) (T, error) {
	begun, warned, log := time.Now(), time.Time{}, d.disk.options.Logger
	for pause := 5 * time.Millisecond; ; pause = min(2*pause, maxDescriptorPause) {
		opened, err := open()
		if !lacksDescriptor(err) {
			if !warned.IsZero() {
				log.Info("the store has a file descriptor again", "file", name, "waited", time.Since(begun))
			}
			return opened, err
		}
		if !d.disk.opened.Load() && time.Since(begun) > descriptorTimeout {
			return opened, fmt.Errorf("%w: raise the limit of open files, as by ulimit -n", err)
		}
		if time.Since(warned) > descriptorWarnInterval {
			warned = time.Now()
			log.Warn("the store waits for a file descriptor: too many files and connections are open",
				"file", name, "error", err)
		}
		notify(d.disk.descriptorWaits)
		time.Sleep(pause)
	}
}

func (d descriptorFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return retryOpen(d, name, func() (vfs.File, error) { return d.FS.Create(name, category) })
}

func (d descriptorFS) Open(name string, o ...vfs.OpenOption) (vfs.File, error) {
	return retryOpen(d, name, func() (vfs.File, error) { return d.FS.Open(name, o...) })
}

func (d descriptorFS) OpenReadWrite(name string, c vfs.DiskWriteCategory, o ...vfs.OpenOption) (vfs.File, error) {
	return retryOpen(d, name, func() (vfs.File, error) { return d.FS.OpenReadWrite(name, c, o...) })
}

func (d descriptorFS) OpenDir(name string) (vfs.File, error) {
	return retryOpen(d, name, func() (vfs.File, error) { return d.FS.OpenDir(name) })
}

// ReuseForWrite renames the file before it opens it, so a second attempt only opens.
func (d descriptorFS) ReuseForWrite(from, to string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := d.FS.ReuseForWrite(from, to, category)
	if lacksDescriptor(err) {
		return d.OpenReadWrite(to, category)
	}
	return f, err
}

func (d descriptorFS) Lock(name string) (io.Closer, error) {
	return retryOpen(d, name, func() (io.Closer, error) { return d.FS.Lock(name) })
}

func (d descriptorFS) List(dir string) ([]string, error) {
	return retryOpen(d, dir, func() ([]string, error) { return d.FS.List(dir) })
}

func (d descriptorFS) Unwrap() vfs.FS { return d.FS }
