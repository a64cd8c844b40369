package disk

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// moveAway moves the last file of a store that matches a pattern, and returns how to undo that.
func moveAway(t *testing.T, dir, pattern string) (undo func()) {
	paths, err := filepath.Glob(filepath.Join(dir, pattern))
	if err != nil || len(paths) == 0 {
		t.Fatalf("no file is named %s: %v", pattern, err)
	}
	path, away := paths[len(paths)-1], filepath.Join(t.TempDir(), "file")
	check(t, os.Rename(path, away))
	return func() { check(t, os.Rename(away, path)) }
}

// The store counts as incomplete exactly while it could not be opened again.
func TestMissingFile(t *testing.T) {
	for pattern, needed := range map[string]bool{
		"*.sst": true, "MANIFEST-*": true, manifestMarker + "*": true, versionMarker + "*": true, formatFile: true,
		"OPTIONS-0*": false, "*.log": false, "reserve-*": false,
	} {
		t.Run(pattern, func(t *testing.T) {
			o := testOptions(t, Files)
			o.Dir = filepath.Join(t.TempDir(), "store")
			d, _, _ := openLog(t, o, 0)
			put(t, d, "a", "before")
			_ = value(t, d, "a") // opens the table

			undo := moveAway(t, o.Dir, pattern)
			if d.checkFiles(); d.DirectoryMissing() != needed || d.NearlyFull() != needed {
				t.Fatalf("the store counts as incomplete: %t", !needed)
			}
			in := d.NewIngest()
			in.Set([]byte("b"), []byte("meanwhile"))
			if err := in.Commit(); errors.Is(err, ErrDirectoryMissing) != needed || value(t, d, "a") != "before" {
				t.Errorf("an ingestion returns %v, and a read %q", err, value(t, d, "a"))
			}
			if needed {
				undo()
				d.checkFiles()
			}
			put(t, d, "b", "after")
			closeDisk(t, d)

			d, _, _ = openLog(t, o, 0)
			defer closeDisk(t, d)
			if a, b := value(t, d, "a"), value(t, d, "b"); a != "before" || b != "after" {
				t.Errorf("the reopened store has %q and %q", a, b)
			}
		})
	}
}

// After a checkpoint, the log does not depend on its lost segments.
func TestLostSegments(t *testing.T) {
	const complete, active, spare = "000001.wal", "000002.wal", "000003.wal"
	for how, lose := range map[string]func(path string) error{
		"deleted": os.Remove, "emptied": func(path string) error { return os.Truncate(path, 0) },
		"replaced": func(path string) error {
			number, _ := parseSegmentName(filepath.Base(path))
			return errors.Join(os.Remove(path), os.WriteFile(path, segmentHeader(number, 1), 0o600))
		},
	} {
		for _, names := range [][]string{{complete}, {active}, {active, spare}, {complete, active, spare}} {
			t.Run(fmt.Sprint(how, names), func(t *testing.T) { loseSegments(t, names, lose) })
		}
	}
}

func loseSegments(t *testing.T, names []string, lose func(path string) error) {
	o := testOptions(t, Files)
	o.Dir = filepath.Join(t.TempDir(), "store")
	d, l, _ := openLog(t, o, 0)
	l.Append([]byte("first run"))
	closeDisk(t, d)
	d, l, _ = openLog(t, o, 0)
	if segments, _ := l.writtenSegments(); slices.ContainsFunc(segments, l.isLost) {
		t.Fatal("an intact segment counts as lost")
	}
	for _, name := range names {
		check(t, lose(filepath.Join(o.Dir, name)))
	}
	l.Append([]byte("unnoticed"))
	check(t, l.Sync())
	notify(l.maintenanceDue)
	<-l.Lost()

	saved := l.End()
	l.Truncate(saved)
	l.Append([]byte("later"))
	closeDisk(t, d)
	d, _, replayed := openLog(t, o, saved)
	defer closeDisk(t, d)
	if string(replayed) != "later" {
		t.Errorf("%q is replayed", replayed)
	}
}
