package disk

import (
	"errors"
	"io/fs"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// makeDirectory makes a directory with all that is missing above it. When it returns the whole path is on disk: each
// directory that got a new entry is synced, since a power cut could otherwise take away the store with its directory.
func makeDirectory(f vfs.FS, dir string) error {
	var grown []string
	for at := dir; ; {
		if _, err := f.Stat(at); err == nil {
			break
		} else if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		parent := f.PathDir(at)
		if parent == at {
			break
		}
		grown = append(grown, parent)
		at = parent
	}
	if err := f.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for _, parent := range grown {
		if err := syncDir(f, parent); err != nil {
			return err
		}
	}
	return nil
}
