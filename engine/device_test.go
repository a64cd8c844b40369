package engine

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/object"
)

// The disk answers only after the submission has returned. An event loop that waited for it would deadlock the test.
func TestSubmittersDoNotWaitForTheDevice(t *testing.T) {
	cold := object.Key{Name: "7"}
	for name, submit := range map[string]func(s *Store, task *Task, done func()) bool{
		"read":  func(s *Store, task *Task, done func()) bool { return s.Read([]*Task{task}, done) },
		"write": func(s *Store, task *Task, done func()) bool { return s.Do([]*Task{task}, done) },
		"transaction": func(s *Store, task *Task, done func()) bool {
			part := func(object.Key) int { return 0 }
			return s.Transact(&Txn{Tasks: []*Task{task}, Func: task.Func, Part: part}, done)
		},
		"lookup, then write": func(s *Store, task *Task, done func()) bool {
			v := s.OpenView()
			v.Prefetch(cold)
			return v.LookUpOrWait(func() {
				v.Close()
				if finished := s.Do([]*Task{task}, done); finished {
					done()
				}
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, resume := openWithPausedDisk(t)
				var found, ended atomic.Bool
				look := onKey{func(access *Access) { found.Store(access.Object(cold) != nil) }, cold}
				s.Hold()
				finished := submit(s, &Task{Slot: cold.Slot(), Func: look}, func() { ended.Store(true) })
				s.Release()
				synctest.Wait()
				if got := value(t, s, "hot"); finished || found.Load() || got != "cached" {
					t.Errorf("before the disk answers: finished %t, found %t, read %q", finished, found.Load(), got)
				}
				time.AfterFunc(time.Second, resume)
				closeStore(t, s)
				if !found.Load() {
					t.Error("Close has not waited for the task")
				}
				if synctest.Wait(); !ended.Load() {
					t.Error("the submitter was not notified")
				}
			})
		})
	}
}

// openWithPausedDisk returns a store with the key hot in memory, and 0 to 99 in tables that block until resume.
func openWithPausedDisk(t *testing.T) (s *Store, resume func()) {
	var paused atomic.Bool
	resumed := make(chan struct{})
	o := testOptions(t, disktest.Refusing(disktest.New(), func(op disktest.Op) error {
		if paused.Load() && strings.HasSuffix(op.Path, ".sst") {
			<-resumed
		}
		return nil
	}))
	o.AssumeDevice, o.BlockCacheLimit = true, 1
	s = open(t, o)
	for i := range 100 {
		put(t, s, fmt.Sprint(i), strings.Repeat("v", 1000))
	}
	s.SetCacheBytes(1)
	time.Sleep(time.Minute) // fake time, for a checkpoint and eviction
	paused.Store(true)      // first, because a cache that grows loads records
	s.SetCacheBytes(o.CacheBytes)
	put(t, s, "hot", "cached")
	return s, func() { close(resumed) }
}

func TestViewAtOnceDoesNotWaitForTheDevice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, resume := openWithPausedDisk(t)
		defer closeStore(t, s)
		defer resume()
		for name, want := range map[string]bool{"hot": true, "7": false} {
			key := object.Key{Name: name}
			read := onKey{func(access *Access) { payloadOf(access, key) }, key}
			if got := s.ViewAtOnce(slices.Values([]Func{read})); got != want {
				t.Errorf("%s was read at once: %t", name, got)
			}
		}
	})
}
