package disk

import (
	"errors"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/wal"
)

// logs is a file system that keeps the files of Pebble's log for longer than Pebble needs them: rows that are written
// behind may be nowhere else.
//
// Files go in the order of their numbers, as far as recovery can see. What the log says of a row is right only with all
// that follows. So a row about the store names the oldest file that counts, and is on disk before any older one is
// removed.
type logs struct {
	vfs.FS
	newest atomic.Uint64 // the number of the last file that was begun

	mu     sync.Mutex        // guards those below
	oldest uint64            // files below it go when Pebble lets go of them
	gone   bool              // all do
	kept   map[uint64]string // files that Pebble has let go of
}

// keeps notes a file that Pebble has let go of, and reports whether it has to stay.
func (l *logs) keeps(name string) bool {
	number, _, ok := wal.ParseLogFilename(l.PathBase(name))
	if !ok {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.gone || uint64(number) < l.oldest {
		return false
	}
	l.kept[uint64(number)] = name
	return true
}

// begins notes a new file of the log.
func (l *logs) begins(name string) {
	if number, _, ok := wal.ParseLogFilename(l.PathBase(name)); ok {
		l.newest.Store(max(l.newest.Load(), uint64(number)))
	}
}

// Create makes a file.
func (l *logs) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	l.begins(name)
	return l.FS.Create(name, category)
}

// Remove removes a file, or will.
func (l *logs) Remove(name string) error {
	if l.keeps(name) {
		return nil
	}
	return l.FS.Remove(name)
}

// ReuseForWrite makes a new file of an old one, or beside it where that has to stay.
func (l *logs) ReuseForWrite(from, to string, category vfs.DiskWriteCategory) (vfs.File, error) {
	l.begins(to)
	if l.keeps(from) {
		return l.FS.Create(to, category)
	}
	return l.FS.ReuseForWrite(from, to, category)
}

// Unwrap is the file system below.
func (l *logs) Unwrap() vfs.FS { return l.FS }

// release lets go of the files below a number.
func (l *logs) release(below uint64) error {
	l.mu.Lock()
	l.oldest = max(l.oldest, below)
	var names []string
	for number, name := range l.kept {
		if number < below {
			names = append(names, name)
			delete(l.kept, number)
		}
	}
	l.mu.Unlock()
	var errs []error
	for _, name := range names {
		errs = append(errs, l.FS.Remove(name))
	}
	return errors.Join(errs...)
}

// releaseLogs has the files of the log below a number go: the tables have all that is in them.
func (d *Disk) releaseLogs(below uint64) error {
	d.logs.mu.Lock()
	known := below <= d.logs.oldest
	d.logs.mu.Unlock()
	if known || d.InMemory() {
		return nil
	}
	if d.opened.Load() {
		if err := d.logName(); err != nil {
			return err
		}
	}
	if err := d.saveNumber(metaLogs, below); err != nil {
		return err
	}
	if err := d.logs.release(below); err != nil {
		d.options.Logger.Warn("a file of the log could not be removed", "error", err)
	}
	return nil
}

// logName puts the name of a commit into the newest log file: recovery needs one to find its place in recent. The
// commit rewrites a row with the value that it has, because Pebble's log reader skips batches without rows.
func (d *Disk) logName() error {
	b := d.NewBatch()
	err := setMetaNumber(b.rows, metaFormat, format, nil)
	if err == nil {
		err = d.ApplyLazily(b)
	}
	return errors.Join(err, b.Close())
}
