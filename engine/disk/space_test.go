package disk

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

// The writes between two checks cannot fill the disk.
func TestWritesTriggerSpaceCheck(t *testing.T) {
	disk := vfs.NewCrashableMem()
	disk.TestingSetDiskUsage(vfs.DiskUsage{TotalBytes: 1 << 30, AvailBytes: 1 << 30})
	s := open(t, testOptions(t, disk))
	defer closeDisk(t, s)
	s.space.mu.Lock() // excludes the periodic check
	left := s.space.untilCheck.Load()
	s.space.mu.Unlock()
	disk.TestingSetDiskUsage(vfs.DiskUsage{TotalBytes: 1 << 30, AvailBytes: 50 << 20})
	s.space.wrote(int(left) + 1)
	if !s.NearlyFull() {
		t.Error("the free space was not checked")
	}
}

// A full disk releases the reserve for writes that cannot wait. A compaction gets none of it, and is not fatal.
func TestReserve(t *testing.T) {
	disk := vfs.NewCrashableMem()
	disk.TestingSetDiskUsage(vfs.DiskUsage{TotalBytes: 1 << 30, AvailBytes: 1 << 30})
	reserved := func() (n int) {
		for i := range reserveFiles {
			if _, err := disk.Stat(fmt.Sprintf("/store/"+reserveName, i+1)); err == nil {
				n++
			}
		}
		return n
	}
	full := func() bool { return reserved() == reserveFiles }
	o := testOptions(t, errorfs.Wrap(disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileWrite && full() {
			return syscall.ENOSPC
		}
		return nil
	})))
	armed := false
	plain := o.FS
	o.FS = switched{on: &armed, off: disk, FS: plain}
	s := open(t, o)
	defer closeDisk(t, s)
	if reserved() != reserveFiles {
		t.Fatalf("%d files are reserved", reserved())
	}
	armed = true
	f, err := s.guard(o.FS).Create("/store/table", "pebble-compaction")
	if err == nil {
		_, err = f.Write([]byte("x"))
	}
	if !errors.Is(err, ErrNoSpace) || reserved() != reserveFiles {
		t.Errorf("a compaction without room: %v, %d files are reserved", err, reserved())
	}
	if f, err = s.guard(o.FS).Create("/store/log", "pebble-wal"); err == nil {
		_, err = f.Write([]byte("x"))
	}
	if err != nil || reserved() != reserveFiles-1 || !s.NearlyFull() {
		t.Errorf("a log without room: %v, %d files are reserved", err, reserved())
	}
}

// Another program may fill the disk between two checks.
func TestAFailedWriteUpdatesTheFreeSpace(t *testing.T) {
	disk := vfs.NewCrashableMem()
	disk.TestingSetDiskUsage(vfs.DiskUsage{TotalBytes: 1 << 30, AvailBytes: 1 << 30})
	s := open(t, testOptions(t, disk))
	defer closeDisk(t, s)
	s.space.mu.Lock() // excludes the periodic check
	defer s.space.mu.Unlock()
	var log strings.Builder
	s.space.logger = slog.New(slog.NewTextHandler(&log, nil))
	disk.TestingSetDiskUsage(vfs.DiskUsage{TotalBytes: 1 << 30, AvailBytes: 4096})
	s.space.release(syscall.ENOSPC)
	if !s.CriticallyFull() || !strings.Contains(log.String(), " free=4096 ") {
		t.Errorf("critically full: %v; the log has %s", s.CriticallyFull(), &log)
	}
}

// switched makes files on one of two file systems of one disk.
type switched struct {
	FS
	on  *bool
	off FS
}

func (s switched) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if *s.on {
		return s.FS.Create(name, category)
	}
	return s.off.Create(name, category)
}
