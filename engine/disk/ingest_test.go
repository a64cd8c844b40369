package disk

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

// rowKey returns the ith of a sequence of ascending keys that look like hashes.
func rowKey(buf []byte, i int) []byte {
	buf = binary.BigEndian.AppendUint32(append(buf[:0], 0x80), uint32(i))
	return append(binary.BigEndian.AppendUint64(buf, uint64(i)*0x9e3779b97f4a7c15), "key:00000000"...)
}

func ingestOf(d *Disk, rows, valueBytes int) *Ingest {
	in, key, value := d.NewIngest(), make([]byte, 32), make([]byte, valueBytes)
	for i := range rows {
		in.Set(rowKey(key, i), value)
	}
	return in
}

func keys(t *testing.T, r Reader) (all []string) {
	t.Helper()
	iter, err := r.Iterate(nil)
	check(t, err)
	for ok := iter.First(); ok; ok = iter.Next() {
		all = append(all, string(iter.Key()))
	}
	check(t, iter.Close())
	return all
}

func TestIngestAndRead(t *testing.T) {
	d := open(t, testOptions(t, vfs.NewMem()))
	defer closeDisk(t, d)
	old := []string{"a", "b", "c", "d", "e"}
	for _, key := range old {
		put(t, d, key, "old")
	}
	before := d.Snapshot()
	defer before.Close()
	in := d.NewIngest()
	in.Delete([]byte("a"))
	in.DeleteRange([]byte("b"), []byte("d"))
	in.Set([]byte("d"), nil)
	check(t, errors.Join(in.Commit(), d.NewIngest().Commit()))
	if got := keys(t, d); !slices.Equal(got, old[3:]) {
		t.Errorf("keys: %q", got)
	}
	if got := keys(t, before); !slices.Equal(got, old) || value(t, before, "d") != "old" {
		t.Errorf("keys of the snapshot: %q", got)
	}
	absent, _ := d.Get([]byte("buf"), []byte("c"))
	empty, _ := d.Get(nil, []byte("d"))
	appended, _ := d.Get([]byte("buf"), []byte("e"))
	if absent != nil || empty == nil || string(appended) != "bufold" {
		t.Errorf("absent %#v, empty %#v, appended %q", absent, empty, appended)
	}
}

// A crash at any point leaves all tables of an ingestion or none, and never leaves them without the preceding log.
func TestIngestIsAtomic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewCrashableMem()
		var crashing atomic.Bool
		crashes := make(chan FS, 1000)
		d, l, _ := openLog(t, testOptions(t, inject(fs, func(errorfs.Op) error {
			if rng := rand.New(rand.NewPCG(1, uint64(len(crashes)))); crashing.Load() {
				crashes <- fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 50, RNG: rng})
			}
			return nil
		})), 0)
		crashing.Store(true)
		l.Append([]byte("entry"))
		in := ingestOf(d, 1, splitBytes)
		in.Set([]byte{0x81}, nil)
		check(t, in.Commit())
		closeDisk(t, d)
		close(crashes)
		for fs := range crashes {
			d, _, log := openLog(t, testOptions(t, fs), 0)
			rows := len(keys(t, d))
			closeDisk(t, d)
			if temp := len(files(t, fs, tempPrefix)); rows == 1 || rows == 2 && len(log) == 0 || temp > 0 {
				t.Errorf("%d rows, log %q, %d temporary files", rows, log, temp)
			}
		}
	})
}

// Pebble has no hook between adding tables and making them visible, so this ingestion is held at an earlier step.
func TestNoCompactionEndsDuringAnIngestion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var holding atomic.Bool
		resume := make(chan struct{})
		d := open(t, testOptions(t, inject(vfs.NewMem(), func(op errorfs.Op) error {
			if op.Kind == errorfs.OpRename && holding.CompareAndSwap(true, false) {
				<-resume
			}
			return nil
		})))
		defer closeDisk(t, d)
		put(t, d, "key", "first")
		put(t, d, "key", "second")
		holding.Store(true)
		ingested, compacted := make(chan error, 1), make(chan error, 1)
		in := d.NewIngest()
		in.Set([]byte("key"), []byte("third"))
		go func() { ingested <- in.Commit() }()
		synctest.Wait()
		go func() { compacted <- d.db.Compact(t.Context(), []byte("a"), []byte("z"), false) }()
		time.Sleep(time.Minute) // fake time
		if len(ingested) > 0 || len(compacted) > 0 {
			t.Errorf("%d ingestions and %d compactions have ended", len(ingested), len(compacted))
		}
		close(resume)
		check(t, errors.Join(<-ingested, <-compacted))
		if got := value(t, d, "key"); got != "third" {
			t.Errorf("the row is %q", got)
		}
	})
}

func TestIngestOnFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewMem()
		fs.TestingSetDiskUsage(vfs.DiskUsage{TotalBytes: 64 << 20, AvailBytes: 64 << 20})
		var refusals atomic.Int32
		d := open(t, testOptions(t, inject(fs, func(op errorfs.Op) error {
			if op.Kind == errorfs.OpFileWrite && refusals.Add(-1) >= 0 {
				return syscall.ENOSPC
			}
			return nil
		})))
		defer closeDisk(t, d)
		check(t, ingestOf(d, 200, 10<<10).Commit())
		fs.TestingSetDiskUsage(vfs.DiskUsage{TotalBytes: 64 << 20})
		d.CheckSpace()
		err := ingestOf(d, 300, 10<<10).Commit()
		if temp := len(files(t, fs, tempPrefix)); !errors.Is(err, ErrNoSpace) || temp > 0 {
			t.Errorf("a large ingestion: %v, %d temporary files", err, temp)
		}

		refusals.Store(1)
		in := d.NewIngest()
		for i := range 199 {
			in.Delete(rowKey(nil, i))
		}
		check(t, in.Commit())
		fs.TestingSetDiskUsage(vfs.DiskUsage{TotalBytes: 64 << 20, AvailBytes: 4 << 20})
		check(t, d.Compact(t.Context(), gapAfterRow))
		time.Sleep(time.Minute) // fake time
		if rows, size := len(keys(t, d)), d.Stats().Bytes; rows != 1 || size > 200<<10 {
			t.Errorf("%d rows take %d bytes", rows, size)
		}

		refusals.Store(1000)
		for range reserveFiles {
			if err := ingestOf(d, 1, 1).Commit(); !errors.Is(err, ErrNoSpace) {
				t.Errorf("without any space: %v", err)
			}
		}
		refusals.Store(0)
		if left := len(files(t, fs, "reserve-")); left != reserveFiles/2 {
			t.Errorf("%d reserve files are left for the log", left)
		}
	})
}

func TestTablesAreColumnarOnlyUnderFakeTime(t *testing.T) {
	ingest := func(t *testing.T, columnar bool) {
		d := open(t, testOptions(t, vfs.NewMem()))
		defer closeDisk(t, d)
		check(t, ingestOf(d, 100, 1000).Commit())
		if format := d.tableOptions.TableFormat; format.BlockColumnar() != columnar {
			t.Errorf("the table format is %s", format)
		}
	}
	synctest.Test(t, func(t *testing.T) { ingest(t, true) })
	ingest(t, false)
}

// The footer is the only part of a table without a checksum.
func TestDamagedTableFooter(t *testing.T) {
	const footerBytes = 53
	intact := vfs.NewCrashableMem()
	d := open(t, testOptions(t, intact))
	put(t, d, "k", "v")
	closeDisk(t, d)
	for name, content := range files(t, intact, ".sst") {
		for bit := range 8 * footerBytes {
			o, damaged := testOptions(t, intact.CrashClone(vfs.CrashCloneCfg{})), []byte(content)
			o.Fatal = func(error) {}
			damaged[len(damaged)-footerBytes+bit/8] ^= 1 << (bit % 8)
			writeFile(t, o.FS, name, string(damaged))
			var got []byte
			d, err := Open(o, func(d *Disk) (err error) {
				got, err = d.Get(nil, []byte("k"))
				return err
			})
			if err == nil {
				closeDisk(t, d)
			}
			if !errors.Is(err, ErrBroken) && (err != nil || string(got) != "v") {
				t.Errorf("bit %d: read %q, %v", bit, got, err)
			}
		}
	}
}

func BenchmarkIngest(b *testing.B) {
	for _, size := range []int{125, 6000} {
		b.Run(fmt.Sprint(size), func(b *testing.B) {
			o := testOptions(b, Files)
			o.Dir = b.TempDir()
			d := open(b, o)
			defer closeDisk(b, d)
			check(b, ingestOf(d, b.N, size).Commit())
		})
	}
}

func BenchmarkGet(b *testing.B) {
	const rows = 1 << 20
	o := testOptions(b, Files)
	o.Dir = b.TempDir()
	d := open(b, o)
	defer closeDisk(b, d)
	check(b, ingestOf(d, rows, 125).Commit())
	key, buf := make([]byte, 32), make([]byte, 0, 256)
	for name, suffix := range map[string]string{"present": "", "absent": "x"} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				if _, err := d.Get(buf, append(rowKey(key, rand.IntN(rows)), suffix...)); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// Ascending writes, as of a restore or a queue, overlap only the previous ingestion. Each then adds a sublevel, but
// Pebble sees no key in more than two tables, and starts no compaction to wait for.
func TestAscendingIngestionsAreCompacted(t *testing.T) {
	d := open(t, testOptions(t, vfs.NewMem()))
	defer closeDisk(t, d)
	const ingestions = 4 * maxSublevels
	for i := range ingestions {
		in := d.NewIngest()
		in.Set(rowKey(nil, i), []byte("new"))
		in.Set(rowKey(nil, i+1), []byte("old"))
		check(t, in.Commit())
		if depth := d.db.Metrics().Levels[0].Sublevels; depth > maxSublevels {
			t.Fatalf("%d sublevels after ingestion %d", depth, i)
		}
	}
	for i := range ingestions {
		if got := value(t, d, string(rowKey(nil, i))); got != "new" {
			t.Errorf("row %d is %q", i, got)
		}
	}
}

func TestTheManifestDoesNotGrowWithAge(t *testing.T) {
	fs, key := vfs.NewMem(), bytes.Repeat([]byte{0x80}, 4<<10)
	d := open(t, testOptions(t, fs))
	for range 4 * manifestBytes / len(key) {
		in := d.NewIngest()
		in.Set(key, nil)
		check(t, in.Commit())
	}
	closeDisk(t, d)
	for name, content := range files(t, fs, "MANIFEST") {
		if len(content) > 2*manifestBytes {
			t.Errorf("%s has %d bytes", name, len(content))
		}
	}
	d = open(t, testOptions(t, fs))
	defer closeDisk(t, d)
	if got := keys(t, d); len(got) != 1 {
		t.Errorf("%d rows", len(got))
	}
}
