package disk

import (
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

// Pebble writes a new manifest on another goroutine while it opens. If that fails, Open reports why.
func TestOpenFailsIfManifestCannotBeWritten(t *testing.T) {
	for name, kind := range map[string]errorfs.OpKind{
		"create": errorfs.OpCreate, "write": errorfs.OpFileWrite, "sync": errorfs.OpFileSync,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			mem := vfs.NewCrashableMem()
			d := open(t, testOptions(t, mem))
			put(t, d, "key", "value")
			closeDisk(t, d)

			full := errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
				if op.Kind == kind && strings.Contains(op.Path, "MANIFEST-") {
					return syscall.ENOSPC
				}
				return nil
			}))
			_, err := Open(testOptions(t, full), func(*Disk) error { return nil })
			if err == nil || errors.Is(err, ErrBroken) || !strings.Contains(err.Error(), syscall.ENOSPC.Error()) {
				t.Fatalf("opened on a full disk: %v", err)
			}

			d = open(t, testOptions(t, mem.CrashClone(vfs.CrashCloneCfg{}))) // the process has ended
			defer closeDisk(t, d)
			if got := value(t, d, "key"); got != "value" {
				t.Errorf("the row is %q", got)
			}
		})
	}
}

// Each operation that writes during a start fails in turn. Open returns the cause, and the next start finds the rows.
func TestEachWriteOfAStartMayFail(t *testing.T) {
	for name, want := range map[string][]string{"a new store": nil, "an existing store": {"key"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			before := vfs.NewCrashableMem()
			for _, key := range want {
				d := open(t, testOptions(t, before))
				put(t, d, key, "value")
				closeDisk(t, d)
			}
			for n := int32(1); ; n++ {
				mem := before.CrashClone(vfs.CrashCloneCfg{})
				if failed := startWithFailedWrite(t, mem, n); !failed {
					return
				}
				d := open(t, testOptions(t, mem.CrashClone(vfs.CrashCloneCfg{}))) // the process has ended
				if got := keys(t, d); !slices.Equal(got, want) {
					t.Errorf("after write %d has failed, the rows are %q", n, got)
				}
				closeDisk(t, d)
			}
		})
	}
}

// startWithFailedWrite opens a store while its nth write fails, and reports whether there were that many.
func startWithFailedWrite(t *testing.T, fs vfs.FS, n int32) (failed bool) {
	t.Helper()
	var left atomic.Int32
	left.Store(n)
	o := testOptions(t, inject(fs, func(op errorfs.Op) error {
		if op.Kind.ReadOrWrite() == errorfs.OpIsWrite && left.Add(-1) == 0 {
			return syscall.EIO
		}
		return nil
	}))
	o.Fatal = func(error) {} // a write of the start may end after it
	d, err := Open(o, func(*Disk) error { return nil })
	failed = left.Swap(-1) <= 0
	if err == nil {
		_ = d.Close() // fails if such a write has
	} else if errors.Is(err, ErrBroken) || !strings.Contains(err.Error(), syscall.EIO.Error()) {
		t.Errorf("write %d has failed, and Open reports %v", n, err)
	}
	return failed
}
