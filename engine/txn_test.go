package engine

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"testing"

	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/txn"
)

// transact runs a transaction with one task per key.
func transact(t testing.TB, s *Store, keys []object.Key, f func(*Access)) *Txn {
	t.Helper()
	tx := &Txn{Func: funcOf(f), Part: func(key object.Key) int { return slices.Index(keys, key) }}
	for _, key := range keys {
		tx.Tasks = append(tx.Tasks, &Task{Slot: key.Slot()})
	}
	done := make(chan struct{})
	if !s.Transact(tx, func() { close(done) }) {
		<-done
	}
	return tx
}

// amount returns the number that a key holds.
func amount(access *Access, key object.Key) int {
	o := access.Object(key)
	if o == nil {
		return 0
	}
	n, _ := strconv.Atoi(string(o.Cell(cell).Newest().Value()))
	return n
}

// Transactions move amounts between keys of all shards while tasks change single keys. Nothing is lost, even in a
// crash.
func TestTxnsAreAtomicAndIsolated(t *testing.T) {
	roomyAndTight(t, 4<<10, testTxnsAreAtomicAndIsolated)
}

func testTxnsAreAtomicAndIsolated(t *testing.T, options optionsFunc) {
	const accounts, workers, rounds = 12, 8, 150
	fs := disktest.NewCrashable()
	o := options(t, fs)
	o.Shards = 4
	s := open(t, o)
	key := func(i int) object.Key { return object.Key{Name: fmt.Sprint("account", i)} }
	sum := func(s *Store) (sum int) {
		for i := range accounts {
			do(t, s, key(i), func(access *Access) { sum += amount(access, key(i)) })
		}
		return sum
	}
	var group sync.WaitGroup
	var crashed []disk.FS
	for w := range workers {
		group.Go(func() {
			r := rand.New(rand.NewPCG(7, uint64(w)))
			for i := range rounds {
				from, to := key(r.IntN(accounts)), key(r.IntN(accounts))
				if from == to {
					do(t, s, from,
						func(access *Access) { access.Edit(from).Put(cell, fmt.Append(nil, amount(access, from))) })
					continue
				}
				transact(t, s, []object.Key{from, to}, func(access *Access) {
					access.NextCommand()
					access.Edit(from).Put(cell, fmt.Append(nil, amount(access, from)-i))
					access.NextCommand()
					access.Edit(to).Put(cell, fmt.Append(nil, amount(access, to)+i))
				})
				if w == 0 && i%30 == 0 {
					crashed = append(crashed, disktest.Crash(fs, 50, r))
				}
			}
		})
	}
	group.Wait()
	if got := sum(s); got != 0 {
		t.Errorf("the sum is %d", got)
	}
	closeStore(t, s)
	for i, fs := range crashed {
		o.FS = fs
		s := open(t, o)
		if got := sum(s); got != 0 {
			t.Errorf("after crash %d the sum is %d", i, got)
		}
		closeStore(t, s)
	}
}

// A refused transaction changes no key, and can read the keys of all its tasks.
func TestRefusedTxnChangesNothing(t *testing.T) {
	o := testOptions(t, disktest.New())
	o.Shards = 3
	s := open(t, o)
	defer closeStore(t, s)
	a, b, other := object.Key{Name: "a"}, object.Key{Name: "b"}, object.Key{Name: "other"}
	put(t, s, "a", "1")
	put(t, s, "other", "7")
	no := errors.New("no")
	tx := transact(t, s, []object.Key{a, b}, func(access *Access) {
		access.Edit(a).Put(cell, []byte("2"))
		access.Edit(b).Put(cell, fmt.Append(nil, amount(access, other)))
		if got := amount(access, b); got != 7 {
			t.Errorf("the txn function reads %d", got)
		}
		access.Refuse(no)
	})
	for _, task := range tx.Tasks {
		if !errors.Is(task.Err, no) || len(task.Changes) > 0 {
			t.Errorf("a task ended with %v and %d changes", task.Err, len(task.Changes))
		}
	}
	if value(t, s, "a") != "1" || value(t, s, "b") != "" {
		t.Errorf("a is %q, b is %q", value(t, s, "a"), value(t, s, "b"))
	}
	tx = transact(t, s, []object.Key{a, b}, func(access *Access) { access.Edit(b).Put(cell, []byte("3")) })
	if len(tx.Tasks[0].Changes) != 0 || len(tx.Tasks[1].Changes) != 1 || value(t, s, "b") != "3" {
		t.Errorf("the tasks have %d and %d changes", len(tx.Tasks[0].Changes), len(tx.Tasks[1].Changes))
	}
}

