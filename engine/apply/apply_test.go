package apply_test

import (
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/kindredkv/kindred/engine/apply"
	"github.com/kindredkv/kindred/engine/batch"
	"github.com/kindredkv/kindred/engine/cache"
	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/expiry"
	"github.com/kindredkv/kindred/engine/generation"
	"github.com/kindredkv/kindred/engine/hint"
	"github.com/kindredkv/kindred/engine/lookup"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/presence"
	"github.com/kindredkv/kindred/engine/quota"
	"github.com/kindredkv/kindred/engine/txn"
	"github.com/kindredkv/kindred/engine/watch"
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
	d := disktest.Open(t, disktest.New(), time.Now)
	var err error
	base := &txn.Base{Logger: slog.New(slog.DiscardHandler), MaxTaken: 1 << 20, Base: &batch.Base{
		Disk: d, Present: &presence.Keys{}, Expiring: &expiry.Counts{}, Memory: quota.New(), Watched: &watch.Keys{},
		Observer: &watch.Observer{},
		Now:      time.Now, InlineBytes: 200, RowBytes: 1000, MaxShardScan: 100,
	}}
	base.Generations = generation.New(d, base.Present, base.RowBytes)
	if base.Hints, err = hint.Open(d, 1000); err != nil {
		t.Fatal(err)
	}
	if base.Cache, err = cache.New(1 << 20); err != nil {
		t.Fatal(err)
	}
	all := apply.New(base, shards)
	base.Keys = lookup.New(d, base.Cache, base.Present, all.Parts())
	t.Cleanup(func() {
		all.Close()
		base.Cache.Close()
		if err := d.Close(); err != nil {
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
	o, err := base.Keys.Get(key)
	if err != nil {
		t.Fatal(err)
	}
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
	before, ended := base.Sequence.Load(), 0
	all.Hold()
	for i := range 10 {
		if all.Do([]*apply.Task{appends(object.Key{Name: fmt.Sprint(i)}, "x")}, func() { ended++ }) {
			t.Error("a task has run while the shards are held")
		}
	}
	all.Release()
	if batches := base.Sequence.Load() - before; batches != 1 || ended != 10 || all.Held() {
		t.Errorf("%d batches, %d tasks ended", batches, ended)
	}
}

// A transaction changes keys of several shards atomically.
func TestTxns(t *testing.T) {
	all, base := open(t, 4)
	var keys []object.Key
	for i := 0; len(keys) < 3; i++ {
		key := object.Key{Name: fmt.Sprint("k", i)}
		same := func(other object.Key) bool { return all.Batch(other.Slot()) == all.Batch(key.Slot()) }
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
				access.Refuse(txn.ErrDiskFull)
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
