package apply_test

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/kindredkv/kindred/engine/apply"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/record"
	"github.com/kindredkv/kindred/engine/storage"
	"github.com/kindredkv/kindred/engine/txn"
)

type funcOf func(*txn.Access)

func (f funcOf) Run(access *txn.Access) { f(access) }

// onKey is a txn function that declares its key.
type onKey struct {
	funcOf
	key object.Key
}

func (b onKey) Keys(yield func(object.Key) bool) { yield(b.key) }

func open(t *testing.T, shards int) (*apply.Shards, *txn.Base) {
	t.Helper()
	db, err := storage.Open(storage.Options{Partitions: shards, Options: disk.Options{
		Now: time.Now, Random: rand.New(rand.NewPCG(1, 2)), Fatal: func(err error) { t.Errorf("fatal: %v", err) },
	}}, func(*storage.DB) error { return nil })
	if err != nil {
		t.Fatal(err)
	}
	base := &txn.Base{
		DB: db, Layout: record.Layout{InlineBytes: 200, LongBytes: 1000}, Now: time.Now, Flushed: func() {},
		Logger: slog.New(slog.DiscardHandler), MaxTaken: 1 << 20, MaxShardScan: 100,
	}
	all := apply.New(base, shards)
	all.WhileHeld = func(f func()) { f() }
	t.Cleanup(func() {
		all.Close()
		if err := db.Close(); err != nil {
			t.Error(err)
		}
	})
	return all, base
}

// appends returns a task that appends a letter to the value of a key.
func appends(key object.Key, letter string) *apply.Task {
	return &apply.Task{Slot: key.Slot(), Func: onKey{func(access *txn.Access) {
		value := ""
		if o := access.Object(key); o != nil {
			value = string(o.Cell(object.ValueCell).Newest().Value())
		}
		access.Edit(key).Put(object.ValueCell, []byte(value+letter))
	}, key}}
}

func value(t *testing.T, base *txn.Base, key object.Key) string {
	t.Helper()
	r, err := record.Load(base.DB, storage.Objects, key)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Release()
	o := r.Object
	if o == nil {
		return ""
	}
	return string(o.Cell(object.ValueCell).Newest().Value())
}

// do runs tasks, and waits for their end.
func do(all *apply.Shards, tasks ...*apply.Task) {
	done := make(chan struct{})
	if !all.Do(tasks, func() { close(done) }) {
		<-done
	}
}

// Tasks on a key run one after the other, in the order they come, wherever they come from.
func TestTasksOfASlotAreInOrder(t *testing.T) {
	all, base := open(t, 3)
	var writers sync.WaitGroup
	for w := range 4 {
		key := object.Key{Name: fmt.Sprint("k", w)}
		writers.Go(func() {
			for range 20 {
				do(all, appends(key, "a"), appends(key, "b"))
			}
		})
	}
	writers.Wait()
	for w := range 4 {
		got, want := value(t, base, object.Key{Name: fmt.Sprint("k", w)}), ""
		for range 20 {
			want += "ab"
		}
		if got != want {
			t.Errorf("key %d is %q", w, got)
		}
	}
}

// Tasks submitted while the shards are held form one batch.
func TestHeldTasksAreOneBatch(t *testing.T) {
	all, base := open(t, 1)
	before, ended := base.Commits.Load(), 0
	all.Hold()
	for i := range 10 {
		if all.Do([]*apply.Task{appends(object.Key{Name: fmt.Sprint(i)}, "x")}, func() { ended++ }) {
			t.Error("a task has run while the shards are held")
		}
	}
	all.Release()
	if batches := base.Commits.Load() - before; batches != 1 || ended != 10 || all.Held() {
		t.Errorf("%d batches, %d tasks ended", batches, ended)
	}
}

// A transaction changes keys of several shards atomically.
func TestTxns(t *testing.T) {
	all, base := open(t, 4)
	var keys []object.Key
	for i := 0; len(keys) < 3; i++ {
		key := object.Key{Name: fmt.Sprint("k", i)}
		same := func(other object.Key) bool { return other.Slot()/(object.Slots/4) == key.Slot()/(object.Slots/4) }
		if !slices.ContainsFunc(keys, same) {
			keys = append(keys, key)
		}
	}
	for _, refuses := range []bool{true, false} {
		tx := &apply.Txn{Part: func(key object.Key) int { return slices.Index(keys, key) }}
		for _, key := range keys {
			tx.Tasks = append(tx.Tasks, &apply.Task{Slot: key.Slot()})
		}
		tx.Func = funcOf(func(access *txn.Access) {
			for _, key := range keys {
				access.Edit(key).Put(object.ValueCell, []byte("v"))
			}
			if refuses {
				access.Refuse(record.ErrDiskFull)
			}
		})
		done := make(chan struct{})
		if !all.Transact(tx, func() { close(done) }) {
			<-done
		}
		for i, key := range keys {
			if got := value(t, base, key); (got == "v") == refuses || (tx.Tasks[i].Err != nil) != refuses {
				t.Errorf("refused %t: %s is %q, %v", refuses, key.Name, got, tx.Tasks[i].Err)
			}
		}
	}
}

// A large task runs on the slow path. Other tasks on its key wait for it and see its result.
func TestSlowPath(t *testing.T) {
	all, base := open(t, 1)
	key, other := object.Key{Name: "{s}large"}, object.Key{Name: "{s}other"}
	began, goOn := make(chan struct{}), make(chan struct{})
	large := &apply.Task{Slot: key.Slot(), Large: true, Func: onKey{func(access *txn.Access) {
		if access.Edit(key).Put(object.ValueCell, make([]byte, 5000)); all.SlowRuns() > 0 {
			close(began)
			<-goOn
		}
	}, key}}
	ended := make(chan struct{}, 2)
	all.Do([]*apply.Task{large}, func() { ended <- struct{}{} })
	<-began
	do(all, appends(other, "x"))
	if got := value(t, base, other); got != "x" {
		t.Errorf("another key is %q while the task runs", got)
	}
	if all.Do([]*apply.Task{appends(key, "x")}, func() { ended <- struct{}{} }) {
		t.Error("a task on its key does not wait")
	}
	close(goOn)
	<-ended
	<-ended
	if got := value(t, base, key); len(got) != 5001 || large.Err != nil {
		t.Errorf("the value has %d bytes, %v", len(got), large.Err)
	}
}

// Nothing changes while the shards are paused.
func TestPause(t *testing.T) {
	all, base := open(t, 2)
	key := object.Key{Name: "k"}
	resume, done := all.Pause(), make(chan struct{})
	if all.Do([]*apply.Task{appends(key, "x")}, func() { close(done) }) || value(t, base, key) != "" {
		t.Error("a task has run")
	}
	resume()
	<-done
	if got := value(t, base, key); got != "x" || !all.AwaitBatches() {
		t.Errorf("the key is %q", got)
	}
}
