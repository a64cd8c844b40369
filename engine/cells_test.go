package engine

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"testing"

	"pgregory.net/rapid"

	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
)

// twin is two stores that are given the same commands: one keeps elements in trees, the other in their records. A
// plain map says what both must hold.
type twin struct {
	t      *rapid.T
	trees  *Store
	inline *Store
	fs     *disktest.Mem
	bound  int                          // Options.InlineBytes of trees
	oracle map[string]map[string]string // by key; a nil map is a string
}

var twinKeys = []object.Key{{Name: "{k}a"}, {Name: "{k}b"}}

func twinOptions(t *rapid.T, fs *disktest.Mem, inline int) Options {
	o := DefaultOptions()
	o.Dir, o.FS, o.Shards, o.CacheBytes, o.InlineBytes = "/s", fs, 1, 1<<20, inline
	o.Random, o.Logger = rand.New(rand.NewPCG(1, stores.Add(1))), slog.New(slog.DiscardHandler)
	if rapid.IntRange(0, 3).Draw(t, "cache") == 3 {
		o = tight(o, 1<<10)
	}
	o.Fatal = func(err error) { t.Error(err) }
	return o
}

func openTwin(t *rapid.T, o Options) *Store {
	s, err := Open(o)
	if err != nil {
		t.Fatal(err)
	}
	s.SetStandalone(true)
	return s
}

// do runs txn functions as one batch in both stores.
func (w *twin) do(fns ...func(*Access)) {
	for _, s := range []*Store{w.trees, w.inline} {
		tasks := make([]*Task, len(fns))
		for i, b := range fns {
			tasks[i] = &Task{Slot: twinKeys[0].Slot(), Func: funcOf(b)}
		}
		finish(s, tasks...)
		for _, task := range tasks {
			if task.Err != nil {
				w.t.Fatal(task.Err)
			}
		}
	}
}

// command draws a command, applies it to the oracle, and returns it.
func (w *twin) command() func(*Access) {
	key := rapid.SampledFrom(twinKeys).Draw(w.t, "key")
	fields := make([]string, rapid.IntRange(1, 6).Draw(w.t, "fields"))
	for i := range fields {
		fields[i] = fmt.Sprint(rapid.IntRange(0, 15).Draw(w.t, "field"))
	}
	value := fmt.Sprint(rapid.IntRange(0, 99).Draw(w.t, "value"))
	held, isHash := w.oracle[key.Name]
	isHash = !isHash || held != nil
	switch op := rapid.IntRange(0, 11).Draw(w.t, "op"); {
	case op == 10:
		return w.rename(key)
	case op == 11:
		return w.duplicate(key)
	case op < 5 && isHash:
		if held == nil {
			held = map[string]string{}
			w.oracle[key.Name] = held
		}
		for _, f := range fields {
			held[f] = value
		}
		return func(access *Access) {
			e := access.Edit(key)
			kind.Begin(e)
			for _, f := range fields {
				kind.SetField(e, []byte(f), []byte(value))
			}
		}
	case op < 8 && isHash && held != nil:
		for _, f := range fields {
			delete(held, f)
		}
		if len(held) == 0 {
			delete(w.oracle, key.Name)
		}
		return func(access *Access) {
			for _, f := range fields {
				if kind.HasField(access.Object(key), []byte(f)) {
					kind.RemoveField(access.Edit(key), []byte(f))
				}
			}
			if e := access.Edited(key); e != nil {
				kind.End(e)
			}
		}
	case op == 8:
		w.oracle[key.Name] = nil
		return func(access *Access) { kind.Set(access.Edit(key), []byte(value), false) }
	case op == 9:
		delete(w.oracle, key.Name)
		return func(access *Access) { access.Remove([]object.Key{key}) }
	default:
		delete(w.oracle, key.Name)
		return func(access *Access) { kind.Clear(access.Edit(key)) }
	}
}

// rename moves one key's contents to the other.
func (w *twin) rename(to object.Key) func(*Access) {
	from := twinKeys[0]
	if from == to {
		from = twinKeys[1]
	}
	held, there := w.oracle[from.Name]
	if !there {
		return func(*Access) {}
	}
	delete(w.oracle, from.Name)
	w.oracle[to.Name] = held
	return func(access *Access) {
		if !access.Rename(from, to) {
			w.t.Fatal("a standalone store has not renamed a key")
		}
		if access.Raw(from) != nil || access.Object(to) == nil {
			w.t.Fatal("the task does not see what it has renamed")
		}
	}
}

