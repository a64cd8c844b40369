package engine

import (
	"bytes"
	"errors"
	"fmt"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
)

// TestFullDisk writes, some large values among others so that checkpoints run, until the disk is full at one
// write after the other: the store says so once, and acknowledges nothing that is not there afterwards.
func TestFullDisk(t *testing.T) {
	for after := int64(1); after < 120; after += 7 {
		t.Run(fmt.Sprint(after), func(t *testing.T) {
			mem := disktest.NewCrashable()
			var writes atomic.Int64
			var full atomic.Bool
			o := testOptions(t, disktest.Refusing(mem, func(op disktest.Op) error {
				if disktest.Writes(op) && full.Load() && writes.Add(1) > after {
					return syscall.ENOSPC
				}
				return nil
			}))
			fatal := make(chan error, 10)
			o.Fatal = func(err error) { fatal <- err }
			o.Sync = SyncAlways
			s := open(t, o)
			full.Store(true)
			value := bytes.Repeat([]byte("x"), 100_000)
			acknowledged := 0
			for ; acknowledged < 1000; acknowledged++ {
				if tryPut(s, fmt.Sprint(acknowledged), value) != nil {
					break
				}
			}
			if err := <-fatal; !errors.Is(err, syscall.ENOSPC) {
				t.Fatalf("the fatal error is %v", err)
			}
			if err := tryPut(s, "later", value); !errors.Is(err, ErrClosed) {
				t.Fatalf("a write after the failure: %v", err)
			}
			left := disktest.Crash(mem, 0, nil)
			_ = s.Close()
			if len(fatal) > 0 {
				t.Fatalf("a second fatal error: %v", <-fatal)
			}

			// While the disk is full the store does not open, and says why.
			o.FS = disktest.Refusing(left, func(op disktest.Op) error {
				if disktest.Writes(op) {
					return syscall.ENOSPC
				}
				return nil
			})
			if _, err := Open(o); !errors.Is(err, syscall.ENOSPC) || errors.Is(err, ErrBroken) {
				t.Fatalf("opened on a full disk: %v", err)
			}

			o.FS = disktest.Crash(left, 0, nil) // the process has ended
			s = open(t, o)
			defer closeStore(t, s)
			for i := range acknowledged {
				if o, err := s.Get(object.Key{Name: fmt.Sprint(i)}); err != nil || o == nil {
					t.Fatalf("write %d of %d was acknowledged and is not there: %v", i, acknowledged, err)
				}
			}
		})
	}
}

func tryPut(s *Store, key string, value []byte) error {
	k := object.Key{Name: key}
	task := &Task{Slot: k.Slot(), Func: funcOf(func(access *Access) { access.Edit(k).Put(cell, value) })}
	finish(s, task)
	return task.Err
}

// When the store fails, queued tasks, tasks returning from the slow path and transactions all get an error.
func TestWhatIsUnderWayWhenTheStoreFails(t *testing.T) {
	for name, run := range map[string]func(s *Store, fn Func) error{
		"tasks": func(s *Store, fn Func) error {
			k := object.Key{Name: "k"}
			first, second := &Task{Slot: k.Slot(), Func: fn}, &Task{Slot: k.Slot(), Func: fn}
			s.Hold() // so that both are queued at the shard
			for _, task := range []*Task{first, second} {
				s.Do([]*Task{task}, func() {})
			}
			s.Release()
			return errors.Join(first.Err, second.Err)
		},
		"a transaction": func(s *Store, fn Func) error {
			return transact(t, s, []object.Key{{Name: "k"}}, fn.Run).Tasks[0].Err
		},
	} {
		t.Run(name, func(t *testing.T) {
			o := testOptions(t, disktest.New())
			o.Fatal = func(error) {}
			s := open(t, o)
			defer func() { _ = s.Close() }()
			err := run(s, funcOf(func(access *Access) {
				access.Edit(object.Key{Name: "k"}).Put(cell, []byte("v"))
				s.db.Fail(syscall.EIO)
			}))
			if !errors.Is(err, ErrFailed) {
				t.Errorf("the outcome is %v", err)
			}
		})
	}
}

// No read returns a write that the log has refused.
func TestReadersSeeNoRefusedWrite(t *testing.T) {
	var broken atomic.Bool
	o := testOptions(t, disktest.Refusing(disktest.New(), func(op disktest.Op) error {
		if disktest.Writes(op) && broken.Load() {
			return syscall.EIO
		}
		return nil
	}))
	o.Fatal = func(error) {}
	s, key := open(t, o), object.Key{Name: "k"}
	defer func() { _ = s.Close() }()
	put(t, s, "k", "old")
	broken.Store(true)
	if err := tryPut(s, "k", []byte("new")); !errors.Is(err, ErrFailed) {
		t.Fatalf("the write ended with %v", err)
	}
	if o, err := s.Get(key); err == nil && string(kind.Value(o)) != "old" {
		t.Errorf("Get returns %q", kind.Value(o))
	}
	got := ""
	if err := s.View(onKey{func(access *Access) { got = payloadOf(access, key) }, key}); err == nil && got != "old" {
		t.Errorf("a view sees %q", got)
	}
}

// What a reader has seen survives a crash under SyncAlways, even if its group commit had not ended.
func TestReadersSeeOnlyDurableWrites(t *testing.T) {
	key := object.Key{Name: "k"}
	for way := range 3 {
		fs := disktest.NewCrashable()
		o := testOptions(t, fs)
		o.Sync = SyncAlways
		s, seen := open(t, o), ""
		read := funcOf(func(access *Access) { seen = payloadOf(access, key) })
		finish(s, &Task{Slot: key.Slot(), Func: &putFunc{key, []byte("v")}}, &Task{
			Slot: key.Slot(), Func: funcOf(func(*Access) {
				if way == 2 {
					seen = value(t, s, "k")
				} else {
					must(t, s.View([]Func{read, onKey{read, key}}[way]))
				}
				o.FS = disktest.Crash(fs, 0, nil)
			}),
		})
		closeStore(t, s)
		s = open(t, o)
		if got := value(t, s, "k"); seen != "" && got != seen {
			t.Errorf("way %d: a reader saw %q, and %q is left", way, seen, got)
		}
		closeStore(t, s)
	}
}
