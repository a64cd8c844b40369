package engine

import (
	"bytes"
	"errors"
	"fmt"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/object"
)

// crowded is a file system that has no descriptor for the next files that are to be opened.
func crowded(fs disk.FS, why error, lacking *atomic.Int64) disk.FS {
	return disktest.Refusing(fs, func(op disktest.Op) error {
		if disktest.Opens(op) && lacking.Load() > 0 {
			lacking.Add(-1)
			return why
		}
		return nil
	})
}

// A store that finds no file descriptor waits for one, and keeps all that it is given.
func TestTooManyOpenFiles(t *testing.T) {
	for _, why := range []error{syscall.EMFILE, syscall.ENFILE} {
		var lacking atomic.Int64
		o := testOptions(t, crowded(disktest.New(), why, &lacking))
		o.OpenFiles, o.CheckpointBytes = 100, 1<<20
		s := open(t, o)
		value := bytes.Repeat([]byte("x"), 100_000)
		const keys = 100 // enough for new logs and tables
		lacking.Store(3)
		for i := range keys {
			if err := tryPut(s, fmt.Sprint(i), value); err != nil {
				t.Fatalf("write %d: %v", i, err)
			}
		}
		for i := range keys {
			if o, err := s.Get(object.Key{Name: fmt.Sprint(i)}); err != nil || o == nil {
				t.Errorf("key %d is not there: %v", i, err)
			}
		}
		if lacking.Load() > 0 {
			t.Error("too few files were opened for this to tell anything")
		}
		closeStore(t, s)
	}
}

// Opening a store without file descriptors reports that cause, and not ErrBroken.
func TestOpenWithoutDescriptors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lacking atomic.Int64
		o := testOptions(t, crowded(disktest.New(), syscall.EMFILE, &lacking))
		closeStore(t, open(t, o))
		lacking.Store(1 << 40)
		_, err := Open(o)
		if !errors.Is(err, syscall.EMFILE) || errors.Is(err, ErrBroken) || errors.Is(err, ErrLocked) {
			t.Errorf("opened without a file descriptor: %v", err)
		}
		lacking.Store(5)
		closeStore(t, open(t, o))
	})
}
