package disk

import (
	"errors"
	"io/fs"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// makeDirectory creates a directory and its missing parents. It syncs each directory that gains an entry, since a power
// loss could otherwise remove the whole store.
func makeDirectory(f vfs.FS, dir string) error {
	var parents []string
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
		parents = append(parents, parent)
		at = parent
	}
	if err := f.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for _, parent := range parents {
		if err := syncDir(f, parent); err != nil {
			return err
		}
	}
	return nil
}
