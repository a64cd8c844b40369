package engine

import (
	"fmt"
	"testing"

	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/txn"
)

// TestLongReadsRunElsewhere reads a few fields, and then all, of a large hash. The first read has finished when Read
// returns; the second finishes, complete, when done is called.
func TestLongReadsRunElsewhere(t *testing.T) {
	const fields = 3 * txn.ScanLimit
	s := openOrdered(t)
	key := object.Key{Name: "{k}hash"}
	write := &Task{Slot: key.Slot(), Func: funcOf(func(access *Access) {
		e := access.Edit(key)
		for i := range fields {
			kind.SetField(e, fmt.Append(nil, i), []byte("v"))
		}
		for i := range fields {
			kind.SetScore(access.Edit(object.Key{Name: "{k}zset"}), fmt.Append(nil, i), float64(i))
		}
	})}
	finish(s, write)
	if write.Err != nil {
		t.Fatal(write.Err)
	}
	read := func(fn func(access *Access)) (atOnce bool) {
		t.Helper()
		task := &Task{Slot: key.Slot(), Func: funcOf(fn)}
		done := make(chan struct{})
		atOnce = s.Read([]*Task{task}, func() { close(done) })
		if !atOnce {
			<-done
		}
		if task.Err != nil {
			t.Error(task.Err)
		}
		return atOnce
	}
	if !read(func(access *Access) {
		if v, ok := kind.Field(access.Object(key), []byte("7")); !ok || string(v) != "v" {
			t.Errorf("the field is %q, %t", v, ok)
		}
	}) {
		t.Error("a read of one field ran elsewhere")
	}
	n := 0
	if read(func(access *Access) {
		n = 0
		for range kind.Elements(access.Object(key), object.Hash, 0) {
			n++
		}
	}) {
		t.Error("a read of all fields ran on the goroutine of its caller")
	}
	if n != fields {
		t.Errorf("%d fields were read, want %d", n, fields)
	}
	rank := int64(-1)
	ask := func(access *Access) {
		rank = kind.RankOf(access.Object(object.Key{Name: "{k}zset"}), object.ZSet, kind.ScoreSortKey(5000, ""))
	}
	if !read(ask) {
		t.Error("a read of one rank ran elsewhere")
	}
	if rank != 5000 {
		t.Errorf("the rank is %d", rank)
	}
}

// TestLongReadSeesASnapshot writes to a hash while a long read scans it twice and finishes its task early.
func TestLongReadSeesASnapshot(t *testing.T) {
	const fields = 2 * txn.ScanLimit
	s := openOrdered(t)
	key := object.Key{Name: "hash"}
	do := func(fn func(access *Access)) {
		t.Helper()
		do(t, s, key, fn)
	}
	set := func(from, to int, value string) {
		do(func(access *Access) {
			for i := from; i < to; i++ {
				kind.SetField(access.Edit(key), fmt.Append(nil, i), []byte(value))
			}
		})
	}
	set(0, fields, "old")
	changed, ended := make(chan struct{}), make(chan struct{})
	walk := func(access *Access) (n int) {
		o := access.Object(key)
		for el := range kind.All(o, object.Hash) {
			if string(el.Value(o)) == "old" {
				n++
			}
		}
		return n
	}
	var first, again, counted, point int
	task := &Task{Slot: key.Slot(), Func: funcOf(func(access *Access) {
		if !access.InBackground() {
			walk(access)
			return
		}
		defer close(ended)
		first = walk(access)
		access.FinishEarly()
		access.Wait(func(<-chan struct{}) { <-changed })
		again, counted = walk(access), int(access.Object(key).Count(object.Hash))
		if v, ok := kind.Field(access.Object(key), []byte("7")); ok && string(v) == "old" {
			point++
		}
	})}
	done := make(chan struct{})
	if s.Read([]*Task{task}, func() { close(done) }) {
		t.Fatal("the scan ran on the goroutine of its caller")
	}
	<-done
	set(0, 10, "new")
	set(fields, fields+10, "new")
	do(func(access *Access) { kind.RemoveField(access.Edit(key), []byte("20")) })
	close(changed)
	<-ended
	if first != fields || again != fields || counted != fields || point != 1 {
		t.Errorf("%d fields, then %d, counted %d, found %d", first, again, counted, point)
	}
	if task.Err != nil {
		t.Error(task.Err)
	}
}

// TestAbandonedScansEnd closes the store while a long read waits for its consumer.
func TestAbandonedScansEnd(t *testing.T) {
	o := DefaultOptions()
	o.Dir, o.FS, o.Shards = "/s", disktest.New(), 1
	s, err := Open(o)
	if err != nil {
		t.Fatal(err)
	}
	key := object.Key{Name: "hash"}
	write := &Task{Slot: key.Slot(), Func: funcOf(func(access *Access) {
		for i := range 2 * txn.ScanLimit {
			kind.SetField(access.Edit(key), fmt.Append(nil, i), []byte("v"))
		}
	})}
	finish(s, write)
	waits, n := make(chan struct{}), 0
	read := &Task{Slot: key.Slot(), Func: funcOf(func(access *Access) {
		for range kind.All(access.Object(key), object.Hash) {
			if n++; access.InBackground() && n == 2*txn.ScanLimit+txn.ScanLimit/2 {
				access.FinishEarly()
				close(waits)
				access.Wait(func(stop <-chan struct{}) { <-stop })
				access.Abandon()
			}
		}
	})}
	s.Read([]*Task{read}, func() {})
	<-waits
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}
