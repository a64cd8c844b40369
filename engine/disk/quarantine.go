package disk

import (
	"errors"
	"fmt"
	"path"
	"strings"
	"time"
)

// quarantinePrefix starts the names of directories with quarantined files.
const quarantinePrefix = "set-aside-"

// Quarantine moves the files of a closed store into a new subdirectory, and returns its path. Other files stay, and so
// does the directory itself, which may be a mount point.
func Quarantine(f FS, dir string, now time.Time) (string, error) {
	lock, err := lockDirectory(f, dir)
	if err != nil {
		return "", err
	}
	defer lock.Close()
	names, err := f.List(dir)
	if err != nil {
		return "", err
	}
	target, err := makeQuarantine(f, dir, now)
	if err != nil {
		return "", err
	}
	for _, name := range names {
		if isStoreFile(name) {
			err = errors.Join(err, f.Rename(f.PathJoin(dir, name), f.PathJoin(target, name)))
		}
	}
	return target, errors.Join(err, syncDir(f, target), syncDir(f, dir))
}

// makeQuarantine creates a directory named after the time, with a number appended if that name is taken.
func makeQuarantine(f FS, dir string, now time.Time) (string, error) {
	base := f.PathJoin(dir, quarantinePrefix+now.UTC().Format("20060102T150405Z"))
	name := base
	for i := 2; ; i++ {
		if _, err := f.Stat(name); err != nil {
			break
		}
		name = fmt.Sprintf("%s-%d", base, i)
	}
	return name, f.MkdirAll(name, 0o755)
}

// isStoreFile reports whether a file belongs to a store of any format.
func isStoreFile(name string) bool {
	for _, prefix := range []string{
		"MANIFEST-", "OPTIONS-", "marker.", "temporary.", "REMOTE-OBJ-CATALOG", "recent-", tempPrefix,
	} {
		if strings.HasPrefix(name, prefix) {
			return true
		}
	}
	switch path.Ext(name) {
	case ".log", ".sst", ".blob", ".dbtmp", segmentExt:
		return name[0] >= '0' && name[0] <= '9'
	}
	return name == "CURRENT" || name == brokenFile
}
