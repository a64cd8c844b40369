package disk

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// While its path leads elsewhere, a store refuses what needs a file, touches nothing there, and stays intact.
func TestMissingDirectory(t *testing.T) {
	for name, replace := range map[string]func(dir string) error{
		"by nothing":     func(string) error { return nil },
		"by a file":      func(dir string) error { return os.WriteFile(dir, nil, 0o644) },
		"by a directory": func(dir string) error { return os.Mkdir(dir, 0o755) },
		"by a copy":      func(dir string) error { return os.CopyFS(dir, os.DirFS(dir+".old")) },
	} {
		t.Run(name, func(t *testing.T) {
			o := testOptions(t, Files)
			o.Dir = filepath.Join(t.TempDir(), "store")
			d, l, _ := openLog(t, o, 0)
			put(t, d, "a", "before")
			begun := d.NewIngest()
			begun.Set([]byte("b"), []byte("begun"))

			check(t, os.Rename(o.Dir, o.Dir+".old"))
			check(t, replace(o.Dir))
			before, _ := Files.List(o.Dir) // it need not be a directory
			if d.CheckSpace(); !d.NearlyFull() {
				t.Error("writes are accepted")
			}
			later := d.NewIngest()
			later.Set([]byte("b"), []byte("later"))
			for i, err := range []error{
				begun.Commit(), later.Commit(), d.Drop([]byte("a"), []byte("b")),
				d.Compact(context.Background(), func(key []byte) []byte { return append(key, 0xff) }),
			} {
				if !errors.Is(err, ErrNoSpace) {
					t.Errorf("change %d returns %v", i, err)
				}
			}
			l.segmentBytes = minSegmentBytes // so that the spare segment is used, and another one is due
			for range 3 {
				l.Append(make([]byte, minSegmentBytes))
				check(t, l.Sync())
			}
			closeDisk(t, d)
			if after, _ := Files.List(o.Dir); len(after) != len(before) {
				t.Errorf("the files at the path change from %v to %v", before, after)
			}

			o.Dir += ".old"
			d, _, replayed := openLog(t, o, 0)
			defer closeDisk(t, d)
			a, b := value(t, d, "a"), value(t, d, "b")
			if a != "before" || b != "" || len(replayed) != 3*minSegmentBytes {
				t.Errorf("the moved store has %q and %q, and a log of %d bytes", a, b, len(replayed))
			}
		})
	}
}

// A store continues once its directory is back. An error that proves nothing changes nothing.
func TestDirectoryReturns(t *testing.T) {
	o := testOptions(t, Files)
	o.Dir = filepath.Join(t.TempDir(), "store")
	d := open(t, o)
	defer closeDisk(t, d)
	expect := func(missing bool) {
		t.Helper()
		if d.CheckSpace(); d.DirectoryMissing() != missing {
			t.Fatalf("the directory counts as missing: %t", !missing)
		}
	}
	d.directory.mu.Lock() // keeps the periodic check from seeing the step in between
	err := errors.Join(os.Rename(o.Dir, o.Dir+".old"), os.Symlink(o.Dir, o.Dir))
	d.directory.mu.Unlock()
	check(t, err)
	expect(false) // ELOOP
	check(t, os.Remove(o.Dir))
	expect(true)
	check(t, os.Symlink(o.Dir+".old", o.Dir))
	expect(false)
	put(t, d, "a", "after")
}
