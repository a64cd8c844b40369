package legacy

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/record"
	"github.com/kindredkv/kindred/engine/storage"
	"github.com/kindredkv/kindred/internal/testkit"
)

const dir = "/"

// content is what the program that wrote the test store read from it. Objects are encoded, and nil if deleted.
type content struct {
	Objects, Hints map[string][]byte
	Debts          map[string][]record.Debt
	Node           causal.Node
	Ceiling        causal.Time
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func writeFile(t testing.TB, files disk.FS, name string, data []byte) {
	t.Helper()
	f, err := disk.Create(files, dir+name)
	check(t, err)
	_, err = f.Write(data)
	check(t, errors.Join(err, f.Close()))
}

// killedStore returns a store of format 5 with cells, blocks, pieces and hints, and with rows that are only in the log
// or in the recent files. See testdata/generate.go.txt.
func killedStore(t testing.TB) (files *disktest.Mem, want content) {
	archive, err := zip.OpenReader("testdata/killed.zip")
	check(t, err)
	defer archive.Close()
	files = disktest.NewCrashable()
	for _, f := range archive.File {
		data, err := fs.ReadFile(archive, f.Name)
		check(t, err)
		if f.Name == "want.json" {
			check(t, json.Unmarshal(data, &want))
		} else {
			writeFile(t, files, f.Name, data)
		}
	}
	return disktest.Crash(files, 100, rand.New(rand.NewPCG(1, 1))), want // the copy is synced
}

// open opens a store, and converts it in many steps.
func open(t *testing.T, files disk.FS) (*storage.DB, error) {
	return openWith(files, func(err error) { t.Errorf("fatal: %v", err) })
}

func openWith(files disk.FS, fatal func(error)) (*storage.DB, error) {
	o := storage.Options{Partitions: 2, CacheBytes: 4 << 20, CheckpointBytes: 64 << 10, Options: disk.Options{
		Dir: dir, FS: files, Now: time.Now, Random: rand.New(rand.NewPCG(1, 2)), RecoverLegacy: Recover,
		Logger: slog.New(slog.DiscardHandler), Fatal: fatal,
	}}
	return storage.Open(o, func(db *storage.DB) error {
		writer := record.NewWriter(db, record.Layout{InlineBytes: 2 << 10, LongBytes: 8 << 10})
		return (&converter{db: db, writer: writer, logger: o.Logger, stepBytes: 8 << 10}).run()
	})
}

// verify opens a store and compares it with the content.
func (want content) verify(t *testing.T, files disk.FS) {
	t.Helper()
	db, err := open(t, files)
	check(t, err)
	defer func() { check(t, db.Close()) }()
	if db.Node() != want.Node || db.StartTime() < want.Ceiling || db.Epoch() < 3 {
		t.Fatalf("node %d, epoch %d, start time %d", db.Node(), db.Epoch(), db.StartTime())
	}
	if got := db.LoadMeta("name"); string(got) != "value" {
		t.Fatalf("metadata: %q", got)
	}
	for name, encoding := range want.Objects {
		verifyKey(t, db, storage.Objects, name, encoding, nil)
		verifyKey(t, db, storage.Hints, name, want.Hints[name], want.Debts[name])
	}
	check(t, db.Disk().Scan(nil, nil, func(key, _ []byte) bool {
		if key[0]&0xf0 != 0x80 {
			t.Errorf("the old row %q is left", key)
		}
		return true
	}))
}

func verifyKey(t *testing.T, db *storage.DB, space storage.Space, name string, want []byte, debts []record.Debt) {
	t.Helper()
	stored, err := record.Load(db, space, object.Key{Name: name})
	check(t, err)
	defer stored.Release()
	var got []byte
	if stored.Object != nil {
		got = object.Append(nil, stored.Object.Whole())
	}
	if !bytes.Equal(got, want) || !slices.Equal(stored.Header.Debts, debts) {
		t.Fatalf("%s in space %d: %.80q with debts %v, want %.80q", name, space, got, stored.Header.Debts, want)
	}
}

// crashes converts a store, and returns what a crash leaves at about every nth file operation.
func (want content) crashes(t *testing.T, files *disktest.Mem, rng *rand.Rand, n int) (all []*disktest.Mem) {
	var mu sync.Mutex
	want.verify(t, disktest.Refusing(files, func(disktest.Op) error {
		mu.Lock()
		defer mu.Unlock()
		if rng.IntN(n) == 0 {
			all = append(all, disktest.Crash(files, 50*rng.IntN(3), rng))
		}
		return nil
	}))
	return all
}

func TestCrashesDuringConversion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		files, want := killedStore(t)
		rng, every := rand.New(rand.NewPCG(1, 2)), 3
		if testing.Short() {
			every = 30
		}
		for _, once := range want.crashes(t, files, rng, every) {
			for _, twice := range want.crashes(t, once, rng, 500) {
				want.verify(t, twice)
			}
		}
	})
}

