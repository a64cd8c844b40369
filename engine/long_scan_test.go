package engine

import (
	"fmt"
	"runtime"
	"slices"
	"sync"
	"testing"

	"pgregory.net/rapid"

	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
)

// scannedList is a list that commands scan on the slow path, a replica that receives their changes, and the expected
// values.
type scannedList struct {
	t         *rapid.T
	key       object.Key
	own, peer *Store
	values    []string
	made      int
}

// command draws a command on the list, applies it to the values, and returns its txn function.
func (f *scannedList) command() func(*Access) {
	n := len(f.values)
	op := rapid.SampledFrom([]string{"push", "push", "trim", "trim", "pop", "remove", "set", "insert"}).Draw(f.t, "op")
	if n == 0 {
		op = "push"
	}
	at, some := rapid.IntRange(0, max(0, n-1)).Draw(f.t, "at"), rapid.IntRange(1, 60).Draw(f.t, "n")
	switch side := kind.Side(rapid.Bool().Draw(f.t, "right")); op {
	case "push":
		return f.push(side, some)
	case "trim":
		stay := rapid.IntRange(0, n-at).Draw(f.t, "stay")
		f.values = slices.Clone(f.values[at : at+stay])
		return func(access *Access) { kind.Trim(access.Edit(f.key), int64(at), int64(stay)) }
	case "pop":
		if side == kind.Left {
			f.values = f.values[min(some, n):]
		} else {
			f.values = f.values[:n-min(some, n)]
		}
		return func(access *Access) { kind.Pop(access.Edit(f.key), side, int64(some)) }
	case "remove":
		value := f.values[at]
		f.values = slices.DeleteFunc(f.values, func(v string) bool { return v == value })
		return func(access *Access) {
			for _, s := range kind.SortKeysOf(access.Object(f.key), side, []byte(value), 1<<40) {
				kind.RemoveItem(access.Edit(f.key), s)
			}
		}
	case "set":
		f.values[at] = "set"
		return func(access *Access) {
			if it, ok := kind.ItemAt(access.Object(f.key), int64(at)); ok {
				kind.SetItem(access.Edit(f.key), it.SortKey, []byte("set"))
			}
		}
	default:
		value := f.values[at]
		f.values = slices.Insert(f.values, slices.Index(f.values, value), "inserted")
		return func(access *Access) {
			o := access.Object(f.key)
			if pivot := kind.SortKeysOf(o, kind.Left, []byte(value), 1); len(pivot) > 0 {
				gap, err := kind.GapNextTo(o, pivot[0], kind.Left)
				if err != nil {
					access.Refuse(err)
					return
				}
				kind.Insert(access.Edit(f.key), gap, []byte("inserted"))
			}
		}
	}
}

// push adds values, of which some are alike.
func (f *scannedList) push(side kind.Side, n int) func(*Access) {
	var added [][]byte
	for range n {
		f.made++
		added = append(added, fmt.Append(nil, f.made%97))
		if side == kind.Left {
			f.values = slices.Insert(f.values, 0, string(added[len(added)-1]))
		} else {
			f.values = append(f.values, string(added[len(added)-1]))
		}
	}
	return func(access *Access) { kind.Push(access.Edit(f.key), side, added...) }
}

// check compares what a store holds with the values.
func (f *scannedList) check(s *Store) {
	if err := s.View(funcOf(f.checking(slices.Clone(f.values)))); err != nil {
		f.t.Fatal(err)
	}
}

// checking compares a list with the expected values, by scans and by ranks.
func (f *scannedList) checking(want []string) func(*Access) {
	at := rapid.IntRange(0, len(want)).Draw(f.t, "look at")
	return func(access *Access) {
		o := access.Object(f.key)
		var got, back []string
		for it := range kind.Items(o, kind.Left, "") {
			got = append(got, string(it.Value()))
		}
		for it := range kind.Items(o, kind.Right, "") {
			back = append(back, string(it.Value()))
		}
		if slices.Reverse(back); !slices.Equal(got, want) || !slices.Equal(back, want) {
			f.t.Fatalf("%d elements, %d backwards, want %d: %v %v %v", len(got), len(back), len(want), got, back, want)
		}
		if o != nil && o.Count(object.List) != int64(len(got)) {
			f.t.Fatalf("%d elements are counted, want %d", o.Count(object.List), len(got))
		}
		if it, ok := kind.ItemAt(o, int64(at)); ok != (at < len(got)) || ok && string(it.Value()) != got[at] {
			f.t.Fatalf("%d of %d is another element", at, len(got))
		}
	}
}

