package disk

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math/rand/v2"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// stores gives each store its own seed.
var stores atomic.Uint64

func testOptions(t testing.TB, fs FS) Options {
	return Options{
		Dir: "/store", FS: fs, Now: time.Now, Random: rand.New(rand.NewPCG(1, stores.Add(1))),
		Logger: slog.New(slog.DiscardHandler),
		Fatal:  func(err error) { t.Errorf("fatal: %v", err) },
	}
}

func open(t testing.TB, o Options) *Disk {
	t.Helper()
	d, err := Open(o, func(*Disk) error { return nil })
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func closeDisk(t testing.TB, d *Disk) {
	t.Helper()
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func put(t *testing.T, d *Disk, key, value string) {
	t.Helper()
	in := d.NewIngest()
	in.Set([]byte(key), []byte(value))
	check(t, in.Commit())
}

func value(t *testing.T, r Reader, key string) string {
	t.Helper()
	row, err := r.Get(nil, []byte(key))
	check(t, err)
	return string(row)
}

// files returns the content of the store's files whose names contain a string.
func files(t *testing.T, fs FS, containing string) map[string]string {
	t.Helper()
	names, err := fs.List("/store")
	check(t, err)
	all := map[string]string{}
	for _, name := range names {
		if strings.Contains(name, containing) {
			f, err := fs.Open("/store/" + name)
			check(t, err)
			content, err := io.ReadAll(f)
			check(t, errors.Join(err, f.Close()))
			all[name] = string(content)
		}
	}
	return all
}

func writeFile(t *testing.T, fs FS, name, content string) {
	t.Helper()
	f, err := Create(fs, "/store/"+name)
	check(t, err)
	_, err = f.Write([]byte(content))
	check(t, errors.Join(err, f.Close()))
}

func TestLaterFormatIsRefusedUnchanged(t *testing.T) {
	o := testOptions(t, vfs.NewMem())
	closeDisk(t, open(t, o))
	writeFile(t, o.FS, formatFile, formatContent(format+1))
	before := files(t, o.FS, "")
	if _, err := Open(o, func(*Disk) error { return nil }); !errors.Is(err, ErrLater) || errors.Is(err, ErrBroken) {
		t.Errorf("Open: %v", err)
	}
	if !maps.Equal(before, files(t, o.FS, "")) {
		t.Error("the store was changed")
	}
}

func TestEarlierProgramsAreLockedOut(t *testing.T) {
	o := testOptions(t, vfs.NewMem())
	closeDisk(t, open(t, o))
	before := files(t, o.FS, "")
	_, err := pebble.Open(o.Dir, &pebble.Options{FS: o.FS, FormatMajorVersion: pebble.FormatNewest})
	if err == nil || errors.Is(asBroken(err), ErrBroken) || !strings.Contains(err.Error(), ErrLater.Error()) {
		t.Fatalf("Open: %v", err)
	}
	if !maps.Equal(before, files(t, o.FS, "")) {
		t.Error("the store was changed")
	}
}

func TestBrokenStoreIsQuarantined(t *testing.T) {
	o := testOptions(t, vfs.NewMem())
	o.Fatal = func(error) {}
	d, l, _ := openLog(t, o, 0)
	l.Append([]byte("entry"))
	put(t, d, "k", "v")
	if _, _, _, err := tryOpenLog(o, 0); !errors.Is(err, ErrLocked) {
		t.Errorf("a second Open: %v", err)
	}
	d.Fail(ErrCorrupt)
	closeDisk(t, d)
	if _, _, _, err := tryOpenLog(o, 0); !errors.Is(err, ErrBroken) {
		t.Fatalf("Open: %v", err)
	}
	_, err := Quarantine(o.FS, o.Dir, time.Now())
	check(t, err)
	d, _, replayed := openLog(t, o, 0)
	defer closeDisk(t, d)
	if len(replayed) > 0 || value(t, d, "k") != "" {
		t.Error("the new store is not empty")
	}
}

func TestRestartsLeaveNoFilesBehind(t *testing.T) {
	o := testOptions(t, vfs.NewMem())
	var counts []int
	for range 12 {
		d, _, _ := openLog(t, o, 0)
		closeDisk(t, d)
		counts = append(counts, len(files(t, o.FS, "")))
	}
	if counts[11] > counts[3] {
		t.Errorf("files after each run: %v", counts)
	}
}

// A failure during Open makes it fail and unlock the directory, even if load succeeds or its goroutine is ended.
func TestFoundBrokenWhileOpening(t *testing.T) {
	fs := vfs.NewMem()
	found := fmt.Errorf("%w: a compaction has found it", ErrBroken)
	for name, load := range map[string]func(*Disk) error{
		"read whole": func(d *Disk) error { d.Fail(found); return nil },
		"ended":      func(d *Disk) error { d.Fail(found); runtime.Goexit(); return nil },
		"given up":   func(*Disk) error { runtime.Goexit(); return nil },
	} {
		if _, err := Open(testOptions(t, fs), load); !errors.Is(err, ErrBroken) {
			t.Errorf("%s: %v", name, err)
		}
		closeDisk(t, open(t, testOptions(t, fs)))
	}
}
