package apply_test

import (
	"fmt"
	"testing"

	"github.com/kindredkv/kindred/engine/apply"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/txn"
)

func openViews(t *testing.T) (*apply.Views, *apply.Shards) {
	t.Helper()
	shards, _ := open(t, 2)
	views := apply.NewViews(shards)
	t.Cleanup(views.Close)
	return views, shards
}

func write(t *testing.T, shards *apply.Shards, key object.Key, fn funcOf) {
	t.Helper()
	task, done := &apply.Task{Slot: key.Slot(), Func: fn}, make(chan struct{})
	if !shards.Do([]*apply.Task{task}, func() { close(done) }) {
		<-done
	}
	if task.Err != nil {
		t.Fatal(task.Err)
	}
}

// A read sees what was committed, and waits for no write.
func TestReadsWaitForNoWrite(t *testing.T) {
	views, shards := openViews(t)
	key := object.Key{Name: "k"}
	write(t, shards, key, func(access *txn.Access) { access.Edit(key).Put(object.ValueCell, []byte("v")) })
	resume := shards.Pause()
	defer resume()
	got := ""
	task := &apply.Task{Slot: key.Slot(), Func: funcOf(func(access *txn.Access) {
		got = string(access.Object(key).Cell(object.ValueCell).Newest().Value())
	})}
	if !views.Read([]*apply.Task{task}, nil) || task.Err != nil || got != "v" {
		t.Errorf("read %q, %v", got, task.Err)
	}
}

// Reads submitted while the shards are held run together on release.
func TestHeldReads(t *testing.T) {
	views, shards := openViews(t)
	ended := 0
	shards.Hold()
	for i := range 3 {
		key := object.Key{Name: fmt.Sprint(i)}
		if views.Read([]*apply.Task{{Slot: key.Slot(), Func: funcOf(func(access *txn.Access) { access.Object(key) })}},
			func() { ended++ }) {
			t.Error("a read did not wait for others")
		}
	}
	shards.Release()
	views.Release()
	if ended != 3 {
		t.Errorf("%d reads of 3 have ended", ended)
	}
}

// A read that exceeds the scan limit restarts as a long read, which sees a snapshot of the object.
func TestLongReads(t *testing.T) {
	views, shards := openViews(t)
	key := object.Key{Name: "hash"}
	const fields = 2 * txn.ScanLimit
	fill := func(from int) {
		write(t, shards, key, func(access *txn.Access) {
			e := access.Edit(key)
			for i := range fields {
				e.Put(object.CellName(fmt.Sprintf("%c%d", object.Hash, from+i)), []byte("v"))
			}
		})
	}
	fill(0)
	count := func(access *txn.Access) (n int) {
		for range access.Object(key).From("") {
			n++
		}
		return n
	}
	alone, first, second := false, 0, 0
	task, done := &apply.Task{Slot: key.Slot(), Func: funcOf(func(access *txn.Access) {
		if first = count(access); access.InBackground() {
			alone = true
			fill(fields)
			second = count(access)
		}
	})}, make(chan struct{})
	if views.Read([]*apply.Task{task}, func() { close(done) }) {
		t.Fatal("a long read was not stopped")
	}
	<-done
	if !alone || task.Err != nil || first != fields || second != fields {
		t.Errorf("alone %t: %d fields, and %d of %d after a write; %v", alone, first, second, fields, task.Err)
	}
}