// together runs a task and, if it takes the slow path, another task in the batch that commits its result.
func (f *scannedList) together(s *Store, first, second *Task) {
	done := make(chan struct{})
	if !s.Do([]*Task{first}, func() { close(done) }) {
		s.Hold()
		for s.shards.SlowRuns() > 0 && !isClosed(done) {
			runtime.Gosched() // until it is queued at its shard again
		}
		next := make(chan struct{})
		if s.Do([]*Task{second}, func() { close(next) }) {
			close(next)
		}
		s.Release()
		<-next
		<-done
		return
	}
	finish(s, second)
}

// TestLongScansOnLists runs several list commands at a time that move to the slow path after a few cells. The list, and
// a replica that receives the changes, must match a serial execution.
func TestLongScansOnLists(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		f := &scannedList{t: t, key: twinKeys[0]}
		for _, s := range []**Store{&f.own, &f.peer} {
			o := twinOptions(t, disktest.New(), 0)
			o.MaxShardScan, o.WholeCells = rapid.SampledFrom([]int{1, 30, 10_000}).Draw(t, "max shard scan"), -1
			*s = openTwin(t, o)
			(*s).SetStandalone(false)
			defer closeTwin(t, *s)
		}
		far := func(run func(*Access)) Func {
			return onKey{func(access *Access) {
				if run(access); access.Edited(f.key) != nil {
					kind.End(access.Edit(f.key))
				}
			}, f.key}
		}
		begin := &Task{
			Slot: f.key.Slot(),
			Func: funcOf(f.push(kind.Right, rapid.SampledFrom([]int{1, 700}).Draw(t, "begin with"))),
		}
		finish(f.own, begin)
		for range rapid.IntRange(1, 20).Draw(t, "rounds") {
			tasks, sent := []*Task{begin}, []*Task(nil)
			several := rapid.IntRange(1, 4).Draw(t, "at once")
			for range several {
				task := &Task{Slot: f.key.Slot(), Func: far(f.command())}
				if rapid.IntRange(0, 9).Draw(t, "unnamed") == 0 {
					task.Func = funcOf(task.Func.Run)
				}
				tasks = append(tasks, task)
			}
			finish(f.own, tasks[len(tasks)-several:]...)
			if rapid.Bool().Draw(t, "one is followed") {
				first := &Task{Slot: f.key.Slot(), Func: far(f.command())}
				look := f.checking(slices.Clone(f.values))
				next := far(f.command())
				tasks = append(tasks, first, &Task{Slot: f.key.Slot(), Func: funcOf(func(access *Access) {
					look(access)
					next.Run(access)
				})})
				f.together(f.own, first, tasks[len(tasks)-1])
			}
			for _, task := range tasks {
				if task.Err != nil {
					t.Fatal(task.Err)
				}
				for _, c := range task.Changes {
					sent = append(sent, &Task{Slot: f.key.Slot(), Func: onKey{func(access *Access) {
						if d, err := object.DecodeDelta(c.Delta); err != nil || !access.Apply(f.key, d, c.Delta) {
							access.Refuse(fmt.Errorf("a gap, or %w", err))
						}
					}, f.key}})
				}
			}
			finish(f.peer, sent...)
			for _, task := range sent {
				if task.Err != nil {
					t.Fatal(task.Err)
				}
			}
			begin.Changes = nil
			f.check(f.own)
			f.check(f.peer)
		}
		checkTrees(t, f.own)
		checkTrees(t, f.peer)
	})
}

// TestRanksDuringRangeDeletes reads by rank while many elements are deleted. Ranks must count exactly those that
// remain.
func TestRanksDuringRangeDeletes(t *testing.T) {
	const stay, more, rounds = 3000, 1000, 40
	o := testOptions(t, disktest.New())
	o.InlineBytes, o.MaxShardScan = 0, 1
	s := open(t, o)
	defer closeStore(t, s)
	key := object.Key{Name: "list"}
	middle := func() (value string) {
		inView(t, s, key, func(access *Access) {
			if it, ok := kind.ItemAt(access.Object(key), stay/2); ok {
				value = string(it.Value())
			}
		})
		return value
	}
	pushed := 0
	for range rounds {
		var values [][]byte
		for len(values) < more || pushed < stay {
			values = append(values, fmt.Append(nil, pushed))
			pushed++
		}
		do(t, s, key, func(access *Access) { kind.Push(access.Edit(key), kind.Right, values...) })
		var reader sync.WaitGroup
		reader.Go(func() { middle() })
		do(t, s, key, func(access *Access) {
			kind.Trim(access.Edit(key), access.Object(key).Count(object.List)-stay, stay)
		})
		reader.Wait()
		if got, want := middle(), fmt.Sprint(pushed-stay/2); got != want {
			t.Errorf("%s is in the middle, want %s", got, want)
		}
	}
}
