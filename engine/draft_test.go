package engine

import (
	"bytes"
	"fmt"
	"runtime"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
)

// drafted is a txn function of several commands on one key. plain is an edit that gets the same commands but uses no
// drafts.
type drafted struct {
	t      *rapid.T
	access *Access
	key    object.Key
	plain  *object.Edit
	pushed int
}

// command draws a command and runs it on both.
func (d *drafted) command() {
	elements := make([][]byte, rapid.SampledFrom([]int{1, 1, 2, 70}).Draw(d.t, "elements"))
	for i := range elements {
		elements[i] = fmt.Append(nil, rapid.IntRange(0, 300).Draw(d.t, "element"))
	}
	n := int64(len(elements))
	each := func(f func(*object.Edit, []byte)) func(*object.Edit) {
		return func(e *object.Edit) {
			for _, el := range elements {
				f(e, el)
			}
			kind.End(e)
		}
	}
	side := kind.Side(rapid.Bool().Draw(d.t, "side"))
	run := rapid.SampledFrom([]func(*object.Edit){
		each(func(e *object.Edit, el []byte) { kind.SetField(e, el, el) }),
		each(func(e *object.Edit, el []byte) { kind.RemoveField(e, el) }),
		each(func(e *object.Edit, el []byte) { kind.AddMember(e, el) }),
		each(func(e *object.Edit, el []byte) { kind.SetScore(e, el, float64(len(el)*d.pushed%7)) }),
		each(func(e *object.Edit, el []byte) { kind.SetScore(e, el, float64(d.pushed)) }),
		each(func(e *object.Edit, el []byte) { kind.RemoveScored(e, el) }),
		each(func(e *object.Edit, el []byte) {
			for s := range kind.Between(e.Object(), object.ZSet, kind.AllSortKeys, false, 0, -1) {
				kind.RemoveScored(e, []byte(s.Member()))
				break
			}
		}),
		func(e *object.Edit) { kind.Push(e, side, elements...) },
		func(e *object.Edit) { kind.Push(e, side, elements...) },
		func(e *object.Edit) { kind.Pop(e, side, n); kind.End(e) },
		func(e *object.Edit) { kind.Trim(e, 2, n); kind.End(e) },
		func(e *object.Edit) { e.Put(object.CellName(fmt.Sprintf("\x06%016d", d.pushed)), elements[0]) },
		func(e *object.Edit) { kind.Set(e, elements[0], true) },
		func(e *object.Edit) { e.SetDeadline(d.access.Now() + n - 2) },
		kind.Clear,
	}).Draw(d.t, "command")
	d.pushed++
	d.access.NextCommand()
	base := d.access.Raw(d.key)
	e := d.access.Edit(d.key)
	if d.plain == nil {
		d.plain = object.NewEdit(base, e.Dot())
		if base != nil && !base.Tombstone() && d.access.Visible(base) == nil {
			kind.Clear(d.plain)
		}
	} else {
		if d.plain.Touched(object.ExpiryCell) && d.plain.Object().Expired(d.access.Now()) {
			kind.Clear(d.plain)
		}
		d.plain.Later(e.Dot().Time)
	}
	run(e)
	run(d.plain)
}

// settled reports whether an object tells its newest elements of each type. An edit does not when it has removed them
// from a tree, and a draft does.
func settled(o *object.Object) bool {
	for k := object.String + 1; o.Outline != nil && k <= object.Stream; k++ {
		if o.Outline.Count(k).Inexact {
			return false
		}
	}
	return true
}

// check compares what the next command sees.
func (d *drafted) check() {
	got, want := d.access.Raw(d.key), d.plain.Object()
	same := func(what string, a, b any) {
		if a, b := fmt.Sprint(a), fmt.Sprint(b); a != b {
			d.t.Fatalf("%s: %s, want %s", what, a, b)
		}
	}
	cells := func(o *object.Object, back bool) (out []object.Cell) {
		walk := o.From("")
		if back {
			walk = o.Back(object.CellsEnd)
		}
		for c := range walk {
			out = append(out, c.Clone())
		}
		return out
	}
	for _, back := range []bool{false, true} {
		same("the cells", cells(got, back), cells(want, back))
	}
	same("the deadline", got.Deadline(), want.Deadline())
	if settled(want) {
		same("the type", got.Kind(), want.Kind())
	}
	same("it is gone", got.Tombstone(), want.Tombstone())
	for k := object.String; k <= object.Stream; k++ {
		n := want.Count(k)
		same("the elements", got.Count(k), n)
		same("attributes", got.HasAttributes(k), want.HasAttributes(k))
		if k != object.ZSet && k != object.List || n == 0 {
			continue
		}
		order := func(o *object.Object) []kind.SortKey { return slices.Collect(ascend(o, k, "")) }
		same("the order", order(got), order(want))
		sortKey, _ := kind.SortKeyAt(want, k, rapid.Int64Range(0, n-1).Draw(d.t, "rank"))
		same("the rank", kind.RankOf(got, k, sortKey), kind.RankOf(want, k, sortKey))
		at, _ := kind.SortKeyAt(got, k, kind.RankOf(want, k, sortKey))
		same("the spot", at, sortKey)
		same("down", slices.Collect(descend(got, k, sortKey)), slices.Collect(descend(want, k, sortKey)))
	}
}