// duplicate copies one key to the other.
func (w *twin) duplicate(to object.Key) func(*Access) {
	from := twinKeys[0]
	if from == to {
		from = twinKeys[1]
	}
	held, there := w.oracle[from.Name]
	if !there {
		return func(*Access) {}
	}
	w.oracle[to.Name] = maps.Clone(held)
	return func(access *Access) {
		if o := access.Object(from); !access.Duplicate(from, to) {
			kind.Copy(access.Edit(to), o, func() { access.AdvanceDot(to) })
		}
	}
}

func (w *twin) check() {
	for _, s := range []*Store{w.trees, w.inline} {
		for _, key := range twinKeys {
			held, there := w.oracle[key.Name]
			look := func(access *Access) { w.compare(access.Object(key), held, there) }
			if err := s.View(funcOf(look)); err != nil {
				w.t.Fatal(err)
			}
			w.doAt(s, look)
			whole, err := s.Whole(key)
			if err != nil {
				w.t.Fatal(err)
			}
			if whole != nil && whole.Tombstone() {
				whole = nil
			}
			w.compare(whole, held, there)
		}
	}
	all := &object.SlotSet{}
	all.Add(twinKeys[0].Slot())
	if a, b := w.trees.Count(all, 0), w.inline.Count(all, 0); a != b || a != int64(len(w.oracle)) {
		w.t.Fatalf("%d and %d keys, want %d", a, b, len(w.oracle))
	}
}

func (w *twin) doAt(s *Store, fn func(*Access)) {
	task := &Task{Slot: twinKeys[0].Slot(), Func: funcOf(fn)}
	finish(s, task)
	if task.Err != nil {
		w.t.Fatal(task.Err)
	}
}

func (w *twin) compare(o *object.Object, held map[string]string, there bool) {
	if there != (o != nil) {
		w.t.Fatalf("the key exists: %v, want %v", o != nil, there)
	}
	if o == nil || held == nil {
		return
	}
	got := map[string]string{}
	for el := range kind.Elements(o, object.Hash, 0) {
		got[string([]byte(el.Name))] = string(el.Value(o))
	}
	if !maps.Equal(got, held) || o.Count(object.Hash) != int64(len(held)) {
		w.t.Fatalf("holds %v, counts %d, want %v", got, o.Count(object.Hash), held)
	}
	for f, v := range held {
		if value, ok := kind.Field(o, []byte(f)); !ok || string(value) != v {
			w.t.Fatalf("field %s is %q, want %q", f, value, v)
		}
	}
	if _, ok := kind.Field(o, []byte("none")); ok {
		w.t.Fatal("a field that nobody has set")
	}
}

// TestTreesAreLikeInlineCells also reopens the store with trees. Nothing is left of the dropped ones.
func TestTreesAreLikeInlineCells(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := &twin{t: t, fs: disktest.New(), oracle: map[string]map[string]string{}}
		w.bound = rapid.SampledFrom([]int{-1, 0, 40}).Draw(t, "inline bytes")
		w.trees, w.inline = openTwin(t, twinOptions(t, w.fs, w.bound)),
			openTwin(t, twinOptions(t, disktest.New(), 1<<20))
		for range rapid.IntRange(1, 15).Draw(t, "batches") {
			var batch []func(*Access)
			for range rapid.IntRange(1, 4).Draw(t, "commands") {
				batch = append(batch, w.command())
			}
			w.do(batch...)
			w.check()
			if rapid.IntRange(0, 9).Draw(t, "reopen") == 0 {
				closeTwin(t, w.trees)
				w.trees = openTwin(t, twinOptions(t, w.fs, w.bound))
			}
		}
		checkTrees(t, w.trees)
		closeTwin(t, w.trees)
		closeTwin(t, w.inline)
	})
}

func closeTwin(t *rapid.T, s *Store) {
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}

