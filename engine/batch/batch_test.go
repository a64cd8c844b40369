package batch

import (
	"bytes"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/kindredkv/kindred/engine/cache"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/expiry"
	"github.com/kindredkv/kindred/engine/generation"
	"github.com/kindredkv/kindred/engine/hint"
	"github.com/kindredkv/kindred/engine/lookup"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/presence"
	"github.com/kindredkv/kindred/engine/quota"
	"github.com/kindredkv/kindred/engine/row"
	"github.com/kindredkv/kindred/engine/watch"
)

// harness is one batch over a disk, without a shard.
type harness struct {
	t      *testing.T
	base   *Base
	time   causal.Time
	failed error
	*Batch
}

func open(t *testing.T) *harness {
	t.Helper()
	d := disktest.Open(t, disktest.New(), time.Now)
	var err error
	w := &harness{t: t, base: &Base{
		Disk: d, Present: &presence.Keys{}, Expiring: &expiry.Counts{}, Memory: quota.New(), Watched: &watch.Keys{},
		Observer: &watch.Observer{},
		Now:      time.Now, InlineBytes: 200, RowBytes: 10_000, MaxShardScan: 100,
	}}
	w.base.Generations = generation.New(d, w.base.Present, w.base.RowBytes)
	if w.base.Hints, err = hint.Open(d, 1000); err != nil {
		t.Fatal(err)
	}
	if w.base.Cache, err = cache.New(1 << 20); err != nil {
		t.Fatal(err)
	}
	w.Batch = New(w.base, 0, 0, object.Slots)
	w.Fail = func(err error) { w.failed = err }
	w.Wake, w.Ranks.Control = func() {}, func(f func()) bool { f(); return true }
	w.base.Keys = lookup.New(d, w.base.Cache, w.base.Present, []*lookup.Part{&w.Part})
	t.Cleanup(func() {
		w.base.Cache.Close()
		if err := d.Close(); err != nil {
			t.Error(err)
		}
	})
	return w
}

// edit changes a key as a task does.
func (w *harness) edit(key object.Key, change func(*object.Edit)) {
	w.t.Helper()
	w.time++
	k, err := w.Find(key)
	if err != nil {
		w.t.Fatal(err)
	}
	e := object.NewEdit(k.Object, causal.Dot{Actor: causal.Actor{Node: 1, Birth: 1}, Time: w.time})
	change(e)
	w.Put(key, e.Result(), nil, 0)
}

func (w *harness) commit() {
	w.t.Helper()
	if err := w.Commit(); err != nil {
		w.t.Fatal(err)
	}
	w.Reset()
	w.CloseRows()
	w.Notify()
}

// shown is the value of a key as readers see it, "" when there is none.
func (w *harness) shown(key object.Key) string {
	w.t.Helper()
	o, err := w.base.Keys.Get(key)
	if err != nil {
		w.t.Fatal(err)
	}
	if o == nil || o.Cell(object.ValueCell) == nil {
		return ""
	}
	return string(o.Cell(object.ValueCell).Newest().Value())
}

func put(value string) func(*object.Edit) {
	return func(e *object.Edit) { e.Put(object.ValueCell, []byte(value)) }
}

// Tasks see the earlier tasks' changes, and readers see none of them before the commit.
func TestReadersSeeWhatIsCommitted(t *testing.T) {
	w := open(t)
	key := object.Key{Name: "k"}
	var told []object.Key
	w.base.Watched.Add(key)
	w.base.Watched.Call(func(keys []object.Key) { told = append(told, keys...) })
	w.edit(key, put("1"))
	w.edit(key, func(e *object.Edit) {
		if got := string(e.Object().Cell(object.ValueCell).Newest().Value()); got != "1" {
			t.Errorf("the second task finds %q", got)
		}
		put("2")(e)
	})
	if got := w.shown(key); got != "" || told != nil {
		t.Errorf("readers see %q before the commit, and %v are told of", got, told)
	}
	w.commit()
	if got := w.shown(key); got != "2" || len(told) != 1 || w.Summaries.Count(key.Slot(), 0) != 1 {
		t.Errorf("readers see %q, %v are told of, and %d keys are counted", got, told, w.Summaries.Count(key.Slot(), 0))
	}
	if _, err := w.Find(key); err != nil {
		t.Fatal(err)
	}
	w.Put(key, &object.Object{}, nil, 0)
	w.commit()
	if o, err := w.base.Keys.Get(key); o != nil || err != nil || w.Summaries.Keys(key.Slot()) != 0 {
		t.Errorf("what was forgotten is %v, %v", o, err)
	}
}

// A refused write changes nothing for readers.
func TestRefusedCommit(t *testing.T) {
	w := open(t)
	key, refused := object.Key{Name: "k"}, errors.New("refused")
	w.edit(key, put("1"))
	w.commit()
	w.edit(key, put("2"))
	w.Apply = func(*disk.Batch) error { return refused }
	if err := w.Commit(); !errors.Is(err, refused) {
		t.Errorf("the commit ended with %v", err)
	}
	w.Reset()
	if got := w.shown(key); got != "1" {
		t.Errorf("readers see %q", got)
	}
}

