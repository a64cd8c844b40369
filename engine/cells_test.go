package engine

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"testing"

	"pgregory.net/rapid"

	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

// twin is two stores that are given the same commands: one keeps elements in rows, the other all with their object. A
// plain map says what both must hold.
type twin struct {
	t      *rapid.T
	rows   *Store
	inline *Store
	fs     *disktest.Mem
	bound  int                          // Options.InlineBytes of rows
	oracle map[string]map[string]string // by key; a nil map is a string
}

var twinKeys = []object.Key{{Name: "{k}a"}, {Name: "{k}b"}}

func twinOptions(t *rapid.T, fs *disktest.Mem, inline int) Options {
	o := DefaultOptions()
	o.Dir, o.FS, o.Shards, o.CacheBytes, o.InlineBytes = "/s", fs, 1, 1<<20, inline
	o.QueuedRows = 1
	o.Fatal = func(err error) { t.Fatal(err) }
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
	for _, s := range []*Store{w.rows, w.inline} {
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
	for _, s := range []*Store{w.rows, w.inline} {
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
	if a, b := w.rows.Count(all, 0), w.inline.Count(all, 0); a != b || a != int64(len(w.oracle)) {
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

// TestRowsAreLikeCellsWithTheObject also reopens the store with rows, after which nothing of dropped generations is
// left.
func TestRowsAreLikeCellsWithTheObject(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := &twin{t: t, fs: disktest.New(), oracle: map[string]map[string]string{}}
		w.bound = rapid.SampledFrom([]int{-1, 0, 40}).Draw(t, "inline bytes")
		w.rows, w.inline = openTwin(t, twinOptions(t, w.fs, w.bound)),
			openTwin(t, twinOptions(t, disktest.New(), 1<<20))
		for range rapid.IntRange(1, 15).Draw(t, "batches") {
			var batch []func(*Access)
			for range rapid.IntRange(1, 4).Draw(t, "commands") {
				batch = append(batch, w.command())
			}
			w.do(batch...)
			w.check()
			if rapid.IntRange(0, 9).Draw(t, "reopen") == 0 {
				closeTwin(t, w.rows)
				w.rows = openTwin(t, twinOptions(t, w.fs, w.bound))
			}
		}
		w.nothingIsOrphaned()
		closeTwin(t, w.rows)
		closeTwin(t, w.inline)
	})
}

func closeTwin(t *rapid.T, s *Store) {
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}

// nothingIsOrphaned drops the marked generations, and compares the cell rows with the objects' outlines.
func (w *twin) nothingIsOrphaned() {
	for n := 1; n > 0; {
		var err error
		if n, err = w.rows.generations.Drop(w.rows.shards.AwaitBatches); err != nil {
			w.t.Fatal(err)
		}
	}
	var want, got int64
	for _, key := range twinKeys {
		o, err := w.rows.Get(key)
		if err != nil {
			w.t.Fatal(err)
		}
		if o != nil && o.Outline != nil {
			want += o.Outline.Rest()
			_, size := sizeOf(o)
			if o.Outline.Bytes != size {
				w.t.Fatalf("%d bytes by its own account, has %d", o.Outline.Bytes, size)
			}
		}
	}
	iter, err := w.rows.disk.Iter(nil, nil)
	if err != nil {
		w.t.Fatal(err)
	}
	for ok := iter.Seek([]byte(row.CellsPrefix)); ok &&
		bytes.Compare(iter.Key(), []byte(row.LocalPrefix)) < 0; ok = iter.Next() {
		got++
	}
	if err := iter.Close(); err != nil {
		w.t.Fatal(err)
	}
	if got != want {
		w.t.Fatalf("%d rows of cells are left, want %d", got, want)
	}
}

func sizeOf(o *object.Object) (n int, size int64) {
	for c := range o.From("") {
		if c.Name.InRow() {
			n++
			size += int64(c.Size())
		}
	}
	return n, size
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

// A view whose object's rows were dropped finds the key's new state.
func TestViewSurvivesDroppedRows(t *testing.T) {
	options := testOptions(t, disktest.New())
	options.InlineBytes = -1
	s := open(t, options)
	defer closeStore(t, s)
	key := object.Key{Name: "k"}
	write := func(value string) {
		do(t, s, key, func(access *Access) {
			e := access.Edit(key)
			kind.Clear(e)
			kind.SetField(e, []byte("f"), []byte(value))
		})
	}
	write("old")
	err := s.View(funcOf(func(access *Access) {
		o := access.Object(key)
		write("new")
		if _, err := s.generations.Drop(s.shards.AwaitBatches); err != nil {
			t.Error(err)
		}
		s.cache.Clear() // cached cells of dropped rows are as the view found the object
		if got, _ := kind.Field(o, []byte("f")); string(got) != "new" {
			t.Errorf("the field shows %q", got)
		}
		n := 0
		for el := range kind.Elements(o, object.Hash, 0) {
			if n++; string(el.Value(o)) != "new" {
				t.Errorf("the scan shows %q", el.Value(o))
			}
		}
		if n != 1 {
			t.Errorf("%d fields", n)
		}
	}))
	if err != nil {
		t.Fatal(err)
	}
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
