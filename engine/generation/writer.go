package generation

import (
	"fmt"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

// Writer writes the cells of an object that no key has yet, one after the other.
type Writer struct {
	*Filling
	// Inline are the cells that are to be with the object, Kept what it is to know of the others.
	Inline []object.Cell
	Kept   object.Outline

	batch *disk.Batch
	names []object.CellName // of cells in batch that the filter must know
	noted bool              // the generation is to be dropped, should nothing come of it
	name  []byte            // reused, as is row
	row   []byte
}

// NewWriter begins a generation of a slot. The writer must be closed.
func (k *Keeper) NewWriter(slot object.Slot) (*Writer, error) {
	f, err := k.Begin(slot)
	if err != nil {
		return nil, err
	}
	return &Writer{Filling: f, Kept: object.Outline{Generation: f.At}, batch: k.disk.NewBatch()}, nil
}

// Put writes a cell, which must be new. Its name and payloads stay as they are.
func (w *Writer) Put(name object.CellName, versions []causal.Version) error {
	if len(versions) == 0 {
		return nil
	}
	cell := object.Cell{Name: name, Versions: versions}
	if !name.InRow() {
		w.Inline = append(w.Inline, cell.Clone())
		return nil
	}
	w.name = w.AppendCell(w.name[:0], name)
	w.row = object.AppendVersions(w.row[:0], cell.Versions)
	if err := w.batch.Set(w.name, w.row); err != nil {
		return err
	}
	w.Kept.Replace(&object.Cell{Name: name}, &cell)
	kind.Derive(derived{w, nil}, w.Kept.Known(name.Kind()), name, nil, cell.Versions)
	if row.Cacheable(name) {
		w.names = append(w.names, name)
	}
	if w.batch.Len() < batchBytes {
		return nil
	}
	return w.Flush()
}

// Flush commits what has gathered. The filter of what is present learns of the names afterwards: one that is being
// built has then seen the rows, or is told.
func (w *Writer) Flush() error {
	if !w.noted {
		if err := w.batch.Set(row.DropKey(w.Generation), nil); err != nil {
			return err
		}
		w.noted = true
	}
	if err := w.keeper.disk.ApplyLazily(w.batch); err != nil {
		err = fmt.Errorf("write rows: %w", err)
		w.keeper.disk.Fail(err)
		return err
	}
	for _, name := range w.names {
		w.keeper.added(w.Generation, name)
	}
	clear(w.names)
	w.names = w.names[:0]
	w.batch.Reset()
	return nil
}

// Close ends the writing. The generation goes on being filled until End.
func (w *Writer) Close() error { return w.batch.Close() }

// derived takes what is derived of new cells.
type derived struct {
	*Writer
	object.Rows // nil: nothing that was there before is looked at
}

// Put writes a local row.
func (d derived) Put(name object.CellName) {
	d.name = d.AppendCell(d.name[:0], name)
	if err := d.batch.Set(d.name, nil); err != nil {
		panic("generation: a batch that takes no row: " + err.Error())
	}
}

// Remove is not called: all rows are new.
func (d derived) Remove(object.CellName) {}

// Count does nothing: ranks are made when they are asked for.
func (d derived) Count(object.Kind, string, bool) {}

// Alter does nothing, like Count.
func (d derived) Alter(object.Kind, string) {}
