// Package disktest has disks for tests. They are in memory, and can lose what was not synced, refuse what is asked of
// them, and be full.
package disktest

import (
	"log/slog"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/kindredkv/kindred/engine/disk"
)

// Mem is a disk in memory.
type Mem = vfs.MemFS

// New returns an empty disk.
func New() *Mem { return vfs.NewMem() }

// Open opens a store on a disk, with some clock. The test fails when the store does.
func Open(t testing.TB, fs disk.FS, now func() time.Time) *disk.Disk {
	t.Helper()
	d, err := disk.Open(disk.Options{
		Dir: "/store", FS: fs, Now: now, Random: rand.New(rand.NewPCG(1, 2)), Logger: slog.New(slog.DiscardHandler),
		Fatal: func(err error) { t.Errorf("fatal: %v", err) },
	}, func(*disk.Disk) error { return nil })
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// NewCrashable returns an empty disk for Crash.
func NewCrashable() *Mem { return vfs.NewCrashableMem() }

// Crash is a copy of the disk as the loss of power leaves it: with all that was synced, and so many percent of the
// rest. rng may be nil for 0.
func Crash(m *Mem, percent int, rng *rand.Rand) *Mem {
	return m.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: percent, RNG: rng})
}

// SetFree has the disk be of a gigabyte, and say how much of it is free.
func SetFree(m *Mem, free uint64) {
	m.TestingSetDiskUsage(vfs.DiskUsage{TotalBytes: 1 << 30, AvailBytes: free, UsedBytes: 1<<30 - free})
}

// OpenFile opens a file of the disk, to read and to write.
func OpenFile(m *Mem, name string) (disk.File, error) {
	return m.OpenReadWrite(name, vfs.WriteCategoryUnspecified)
}

// Op is what is asked of a disk.
type Op = errorfs.Op

// Writes reports whether an operation changes the content of a file, or syncs it.
func Writes(op Op) bool {
	switch op.Kind {
	case errorfs.OpFileWrite, errorfs.OpFileWriteAt, errorfs.OpFileSync, errorfs.OpFileSyncData, errorfs.OpFileSyncTo:
		return true
	}
	return false
}

// Opens reports whether an operation takes a file descriptor.
func Opens(op Op) bool {
	switch op.Kind {
	case errorfs.OpCreate, errorfs.OpOpen, errorfs.OpOpenDir, errorfs.OpReuseForWrite, errorfs.OpList, errorfs.OpLock:
		return true
	}
	return false
}

// Refusing is a disk that asks before each operation, and refuses it with the error.
func Refusing(fs disk.FS, refuse func(Op) error) disk.FS {
	return errorfs.Wrap(fs, errorfs.InjectorFunc(refuse))
}