// The cells of a collection go into rows when they are many, and come back when they are gone.
func TestCellsGoIntoRows(t *testing.T) {
	w := open(t)
	key := object.Key{Name: "hash"}
	field := func(i int) object.CellName { return object.CellName(fmt.Sprintf("%c%d", object.Hash, i)) }
	inRows := func(when string, want bool, fields int64) {
		t.Helper()
		o, err := w.base.Keys.Get(key)
		if err != nil {
			t.Fatal(err)
		}
		if (o.Outline != nil) != want || o.Count(object.Hash) != fields {
			t.Errorf("%s: cells are in rows: %t, and %d", when, o.Outline != nil, o.Count(object.Hash))
		}
	}
	for i := range 50 {
		w.edit(key, func(e *object.Edit) { e.Put(field(i), []byte("some value")) })
		if i == 5 {
			w.commit()
			inRows("few", false, 6)
		}
	}
	w.commit()
	inRows("many", true, 50)
	o, err := w.base.Keys.Get(key)
	if err != nil || o.Cell(field(7)) == nil || o.Cell(field(50)) != nil {
		t.Errorf("the fields are wrong, %v", err)
	}
	w.edit(key, func(e *object.Edit) {
		for i := range 50 {
			e.Remove(field(i))
		}
	})
	w.commit()
	inRows("none", false, 0)
	if n, err := w.base.Generations.Drop(func() bool { return true }); n != 1 || err != nil {
		t.Errorf("%d generations are left to drop, %v", n, err)
	}
}

// A txn function that may take the slow path does so before it reads a long row. The batch accepts the prepared result.
func TestLongRows(t *testing.T) {
	w := open(t)
	key, value := object.Key{Name: "long"}, bytes.Repeat([]byte("x"), 50_000)
	w.edit(key, put("short"))
	w.commit()
	found, err := w.base.Keys.Load(key)
	if err != nil {
		t.Fatal(err)
	}
	prepare := func() *Prepared {
		e := object.NewEdit(nil, causal.Dot{Actor: causal.Actor{Node: 2, Birth: 1}, Time: 100})
		e.Put(object.ValueCell, value)
		p := &Prepared{Key: key, Object: e.Result()}
		if err := w.base.Prepare(p); err != nil {
			t.Fatal(err)
		}
		return p
	}
	p := prepare()
	if !w.Unchanged(key, found) || p.Void() {
		t.Fatal("the key has changed meanwhile")
	}
	if _, err := w.Find(key); err != nil {
		t.Fatal(err)
	}
	w.PutPrepared(p, 0)
	w.commit()
	if got := w.shown(key); got != string(value) {
		t.Errorf("%d bytes of %d", len(got), len(value))
	}
	if w.Unchanged(key, found) {
		t.Error("the key has not changed")
	}
	w.Reset()
	w.base.Cache.Clear()
	w.Begin(true)
	if k, err := w.Find(key); err == nil && k.Object.Text() == nil || err != nil && !errors.Is(err, ErrSlowPath) {
		t.Errorf("a long row is read in the shard: %v", err)
	}
	w.Begin(false)
	w.Reset()
	p = prepare()
	w.base.Generations.Void()
	if !p.Void() {
		t.Error("what was written before the store was emptied is good")
	}
	w.base.Drop(p)
}

func TestHintsAreWritten(t *testing.T) {
	w := open(t)
	key := object.Key{Name: "k"}
	e := object.NewEdit(nil, causal.Dot{Actor: causal.Actor{Node: 2, Birth: 1}, Time: 1})
	put("for another")(e)
	if h, err := w.Hint(key); h != nil || err != nil {
		t.Fatal(h, err)
	}
	buf := w.HintCapacity()
	w.PutHint(key, &row.Hint{Debts: []row.Debt{{Owner: "a", Since: 1000}}, Object: e.Result()})
	if w.HintCapacity() >= buf {
		t.Error("a hint takes no room")
	}
	w.commit()
	if o, err := w.base.Hints.Object(key); o == nil || err != nil || w.base.Hints.For("a") != 1 || w.shown(key) != "" {
		t.Errorf("the hint is %v, %v", o, err)
	}
	if h, err := w.Hint(key); h == nil || err != nil {
		t.Fatal(h, err)
	}
	w.PutHint(key, nil)
	w.commit()
	if o, err := w.base.Hints.Object(key); o != nil || err != nil || w.base.Hints.Stats().Keys != 0 {
		t.Errorf("the hint is %v, %v", o, err)
	}
}

func TestClear(t *testing.T) {
	w := open(t)
	for i := range 20 {
		w.edit(object.Key{Name: fmt.Sprint(i)}, put("v"))
	}
	w.commit()
	if err := w.Clear(); err != nil {
		t.Fatal(err)
	}
	w.base.Cache.Clear()
	for i := range 20 {
		if got := w.shown(object.Key{Name: fmt.Sprint(i)}); got != "" {
			t.Errorf("%d is %q", i, got)
		}
	}
}