func TestConversionResumesAfterAReadError(t *testing.T) {
	killed, want := killedStore(t)
	rng := rand.New(rand.NewPCG(testkit.Seed, 0))
	for n, failed := int32(1), true; failed; n += 1 + rng.Int32N(int32(testkit.Rounds(8, 1))) {
		intact := func(err error) {
			if errors.Is(err, disk.ErrBroken) {
				t.Errorf("read %d: %v", n, err)
			}
		}
		var reads atomic.Int32
		files := disktest.Crash(killed, 0, nil)
		db, err := openWith(disktest.Refusing(files, func(op disktest.Op) error {
			if disktest.Reads(op) && reads.Add(1) == n {
				return syscall.EIO
			}
			return nil
		}), intact)
		if err == nil {
			err = db.Close()
		}
		intact(err)
		failed = reads.Load() >= n
		want.verify(t, disktest.Crash(files, 100, rng))
	}
}

func TestConversionResumesAfterFullDisk(t *testing.T) {
	files, want := killedStore(t)
	var writes atomic.Int32
	_, err := open(t, disktest.Refusing(files, func(op disktest.Op) error {
		if disktest.Writes(op) && strings.HasSuffix(op.Path, ".wal") && writes.Add(1) > 12 {
			return syscall.ENOSPC
		}
		return nil
	}))
	if !errors.Is(err, syscall.ENOSPC) || errors.Is(err, disk.ErrBroken) {
		t.Fatalf("Open: %v", err)
	}
	want.verify(t, files)
}

func TestBrokenMarkIsCheckedAgain(t *testing.T) {
	const byFormat1 = "the store is broken: read: corrupt row: unknown format"
	for _, c := range []struct {
		name, mark     string
		corrupt, opens bool
	}{
		{"an intact store that an earlier program could not read", byFormat1, false, true},
		{"a corrupt row", byFormat1, true, false},
		{"a mark of format 5", "confirmed: " + byFormat1, false, false},
		{"a restored disk", "the store is broken: it knows of nothing after 12:00", false, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			files, want := killedStore(t)
			if c.corrupt {
				o := &pebble.Options{FS: files}
				o.Unsafe.AllowMissingWALDirs = true
				db, err := pebble.Open(dir, o)
				check(t, err)
				check(t, errors.Join(db.Set([]byte("\x00\x00o123456\x00k"), []byte{99}, pebble.Sync), db.Close()))
			}
			writeFile(t, files, "broken", []byte(c.mark))
			if c.opens {
				want.verify(t, files)
			} else if _, err := open(t, files); !errors.Is(err, disk.ErrBroken) {
				t.Errorf("Open: %v", err)
			}
			if _, err := files.Stat(dir + "broken"); (err != nil) != c.opens {
				t.Errorf("the mark: %v", err)
			}
		})
	}
}

func FuzzRows(f *testing.F) {
	inline := object.Append([]byte("\x01\x01--------"), &object.Object{})
	f.Add(inline)
	f.Add(append([]byte("\x06--------"), inline...))
	f.Add(append([]byte("\x01\x01\x01x--------"), inline...))
	f.Fuzz(func(t *testing.T, b []byte) {
		parseRecent(b, 0, 0)
		_, row := splitPieces(b)
		_, _, rowErr := decodeRow(row)
		_, _, hintErr := splitHint(b)
		for _, err := range []error{rowErr, hintErr} {
			if err != nil && !errors.Is(err, disk.ErrCorrupt) {
				t.Error(err)
			}
		}
	})
}
