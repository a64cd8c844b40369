// Package disktest provides in-memory file systems for tests. They can lose unsynced data, return errors and be full.
package disktest

import (
	"io"
	"log/slog"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/kindredkv/kindred/engine/disk"
)

// Mem is an in-memory disk.
type Mem struct {
	*vfs.MemFS
	// nested keeps Crash away from the operations in which MemFS takes its read lock twice, and would deadlock with it.
	nested sync.Mutex
}

// Link implements vfs.FS.
func (m *Mem) Link(from, to string) error {
	m.nested.Lock()
	defer m.nested.Unlock()
	return m.MemFS.Link(from, to)
}

// ReuseForWrite implements vfs.FS.
func (m *Mem) ReuseForWrite(from, to string, category vfs.DiskWriteCategory) (vfs.File, error) {
	m.nested.Lock()
	defer m.nested.Unlock()
	return m.MemFS.ReuseForWrite(from, to, category)
}

// Lock implements vfs.FS.
func (m *Mem) Lock(name string) (io.Closer, error) {
	m.nested.Lock()
	defer m.nested.Unlock()
	return m.MemFS.Lock(name)
}

// Unwrap implements vfs.FS.
func (m *Mem) Unwrap() vfs.FS { return m.MemFS }

// New returns an empty disk.
func New() *Mem { return &Mem{MemFS: vfs.NewMem()} }

// Open opens a Disk without a log. The test fails if the store does.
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
func NewCrashable() *Mem { return &Mem{MemFS: vfs.NewCrashableMem()} }

// Crash returns a copy of the disk after a power loss: all synced data, and a percentage of the rest. rng may be nil if
// that is 0.
func Crash(m *Mem, percent int, rng *rand.Rand) *Mem {
	m.nested.Lock()
	defer m.nested.Unlock()
	return &Mem{MemFS: m.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: percent, RNG: rng})}
}

// SetFree makes the disk report a size of 1 GiB and the given free space.
func SetFree(m *Mem, free uint64) { SetUsage(m, 1<<30, free) }

// SetUsage is SetFree for any size.
func SetUsage(m *Mem, total, free uint64) {
	m.TestingSetDiskUsage(vfs.DiskUsage{TotalBytes: total, AvailBytes: free, UsedBytes: total - free})
}

// OpenFile opens a file for reading and writing.
func OpenFile(m *Mem, name string) (disk.File, error) {
	return m.OpenReadWrite(name, vfs.WriteCategoryUnspecified)
}

// Op is a file system operation.
type Op = errorfs.Op

// Reads reports whether an operation only reads a file, a directory or their metadata.
func Reads(op Op) bool { return op.Kind.ReadOrWrite() == errorfs.OpIsRead }

// Writes reports whether an operation changes the content of a file, or syncs it.
func Writes(op Op) bool {
	switch op.Kind {
	case errorfs.OpFileWrite, errorfs.OpFileWriteAt, errorfs.OpFileSync, errorfs.OpFileSyncData, errorfs.OpFileSyncTo:
		return true
	}
	return false
}

// SyncsLog reports whether an operation syncs a segment of the write-ahead log.
func SyncsLog(op Op) bool {
	return op.Kind == errorfs.OpFileSyncData && strings.HasSuffix(op.Path, ".wal")
}

// Opens reports whether an operation takes a file descriptor.
func Opens(op Op) bool {
	switch op.Kind {
	case errorfs.OpCreate, errorfs.OpOpen, errorfs.OpOpenDir, errorfs.OpReuseForWrite, errorfs.OpList, errorfs.OpLock:
		return true
	}
	return false
}

// Refusing returns a disk that calls refuse before each operation, and fails the operation if it returns an error.
func Refusing(fs disk.FS, refuse func(Op) error) disk.FS {
	return errorfs.Wrap(fs, errorfs.InjectorFunc(refuse))
}
