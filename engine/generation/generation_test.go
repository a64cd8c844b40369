package generation

import (
	"bytes"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/merkle"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/presence"
	"github.com/kindredkv/kindred/engine/row"
)

type world struct {
	t       *testing.T
	disk    *disk.Disk
	present presence.Keys
	*Keeper
}

func open(t *testing.T) *world {
	t.Helper()
	d := disktest.Open(t, disktest.New(), time.Now)
	t.Cleanup(func() {
		if err := d.Close(); err != nil {
			t.Error(err)
		}
	})
	w := &world{t: t, disk: d}
	w.present.Build(func() bool { return true }, func(func(uint64)) bool { return true })
	w.Keeper = New(d, &w.present, 4*row.PiecesOfRow)
	return w
}

// rows are how many a generation has.
func (w *world) rows(g row.Generation) (n int) {
	w.t.Helper()
	iter, err := w.disk.Iter(g.AppendPrefix(nil), g.End())
	if err != nil {
		w.t.Fatal(err)
	}
	for ok := iter.First(); ok; ok = iter.Next() {
		n++
	}
	if err := iter.Close(); err != nil {
		w.t.Fatal(err)
	}
	return n
}

func (w *world) drop(want int) {
	w.t.Helper()
	if n, err := w.Drop(func() bool { return true }); n != want || err != nil {
		w.t.Errorf("%d generations were dropped, want %d; %v", n, want, err)
	}
}

// take is the batch that makes something of a generation.
func (w *world) take(f *Filling) {
	w.t.Helper()
	b := w.disk.NewBatch()
	if err := errors.Join(b.Delete(row.DropKey(f.Generation)), w.disk.ApplyLazily(b), b.Close()); err != nil {
		w.t.Fatal(err)
	}
	f.End()
}

func write(w *world, cells int) *Writer {
	w.t.Helper()
	wr, err := w.NewWriter(7)
	if err != nil {
		w.t.Fatal(err)
	}
	versions := []causal.Version{
		{Dot: causal.Dot{Actor: causal.Actor{Node: 1, Birth: 1}, Time: 1}, Payload: []byte("v")},
	}
	for i := range cells {
		err = errors.Join(err, wr.Put(object.CellName(fmt.Sprintf("%c%d", object.Hash, i)), versions))
	}
	if err = errors.Join(err, wr.Put(object.ExpiryCell, versions), wr.Flush(), wr.Close()); err != nil {
		w.t.Fatal(err)
	}
	return wr
}

// A generation stays while it is filled and when an object has it, and goes when nothing has come of it.
func TestWhatNoObjectHasIsDropped(t *testing.T) {
	w := open(t)
	taken, left := write(w, 5), write(w, 6)
	if c := taken.Kept.Known(object.Hash); c == nil || c.Elements != 5 || len(taken.Inline) != 1 {
		t.Errorf("the object would know of %+v, and have %d cells with it", taken.Kept, len(taken.Inline))
	}
	var room row.CacheKeyRoom
	if !w.present.Has(merkle.HashOf(taken.CacheKey(room[:0], object.CellName([]byte{byte(object.Hash), '3'})))) {
		t.Error("the filter does not know of a new cell")
	}
	w.drop(0)
	w.take(taken.Filling)
	left.End()
	w.drop(1)
	w.drop(0)
	if a, b := w.rows(taken.Generation), w.rows(left.Generation); a != 5 || b != 0 {
		t.Errorf("%d rows of the object's generation are there, and %d of the other", a, b)
	}
}

func TestCloneHasAllRows(t *testing.T) {
	w := open(t)
	from := write(w, 20)
	to, err := w.Clone(from.Generation)
	if err != nil {
		t.Fatal(err)
	}
	if n := w.rows(to.Generation); n != 20 || to.Generation == from.Generation {
		t.Errorf("%d rows of 20", n)
	}
}

// Pieces have numbers, and together they are the row.
func TestPieces(t *testing.T) {
	w := open(t)
	whole, g := []byte("a row that is too long for one"), row.Generation{Slot: 3, At: 1}
	pauses := 0
	f, err := w.WritePieces(g, w.Pieces(whole), func() { pauses++ })
	if err != nil || f.Generation != g || pauses == 0 {
		t.Fatal(err, f, pauses)
	}
	var got []byte
	for i := range w.rows(g) {
		piece, err := w.disk.Get(g.AppendPiece(nil, i))
		if err != nil || len(piece) > 4 {
			t.Fatalf("piece %d: %q, %v", i, piece, err)
		}
		got = append(got, piece...)
	}
	if !bytes.Equal(got, whole) {
		t.Errorf("the pieces are %q", got)
	}
}

// What was being filled when the store was emptied is void.
func TestVoid(t *testing.T) {
	w := open(t)
	before, err := w.Begin(1)
	if err != nil {
		t.Fatal(err)
	}
	w.Void()
	after, err := w.Begin(1)
	if err != nil || !before.Void() || after.Void() {
		t.Errorf("void before and after: %t, %t; %v", before.Void(), after.Void(), err)
	}
}
