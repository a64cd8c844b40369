package ranks

import (
	"bytes"
	"fmt"

	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/overlay"
	"github.com/kindredkv/kindred/engine/rank"
)

// Rows are the cells of an object as they are in the store at each look, with counts for ranks.
type Rows struct {
	disk.Rows
	Held *Held
}

// Ranks are counts and the rows of their moment.
func (r Rows) Ranks(k object.Kind) (*rank.Widths, object.Rows, func()) {
	at := key{r.At, k}
	r.Held.mu.RLock()
	w := r.Held.find(at)
	if w == nil {
		r.Held.mu.RUnlock()
		return r.make(at)
	}
	defer r.Held.mu.RUnlock()
	rows, done := r.moment(k)
	return w, rows, done
}

// None is what Ranks returns where nothing is to be counted.
func None() (*rank.Widths, object.Rows, func()) { return &rank.Widths{}, &overlay.Rows{}, func() {} }

// Rank is the rank of an element that is there, where it is known without a walk.
func (r Rows) Rank(k object.Kind, element string) (rank int64, known bool) {
	w := r.Held.Find(r.At, k)
	if w == nil {
		return 0, false
	}
	return w.Known(element)
}

// moment are the rows as they are now, of which those that tell the order of a type are near.
func (r Rows) moment(k object.Kind) (object.Rows, func()) {
	bounds := r.WalkAt(kind.FirstRow(k))
	iter, err := r.Disk.Iter(bounds.First, bounds.End)
	if err != nil {
		r.Fail(fmt.Errorf("read cells: %w", err))
		return &overlay.Rows{}, func() {}
	}
	return &orderRows{
			Frozen: disk.Frozen{Of: iter, Generation: r.Generation, Fail: r.Fail}, first: bounds.First,
		}, func() {
			if err := iter.Close(); err != nil {
				r.Fail(fmt.Errorf("read cells: %w", err))
			}
		}
}

// orderRows are Frozen for one walk over the rows that the iterator has the bounds of, which it does itself.
type orderRows struct {
	disk.Frozen
	first []byte
	taken bool
}

// Each visits the cells.
func (r *orderRows) Each(from object.CellName, visit func(*object.Cell) bool) {
	bounds := r.WalkAt(from)
	if r.taken || !bytes.Equal(bounds.First, r.first) {
		r.Frozen.Each(from, visit)
		return
	}
	r.taken = true
	if err := r.Of.Cells(bounds, visit); err != nil {
		r.Fail(fmt.Errorf("read cells: %w", err))
	}
}