// Transactions submitted during a hold see the earlier ones' changes and share one write, which excludes the refused
// ones.
func TestHeldTxnsShareACommit(t *testing.T) {
	o := testOptions(t, disktest.New())
	o.Shards = 3
	s := open(t, o)
	defer closeStore(t, s)
	a, b := object.Key{Name: "a"}, object.Key{Name: "b"}
	no := errors.New("no")
	const txns = 10 // every other is refused
	var notified sync.WaitGroup
	notified.Add(txns)
	begin := func(refused bool) *Txn {
		tx := &Txn{
			Tasks: []*Task{{Slot: a.Slot()}, {Slot: b.Slot()}},
			Part:  func(key object.Key) int { return slices.Index([]object.Key{a, b}, key) },
			Func: funcOf(func(access *Access) {
				for _, key := range []object.Key{a, b} {
					access.NextCommand()
					access.Edit(key).Put(cell, fmt.Append(nil, amount(access, key)+1))
				}
				if refused {
					access.Refuse(no)
				}
			}),
		}
		if s.Transact(tx, notified.Done) {
			t.Error("a transaction did not wait")
		}
		return tx
	}
	s.Hold()
	before := s.base.Commits.Load()
	var all []*Txn
	for i := range txns {
		all = append(all, begin(i%2 == 1))
	}
	s.Release()
	notified.Wait()
	for i, tx := range all {
		if refused := errors.Is(tx.Tasks[0].Err, no) && errors.Is(tx.Tasks[1].Err, no); refused != (i%2 == 1) {
			t.Errorf("transaction %d ended with %v", i, tx.Tasks[0].Err)
		}
	}
	if commits := s.base.Commits.Load() - before; commits != 1 {
		t.Errorf("the transactions took %d group commits", commits)
	}
	if value(t, s, "a") != "5" || value(t, s, "b") != "5" {
		t.Errorf("a is %q, b is %q", value(t, s, "a"), value(t, s, "b"))
	}
}

// A transaction that exceeds the scan limit restarts alone, and the others in its group take effect.
func TestLongTxnRestartsAlone(t *testing.T) {
	const fields = 3 * txn.ScanLimit
	o := testOptions(t, disktest.New())
	o.Shards = 2
	s := open(t, o)
	defer closeStore(t, s)
	hash, own := object.Key{Name: "hash"}, object.Key{Name: "own"}
	for i := 0; (own.Slot() < object.Slots/2) == (hash.Slot() < object.Slots/2); i++ {
		own.Name = fmt.Sprint("own", i)
	}
	do(t, s, hash, func(access *Access) {
		e := access.Edit(hash)
		for i := range fields {
			kind.SetField(e, fmt.Append(nil, i), []byte("v"))
		}
	})
	enough, seen := errors.New("enough"), 0
	tx := func(fn func(*Access)) *Txn {
		return &Txn{
			Tasks: []*Task{{Slot: own.Slot()}}, Func: funcOf(fn),
			Part: func(key object.Key) int { return slices.Index([]object.Key{own}, key) },
		}
	}
	long := tx(func(access *Access) {
		seen = 0
		for range kind.Elements(access.Object(hash), object.Hash, 0) {
			seen++
		}
		access.Refuse(enough)
	})
	short := tx(func(access *Access) { access.Edit(own).Put(cell, []byte("1")) })
	var notified sync.WaitGroup
	notified.Add(2)
	s.Hold()
	if s.Transact(long, notified.Done) || s.Transact(short, notified.Done) {
		t.Error("a transaction did not wait")
	}
	s.Release()
	notified.Wait()
	if got := value(t, s, own.Name); got != "1" {
		t.Errorf("the other transaction left %q", got)
	}
	if err := long.Tasks[0].Err; !errors.Is(err, enough) || seen != fields {
		t.Errorf("the long transaction ended with %v and %d fields", err, seen)
	}
}

// However many tasks a transaction has, each key's task is looked up only a few times.
func TestTxnLooksUpEachKeyAFewTimes(t *testing.T) {
	const parts, limit = 500, 10
	s := open(t, testOptions(t, disktest.NewCrashable()))
	defer closeStore(t, s)
	of := map[object.Key]int{}
	looked := 0
	tx := &Txn{Part: func(key object.Key) int { looked++; return of[key] }}
	for i := range parts {
		key := object.Key{Name: fmt.Sprint("key", i)}
		of[key] = i
		tx.Tasks = append(tx.Tasks, &Task{Slot: key.Slot()})
	}
	tx.Func = funcOf(func(access *Access) {
		for key := range of {
			access.Edit(key).Put(cell, []byte("v"))
		}
	})
	done := make(chan struct{})
	if !s.Transact(tx, func() { close(done) }) {
		<-done
	}
	for i, task := range tx.Tasks {
		if task.Err != nil || len(task.Changes) != 1 || of[task.Changes[0].Key] != i {
			t.Fatalf("part %d has the changes %v, %v", i, task.Changes, task.Err)
		}
	}
	if looked > limit*parts {
		t.Errorf("%d keys were looked for %d times", parts, looked)
	}
}

// Transactions that arrive while a shard is busy share one commit.
func TestWaitingTxnsShareACommit(t *testing.T) {
	const txns = 20
	s := open(t, testOptions(t, disktest.NewCrashable()))
	defer closeStore(t, s)
	key := object.Key{Name: "counter"}
	resume := s.shards.Pause()
	before := s.Stats().Batches
	var done sync.WaitGroup
	for range txns {
		done.Add(1)
		tx := &Txn{Tasks: []*Task{{Slot: key.Slot()}}, Part: func(object.Key) int { return 0 }}
		tx.Func = funcOf(func(access *Access) { access.Edit(key).Put(cell, fmt.Append(nil, amount(access, key)+1)) })
		if s.Transact(tx, done.Done) {
			t.Fatal("a transaction has run while its shard was paused")
		}
	}
	resume()
	done.Wait()
	if commits := s.Stats().Batches - before; commits != 1 {
		t.Errorf("%d commits", commits)
	}
	do(t, s, key, func(access *Access) {
		if got := amount(access, key); got != txns {
			t.Errorf("%d transactions of %d have counted", got, txns)
		}
	})
}
