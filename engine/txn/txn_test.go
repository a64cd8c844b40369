package txn

import (
	"errors"
	"testing"
	"time"

	"github.com/kindredkv/kindred/engine/batch"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/lookup"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

// keys is an in-memory Source. The test stores the outcomes in it.
type keys map[object.Key]*object.Object

func (k keys) Load(key object.Key) (*object.Object, error)  { return k[key], nil }
func (k keys) Whole(key object.Key) (*object.Object, error) { return k[key], nil }
func (k keys) Hint(object.Key) (*row.Hint, error)           { return nil, nil }
func (k keys) Batch(object.Key) *batch.Batch                { return nil }

type funcOf func(*Access)

func (f funcOf) Run(access *Access) { f(access) }

type harness struct {
	t    *testing.T
	base *Base
	keys keys
	run  Runner
	now  int64
}

func open(t *testing.T) *harness {
	t.Helper()
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	d := disktest.Open(t, disktest.New(), func() time.Time { return now })
	t.Cleanup(func() {
		if err := d.Close(); err != nil {
			t.Error(err)
		}
	})
	base := &Base{Base: &batch.Base{Disk: d, RowBytes: 1000, MaxShardScan: 10}, WholeCells: 2, MaxDrift: time.Second}
	return &harness{t: t, base: base, keys: keys{}, now: now.UnixMilli()}
}

// do runs a txn function, and stores its outcome unless it was refused.
func (w *harness) do(fn funcOf) error {
	w.run.Begin(w.base, w.keys, Options{Now: w.now})
	if err := w.run.Do(fn); err != nil {
		return err
	}
	if err := w.run.Refused(); err != nil {
		return err
	}
	out := w.run.Outcome()
	for i := range out.Edits {
		w.keys[out.Edits[i].Key] = out.Edits[i].Result(w.base, nil)
	}
	for _, m := range out.Merged {
		w.keys[m.Key] = m.Object
	}
	return nil
}

func value(o *object.Object) string {
	if o == nil || o.Cell(object.ValueCell) == nil {
		return ""
	}
	return string(o.Cell(object.ValueCell).Newest().Value())
}

func put(access *Access, key object.Key, value string) {
	access.Edit(key).Put(object.ValueCell, []byte(value))
}

// A txn function reads its own writes, which take effect atomically.
func TestAllOrNothing(t *testing.T) {
	w := open(t)
	a, b := object.Key{Name: "a"}, object.Key{Name: "b"}
	why := errors.New("why")
	fn := func(end func(*Access)) funcOf {
		return func(access *Access) {
			put(access, a, "1")
			put(access, b, value(access.Object(a))+"2")
			end(access)
		}
	}
	if err := w.do(fn(func(access *Access) {
		access.Refuse(why)
		access.Refuse(errors.New("another"))
	})); !errors.Is(err, why) {
		t.Errorf("refused: %v", err)
	}
	if err := w.do(fn(func(*Access) { panic("oops") })); !errors.Is(err, ErrPanic) {
		t.Errorf("panicked: %v", err)
	}
	if len(w.keys) != 0 {
		t.Errorf("what was refused is kept: %v", w.keys)
	}
	if err := w.do(fn(func(*Access) {})); err != nil || value(w.keys[b]) != "12" {
		t.Errorf("b is %q, %v", value(w.keys[b]), err)
	}
}

// Each of several commands is later than those before it, and a key that one of them has let expire begins empty.
func TestSeveralCommands(t *testing.T) {
	w := open(t)
	key := object.Key{Name: "k"}
	var dots []causal.Dot
	err := w.do(func(access *Access) {
		put(access, key, "1")
		dots = append(dots, access.Edit(key).Dot())
		access.NextCommand()
		access.Edit(key).SetDeadline(access.Now() - 1)
		access.NextCommand()
		if o := access.Object(key); o != nil {
			t.Errorf("an expired key is %v", o)
		}
		put(access, key, "2")
		dots = append(dots, access.Edit(key).Dot())
	})
	if err != nil || value(w.keys[key]) != "2" || dots[1].Time <= dots[0].Time ||
		w.keys[key].Deadline() != object.NoDeadline {
		t.Errorf("the key is %v, the dots %v, %v", w.keys[key], dots, err)
	}
}

// A store merges what others have sent, and does not take times that cannot have been yet.
func TestMerge(t *testing.T) {
	w := open(t)
	key := object.Key{Name: "k"}
	sent := func(at int64) *object.Object {
		e := object.NewEdit(nil, causal.Dot{Actor: causal.Actor{Node: 9, Birth: 1}, Time: causal.TimeAt(at)})
		e.Put(object.ValueCell, []byte("theirs"))
		return e.Result()
	}
	if err := w.do(func(access *Access) { access.Merge(key, sent(w.now)) }); err != nil ||
		value(w.keys[key]) != "theirs" {
		t.Errorf("merged: %v, %v", w.keys[key], err)
	}
	if err := w.do(func(access *Access) { access.Merge(key, sent(w.now+60_000)) }); !errors.Is(err, causal.ErrDrift) {
		t.Errorf("a time from the future: %v", err)
	}
	w.base.ClockLag.Store(int64(2 * time.Minute))
	if err := w.do(func(access *Access) { access.Merge(key, sent(w.now+60_000)) }); err != nil {
		t.Errorf("the wall clock is known to be behind: %v", err)
	}
	if err := w.do(func(access *Access) { access.Forget(key) }); err != nil || w.keys[key].OrNone() != nil {
		t.Errorf("forgotten: %v, %v", w.keys[key], err)
	}
}

// A read outside the shards is stopped at its scan limit, and may continue as a long read.
func TestScanLimit(t *testing.T) {
	w := open(t)
	walk := funcOf(func(access *Access) {
		for range 5 {
			if !(*Reader)(access).Step() {
				return
			}
		}
	})
	w.run.Begin(w.base, w.keys, Options{Now: w.now, ReadOnly: true, ScanLimit: 3})
	if err := w.run.Read(walk); !errors.Is(err, lookup.ErrAgain) {
		t.Errorf("a long scan ended with %v", err)
	}
	w.run.SetScanLimit(NoScanLimit)
	if err := w.run.Read(walk); err != nil {
		t.Errorf("a scan without a limit ended with %v", err)
	}
	if err := w.run.Read(funcOf(func(access *Access) { put(access, object.Key{}, "") })); !errors.Is(err, ErrPanic) {
		t.Errorf("a txn function that only reads has made a change: %v", err)
	}
}
