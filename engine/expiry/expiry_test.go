package expiry

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

func open(t *testing.T, fs disk.FS) *disk.Disk {
	t.Helper()
	return disktest.Open(t, fs, time.Now)
}

// world is keys with their rows, and counts that follow them.
type world struct {
	t      *testing.T
	disk   *disk.Disk
	counts *Counts
	time   causal.Time
}

// set writes a key that expires, with the row of its deadline, and a second one for a field.
func (w *world) set(name string, deadline int64) {
	w.t.Helper()
	w.time++
	key := object.Key{Name: name}
	e := object.NewEdit(nil, causal.Dot{Actor: causal.Actor{Node: 1, Birth: 1}, Time: w.time})
	e.Put(object.ValueCell, []byte("v"))
	e.SetDeadline(deadline)
	o, stored := e.Result(), row.AppendKey(nil, key)
	b := w.disk.NewBatch()
	err := errors.Join(
		b.Set(stored, row.Append(nil, w.disk.Epoch(), o)),
		b.Set(row.AppendDueKey(nil, deadline, stored), nil),
		b.Set(row.AppendDueKey(nil, deadline-1, stored), nil),
		w.disk.ApplyLazily(b), b.Close(),
	)
	if err != nil {
		w.t.Fatal(err)
	}
	w.counts.Note(0, key.Slot(), nil, o)
}

func (w *world) expect(what string, want int64) {
	w.t.Helper()
	all := &object.SlotSet{}
	for slot := range object.Slot(object.Slots) {
		all.Add(slot)
	}
	if got := w.counts.Of(all, 0); got != want {
		w.t.Errorf("%s: %d keys have a deadline, want %d", what, got, want)
	}
}

// Many keys are counted while the store is at work. What a clear has removed meanwhile does not count.
func TestKeysAreCountedBesideWrites(t *testing.T) {
	for _, clear := range []bool{false, true} {
		d := open(t, disktest.New())
		w := &world{t: t, disk: d, counts: &Counts{}}
		const keys = 50
		for i := range keys {
			w.set(fmt.Sprint("old", i), int64(1000+10*i))
		}
		w.counts = &Counts{} // as after a start
		rest, err := w.counts.begin(d, keys)
		if err != nil || rest == nil {
			t.Fatalf("half of the rows are left: %v, %v", rest, err)
		}
		w.expect("half", keys/2)
		want := int64(2 * keys)
		if clear {
			w.counts.Clear()
			want = keys
		}
		for i := range keys {
			w.set(fmt.Sprint("new", i), int64(1005+10*i))
		}
		if err := rest.Run(func() bool { return true }); err != nil {
			t.Fatal(err)
		}
		w.expect(fmt.Sprint("clear ", clear), want)
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// Counts hold for the next run only. After another the keys are counted.
func TestCountsAreKept(t *testing.T) {
	fs := disktest.New()
	d := open(t, fs)
	w := &world{t: t, disk: d, counts: &Counts{}}
	if rest, err := w.counts.Load(d); rest != nil || err != nil {
		t.Fatal(rest, err)
	}
	w.set("k", 1000)
	w.counts.Note(0, 7, nil, &object.Object{}) // no deadline
	w.counts.keys.add(0, 7, 1)                 // a key without a row tells whether the counts are those that were kept
	for run, want := range []int64{2, 1} {
		if run == 0 {
			if err := w.counts.Save(d); err != nil {
				t.Fatal(err)
			}
		}
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
		d = open(t, fs)
		w.counts = &Counts{}
		if rest, err := w.counts.Load(d); rest != nil || err != nil {
			t.Fatal(rest, err)
		}
		w.expect(fmt.Sprint("run ", run), want)
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
}

// Rows are visited in the order of their deadlines, as far as they are due.
func TestRows(t *testing.T) {
	d := open(t, disktest.New())
	w := &world{t: t, disk: d, counts: &Counts{}}
	if _, _, ok, err := Range(d); ok || err != nil {
		t.Errorf("there are deadlines: %t, %v", ok, err)
	}
	for i := range 5 {
		w.set(fmt.Sprint(i), int64(100*(i+1)))
	}
	if first, last, ok, err := Range(d); first != 99 || last != 500 || !ok || err != nil {
		t.Errorf("deadlines from %d to %d, %t, %v", first, last, ok, err)
	}
	var seen []Row
	own := func(r Row) (bool, error) {
		if r.Deadline%100 == 0 {
			seen = append(seen, r)
		}
		return r.Deadline%100 == 0, nil
	}
	next, err := Each(d, 450, At(150), 2, own)
	if err != nil || next == nil || len(seen) != 2 || seen[0] != (Row{object.Key{Name: "1"}, 200}) {
		t.Fatalf("%v are due, %v", seen, err)
	}
	if next, err = Each(d, 450, next, 2, own); err != nil || next != nil || len(seen) != 3 {
		t.Errorf("%v are due, %v", seen, err)
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
}
