package disk

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// patient is a file system that waits while there is no file descriptor left, in the process or on the machine. That
// says nothing of the disk, and ends when others close theirs. What needs no new file goes on meanwhile. A store that
// is being opened waits for a while only: its node can do nothing else, and has to say why it does not start.
type patient struct {
	vfs.FS
	opened func() bool
	log    *slog.Logger
}

const (
	longestDescriptorPause = time.Second
	openingPatience        = 10 * time.Second
	// descriptorWarnings is the time between warnings.
	descriptorWarnings = 10 * time.Second
)

// lacksDescriptor reports that a file could not be opened because too many are open.
func lacksDescriptor(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
}

// whenFree opens something, and tries again while there is no descriptor for it.
func whenFree[T any](p patient, name string, open func() (T, error)) (T, error) {
	begun, warned := time.Now(), time.Time{}
	for pause := 5 * time.Millisecond; ; pause = min(2*pause, longestDescriptorPause) {
		opened, err := open()
		if !lacksDescriptor(err) {
			return opened, err
		}
		if !p.opened() && time.Since(begun) > openingPatience {
			return opened, fmt.Errorf("%w: raise the limit of open files, as by ulimit -n", err)
		}
		if time.Since(warned) > descriptorWarnings {
			warned = time.Now()
			p.log.Warn("the store waits for a file descriptor: too many files and connections are open",
				"file", name, "error", err)
		}
		time.Sleep(pause)
	}
}

// Create is vfs.FS's, as are all below.
func (p patient) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return whenFree(p, name, func() (vfs.File, error) { return p.FS.Create(name, category) })
}

func (p patient) Open(name string, o ...vfs.OpenOption) (vfs.File, error) {
	return whenFree(p, name, func() (vfs.File, error) { return p.FS.Open(name, o...) })
}

func (p patient) OpenReadWrite(name string, category vfs.DiskWriteCategory, o ...vfs.OpenOption) (vfs.File, error) {
	return whenFree(p, name, func() (vfs.File, error) { return p.FS.OpenReadWrite(name, category, o...) })
}

func (p patient) OpenDir(name string) (vfs.File, error) {
	return whenFree(p, name, func() (vfs.File, error) { return p.FS.OpenDir(name) })
}

// ReuseForWrite renames the file before it opens it, so a second attempt only opens.
func (p patient) ReuseForWrite(from, to string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := p.FS.ReuseForWrite(from, to, category)
	if lacksDescriptor(err) {
		return p.OpenReadWrite(to, category)
	}
	return f, err
}

func (p patient) Lock(name string) (io.Closer, error) {
	return whenFree(p, name, func() (io.Closer, error) { return p.FS.Lock(name) })
}

func (p patient) List(dir string) ([]string, error) {
	return whenFree(p, dir, func() ([]string, error) { return p.FS.List(dir) })
}

// Unwrap is the file system below.
func (p patient) Unwrap() vfs.FS { return p.FS }