// However many commands a txn function runs on a key, drafts show each the same as evaluating all changes, and give the
// same result.
func TestDraftsShowWhatTheChangesMake(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		o := twinOptions(t, disktest.New(), rapid.SampledFrom([]int{-1, 100, 1 << 20}).Draw(t, "inline"))
		s := openTwin(t, o)
		defer closeTwin(t, s)
		d := &drafted{t: t, key: object.Key{Name: "k"}}
		for range 3 {
			task := &Task{Slot: d.key.Slot(), Func: funcOf(func(access *Access) {
				d.access, d.plain = access, nil
				for range rapid.IntRange(1, 12).Draw(t, "commands") {
					d.command()
					if rapid.Bool().Draw(t, "looks") {
						d.access.NextCommand()
						if access.Raw(d.key); d.plain.Touched(object.ExpiryCell) &&
							d.plain.Object().Expired(access.Now()) {
							kind.Clear(d.plain)
						}
						d.plain.Later(access.Edited(d.key).Dot().Time)
						d.check()
					}
				}
				made, delta := access.Edited(d.key).Finish()
				wanted, plain := d.plain.Finish()
				if !bytes.Equal(object.AppendDelta(nil, delta), object.AppendDelta(nil, plain)) ||
					!bytes.Equal(object.Append(nil, made.Whole()), object.Append(nil, wanted.Whole())) {
					t.Fatal("the change is another")
				}
			})}
			if finish(s, task); task.Err != nil {
				t.Fatal(task.Err)
			}
		}
	})
}

// The cost of a command does not grow with the number of earlier ones. Allocations measure it, since evaluating all
// changes makes a copy.
func TestManyCommandsOnAKeyTakeWorkThatGrowsWithThem(t *testing.T) {
	const few, times = 500, 8
	name := func(i int) []byte { return fmt.Appendf(nil, "%08d", i) }
	for what, command := range map[string]func(*Access, object.Key, int){
		"fields": func(a *Access, key object.Key, i int) { kind.SetField(a.Edit(key), name(i), name(i)) },
		"scores": func(a *Access, key object.Key, i int) { kind.SetScore(a.Edit(key), name(i), float64(-i)) },
		"ranks": func(a *Access, key object.Key, i int) {
			kind.SetScore(a.Edit(key), name(i), 1)
			kind.SortKeyAt(a.Raw(key), object.ZSet, int64(i/2))
		},
		"a queue": func(a *Access, key object.Key, i int) {
			kind.Push(a.Edit(key), kind.Right, name(i), name(i))
			a.NextCommand()
			kind.Pop(a.Edit(key), kind.Left, 1)
		},
		"many keys": func(a *Access, key object.Key, i int) {
			key.Name = "{" + key.Name + "}" + string(name(i))
			kind.Set(a.Edit(key), name(i), false)
		},
		"a fresh hash": func(a *Access, key object.Key, i int) {
			if i%few == 0 {
				kind.Clear(a.Edit(key))
			}
			kind.SetField(a.Edit(key), name(i), nil)
		},
	} {
		work := func(commands int) uint64 {
			s := open(t, testOptions(t, disktest.New()))
			defer closeStore(t, s)
			var before, after runtime.MemStats
			do(t, s, object.Key{Name: "k"}, func(access *Access) {
				runtime.ReadMemStats(&before)
				for i := range commands {
					access.NextCommand()
					access.Object(object.Key{Name: "k"})
					command(access, object.Key{Name: "k"}, i)
				}
				runtime.ReadMemStats(&after)
			})
			return after.TotalAlloc - before.TotalAlloc
		}
		least := func(commands int) uint64 { // the store's other goroutines allocate, too, and not always
			return min(work(commands), work(commands), work(commands))
		}
		if a, b := least(few), least(few*times); b > 2*times*a {
			t.Errorf("%s: %d times as many commands take %d times the work", what, times, b/a)
		}
	}
}
