package disk

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kindredkv/kindred/engine/row"
)

// ErrBroken says that the files of a store are damaged: it does not open, or it found itself corrupt in its last run.
var ErrBroken = errors.New("the store is broken")

// asidePrefix begins the names of the directories with what was set aside.
const asidePrefix = "set-aside-"

// Quarantine moves the files of a store that is not open into a new directory beside them, and returns its name. Files
// of other names stay: the directory itself may be a mount, or hold a configuration too.
func Quarantine(f vfs.FS, dir string, now time.Time) (string, error) {
	lock, err := lockDirectory(f, dir)
	if err != nil {
		return "", err
	}
	defer lock.Close()
	names, err := f.List(dir)
	if err != nil {
		return "", err
	}
	aside, err := makeAside(f, dir, now)
	if err != nil {
		return "", err
	}
	for _, name := range names {
		if ofStorage(name) {
			err = errors.Join(err, f.Rename(f.PathJoin(dir, name), f.PathJoin(aside, name)))
		}
	}
	return aside, errors.Join(err, syncDir(f, aside), syncDir(f, dir))
}

// makeAside makes a directory that is named by the time, and by a number if there is one already.
func makeAside(f vfs.FS, dir string, now time.Time) (string, error) {
	base := f.PathJoin(dir, asidePrefix+now.UTC().Format("20060102T150405Z"))
	name := base
	for i := 2; ; i++ {
		if _, err := f.Stat(name); err != nil {
			break
		}
		name = fmt.Sprintf("%s-%d", base, i)
	}
	return name, f.MkdirAll(name, 0o755)
}

func syncDir(f vfs.FS, name string) error {
	d, err := f.OpenDir(name)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// ofStorage reports whether a file is one of the store's.
func ofStorage(name string) bool {
	for _, prefix := range []string{
		"MANIFEST-", "OPTIONS-", "marker.", "temporary.", "REMOTE-OBJ-CATALOG", recentFiles,
	} {
		if strings.HasPrefix(name, prefix) {
			return true
		}
	}
	switch path.Ext(name) {
	case ".log", ".sst", ".blob", ".dbtmp":
		return name[0] >= '0' && name[0] <= '9'
	}
	return name == "CURRENT" || name == condemnedFile
}

// asBroken returns err as an ErrBroken if it says that files are damaged or missing. A disk that fails, a directory
// that may not be read and files of a later version are other matters: what is there may well be good. Files without
// the marker of their version are ones that Pebble calls not pristine.
func asBroken(err error) error {
	if err == nil || errors.Is(err, ErrBroken) {
		return err
	}
	if pebble.IsCorruptionError(err) || errors.Is(err, row.ErrCorrupt) || errors.Is(err, fs.ErrNotExist) ||
		errors.Is(err, pebble.ErrDBNotPristine) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF) {
		return fmt.Errorf("%w: %w", ErrBroken, err)
	}
	return err
}

// headless is an ErrBroken when the directory has data and nothing that says what belongs together: Pebble would take
// it for an empty one and delete the data.
func (d *Disk) headless() error {
	names, err := d.options.FS.List(d.options.Dir)
	if err != nil {
		return nil // there is none yet, or opening it tells what is wrong
	}
	data := false
	for _, name := range names {
		if strings.HasPrefix(name, "marker.manifest.") {
			return nil
		}
		ext := path.Ext(name)
		data = data || ofStorage(name) && (ext == ".sst" || ext == ".log")
	}
	if data {
		return fmt.Errorf("%w: the file marker.manifest.* is missing", ErrBroken)
	}
	return nil
}
