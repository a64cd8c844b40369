package disk

import (
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// stores is a seed for each store: two that draw the same numbers are the same writer.
var stores atomic.Uint64

func testOptions(t *testing.T, fs FS) Options {
	return Options{
		Dir: "/store", FS: fs, Now: time.Now, Random: rand.New(rand.NewPCG(1, stores.Add(1))),
		Logger: slog.New(slog.DiscardHandler),
		Fatal:  func(err error) { t.Errorf("fatal: %v", err) },
	}
}

func open(t *testing.T, o Options) *Disk {
	t.Helper()
	d, err := Open(o, func(*Disk) error { return nil })
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func closeDisk(t *testing.T, d *Disk) {
	t.Helper()
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
}

func put(t *testing.T, d *Disk, key, value string) {
	t.Helper()
	b := d.NewBatch()
	if err := errors.Join(b.Set([]byte(key), []byte(value)), d.Apply(b), b.Close()); err != nil {
		t.Fatal(err)
	}
}

func value(t *testing.T, d *Disk, key string) string {
	t.Helper()
	row, err := d.Get([]byte(key))
	if err != nil {
		t.Fatal(err)
	}
	return string(row)
}

// A store that a later version has written is refused and left as it is.
func TestStoresOfLaterVersions(t *testing.T) {
	o := testOptions(t, vfs.NewMem())
	d := open(t, o)
	if err := setMetaNumber(d.db, metaFormat, format+1, d.syncOption()); err != nil {
		t.Fatal(err)
	}
	closeDisk(t, d)
	if _, err := Open(o, func(*Disk) error { return nil }); !errors.Is(err, ErrLater) || errors.Is(err, ErrBroken) {
		t.Errorf("it opens with %v", err)
	}
}

// What storage finds to be broken while the store is being opened keeps it from opening, and leaves its directory free:
// also when the store's own rows were read without an error, and when the goroutine that reads them ends.
func TestFoundBrokenWhileOpening(t *testing.T) {
	fs := vfs.NewMem()
	found := fmt.Errorf("%w: a compaction has found it", ErrBroken)
	for name, begin := range map[string]func(*Disk) error{
		"read whole": func(d *Disk) error { d.Fail(found); return nil },
		"ended":      func(d *Disk) error { d.Fail(found); runtime.Goexit(); return nil },
		"given up":   func(*Disk) error { runtime.Goexit(); return nil },
	} {
		if _, err := Open(testOptions(t, fs), begin); !errors.Is(err, ErrBroken) {
			t.Errorf("%s: %v", name, err)
		}
		closeDisk(t, open(t, testOptions(t, fs)))
	}
}