// The visible one of several concurrent types does not depend on the layout, even when the newest element is removed.
func TestNewestTypeShows(t *testing.T) {
	for _, inline := range []int{-1, 1 << 20} {
		options := testOptions(t, disktest.New())
		options.InlineBytes = inline
		s := open(t, options)
		other := open(t, testOptions(t, disktest.New()))
		key := object.Key{Name: "k"}
		shown := func() (shown object.Kind) {
			do(t, s, key, func(access *Access) { shown = access.Object(key).Kind() })
			return shown
		}
		member := func(name string) {
			do(t, s, key, func(access *Access) { kind.AddMember(access.Edit(key), []byte(name)) })
		}
		member("a")
		do(t, other, key, func(access *Access) {
			if err := access.Observe(raw(t, s, key).Context); err != nil {
				t.Error(err)
			}
			kind.Set(access.Edit(key), []byte("string"), false)
		})
		theirs := raw(t, other, key)
		do(t, s, key, func(access *Access) {
			if err := access.Observe(theirs.Context); err != nil {
				t.Error(err)
			}
		})
		member("b")
		do(t, s, key, func(access *Access) { access.Merge(key, theirs) })
		if got := shown(); got != object.Set {
			t.Errorf("inline %d: shows %s, want the set", inline, got)
		}
		do(t, s, key, func(access *Access) { kind.RemoveMember(access.Edit(key), []byte("b")) })
		if got := shown(); got != object.String {
			t.Errorf("inline %d: shows %s, want the string", inline, got)
		}
		closeStore(t, s)
		closeStore(t, other)
	}
}

func raw(t *testing.T, s *Store, key object.Key) *object.Object {
	t.Helper()
	o, err := s.Whole(key)
	if err != nil {
		t.Fatal(err)
	}
	return o
}

// A view keeps its snapshot of a key whose tree is dropped meanwhile, also where it has not yet loaded the pages.
func TestViewSurvivesADroppedTree(t *testing.T) {
	const fields = 500
	key := object.Key{Name: "k"}
	for name, drop := range map[string]func(*Store){
		"removal": func(s *Store) { do(t, s, key, func(access *Access) { kind.Clear(access.Edit(key)) }) },
		"clear":   func(s *Store) { must(t, s.Clear()) },
	} {
		options := testOptions(t, disktest.New())
		s := open(t, options)
		writeFields(t, s, key, fields)
		closeStore(t, s)
		s = open(t, options)
		must(t, s.View(funcOf(func(access *Access) {
			o := access.Object(key)
			drop(s)
			writeFields(t, s, key, 100)
			must(t, s.db.Checkpoint())
			if got, _ := kind.Field(o, []byte("field-300")); len(got) != 100 {
				t.Errorf("after a %s the field is %q", name, got)
			}
			if n := o.Whole().Count(object.Hash); n != fields {
				t.Errorf("after a %s a scan finds %d fields", name, n)
			}
		})))
		checkTrees(t, s)
		closeStore(t, s)
	}
}

// A collection moves to a tree when it grows, and has none once it is empty.
func TestCellsMoveToATree(t *testing.T) {
	s, key := open(t, testOptions(t, disktest.New())), object.Key{Name: "k"}
	defer closeStore(t, s)
	expect := func(when string, want int) {
		t.Helper()
		if got := len(savedTrees(t, s)); got != want {
			t.Errorf("%s: %d trees, want %d", when, got, want)
		}
	}
	writeFields(t, s, key, 3)
	expect("small", 0)
	writeFields(t, s, key, 100)
	expect("large", 1)
	for i := range 100 {
		do(t, s, key, func(access *Access) { kind.RemoveField(access.Edit(key), fmt.Append(nil, "field-", i)) })
	}
	expect("empty", 0)
	writeFields(t, s, key, 3)
	expect("small again", 0)
}

// An object that is too large to be taken out in one piece is refused.
func TestWholeIsBounded(t *testing.T) {
	options := testOptions(t, disktest.New())
	options.InlineBytes, options.MaxWhole = -1, 1000
	s := open(t, options)
	defer closeStore(t, s)
	key := object.Key{Name: "k"}
	for i := range 20 {
		do(t, s, key, func(access *Access) { kind.SetField(access.Edit(key), fmt.Append(nil, i), make([]byte, 100)) })
	}
	if _, err := s.Whole(key); !errors.Is(err, ErrTooLarge) {
		t.Errorf("taken out whole: %v", err)
	}
	if o := raw(t, s, object.Key{Name: "none"}); o != nil {
		t.Errorf("an object that nobody has written: %+v", o)
	}
}
