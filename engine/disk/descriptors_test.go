package disk

import (
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

// The log can be synced without a free descriptor, even if that finds room for the reserve.
func TestLogNeedsNoDescriptor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem()
		disk.TestingSetDiskUsage(vfs.DiskUsage{TotalBytes: 1 << 30, AvailBytes: 50 << 20})
		var lacking atomic.Bool
		d, l, _ := openLog(t, testOptions(t, inject(disk, func(op errorfs.Op) error {
			if op.Kind == errorfs.OpCreate && lacking.Load() {
				return syscall.EMFILE
			}
			return nil
		})), 0)
		defer closeDisk(t, d)
		synctest.Wait()
		lacking.Store(true)
		disk.TestingSetDiskUsage(vfs.DiskUsage{TotalBytes: 1 << 30, AvailBytes: 1 << 30})
		d.space.untilCheck.Store(0)
		l.Append([]byte("entry"))
		var synced atomic.Bool
		go func() { synced.Store(l.Sync() == nil) }()
		synctest.Wait()
		if !synced.Load() {
			t.Error("the log is not synced")
		}

		lacking.Store(false)
		time.Sleep(2 * time.Second) // fake time
		_, err := disk.Stat(d.space.reservePath(reserveFiles - 1))
		check(t, err)
	})
}
