package record

import (
	"slices"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/storage"
	"github.com/kindredkv/kindred/internal/mutant"
)

// Layout says when an object gets a tree.
type Layout struct {
	// InlineBytes is the size of a collection's names and values above which they move to a tree, unless there are very
	// few. They stay there until none is left. With -1, every collection has a tree.
	InlineBytes int
	// LongBytes is the size above which a string is stored in blocks, as is one that was changed in parts.
	LongBytes int
}

// Writer encodes changed objects, with their trees and their entries in the expiry index, as one storage.Batch. It is
// not safe for concurrent use.
type Writer struct {
	// Refusable makes Put build a new tree as NewRefusableBuilder does.
	Refusable bool

	db       *storage.DB
	layout   Layout
	batch    storage.Batch
	builders []*Builder // new trees, which Reset closes
	adopted  []*Builder // those that the batch adopts
	folder   folder
	arena    Arena // of withPage
	buf      []byte
}

// NewWriter returns an empty writer.
func NewWriter(db *storage.DB, layout Layout) *Writer {
	return &Writer{db: db, layout: layout, batch: db.NewBatch()}
}

// Own lets the writer's objects refer to a builder's tree.
func (w *Writer) Own(b *Builder) { w.builders = append(w.builders, b) }

// Put replaces a key's object, or deletes the record if o is empty. The old tree is dropped unless o keeps it. If the
// key is in the expiry index under a time after keepAfter, a later deadline leaves it there: see index.go. Put returns
// the new record, which is valid until the next call.
func (w *Writer) Put(old *Stored, o *object.Object, keepAfter int64) []byte {
	slot := storage.SlotOf(old.Key.Group)
	var h Header
	flat := o
	if o.Outline.External() || w.needsTree(old.Object, o) {
		flat, h.Tree = w.writeTree(slot, old, o)
	} else if o.Outline == nil && len(o.Cells) > maxPlainCells {
		flat = w.withPage(o)
	}
	if old.Header.Tree != 0 && old.Header.Tree != h.Tree {
		w.batch.DropTree(slot, old.Header.Tree)
	}
	if i := slices.IndexFunc(w.builders, func(b *Builder) bool { return b.cells.id == h.Tree }); i >= 0 {
		w.batch.AdoptTree(slot, h.Tree)
		w.adopted = append(w.adopted, w.builders[i])
	}

	fields := object.NoDeadline
	if flat.Outline == nil || flat.HasAttributes(object.Hash) {
		fields = kind.NextFieldDeadline(o)
	}
	h.ExpiringFields = fields != object.NoDeadline
	if h.Due = nextListed(old.Header.Due, earlier(o.Deadline(), fields), keepAfter); h.Due != old.Header.Due {
		w.relist(old.Key.Key, old.Header.Due, h.Due)
	}
	return w.put(old, flat, &h)
}

// HandOver gives one key's tree to another, whose own is dropped. Both keys must then be Put. It reports false and does
// nothing if o, the object that moves, has a tree that is not the stored one.
func (w *Writer) HandOver(from, to *Stored, o *object.Object) bool {
	id, slot := from.Header.Tree, storage.SlotOf(to.Key.Group)
	if o.Outline.External() && CellsOf(o).id != id {
		return false
	}
	if to.Header.Tree != 0 {
		w.batch.DropTree(slot, to.Header.Tree)
	}
	if id != 0 {
		w.batch.MoveTree(storage.SlotOf(from.Key.Group), slot, id)
	}
	to.Header.Tree, from.Header.Tree, to.Tree, from.Tree = id, 0, from.Tree, to.Tree
	return true
}

// PutDry is the part of Put that changes the cells of an existing tree. It is for ReadPages only.
func (w *Writer) PutDry(old *Stored, o *object.Object) {
	if o.Outline.External() {
		w.batch.EditTree(storage.SlotOf(old.Key.Group), CellsOf(o).id)
		w.folder.fold(&w.batch, o)
	}
}

// Prepare is storage.Batch.Prepare.
func (w *Writer) Prepare() { w.batch.Prepare() }

// ReadPages is storage.Batch.ReadPages.
func (w *Writer) ReadPages() { w.batch.ReadPages() }

// PutHint replaces a key's hint, or deletes it if h is nil. A hint has no tree, and is not in the expiry index.
func (w *Writer) PutHint(old *Stored, h *Hint) []byte {
	if h == nil {
		return w.put(old, &object.Object{}, nil)
	}
	return w.put(old, h.Object.Whole(), &Header{Debts: h.Debts})
}

func (w *Writer) put(old *Stored, o *object.Object, h *Header) []byte {
	return w.putOver(old, Digest(old.Object), o, h)
}

// putOver replaces a record whose object had the digest before.
func (w *Writer) putOver(old *Stored, before causal.Digest, o *object.Object, h *Header) []byte {
	w.buf = w.buf[:0]
	if o.OrNone() != nil || (h != nil && len(h.Debts) > 0) {
		w.buf = CodecOf(w.db).Append(w.buf, o, h)
	}
	leaf := leafChange(old.Key.Key, before, Digest(o), o.Birth)
	if keepsCells(old.Object, o) {
		w.batch.Update(&old.Key, w.buf, storage.FlagsOf(old.Value), leaf)
	} else {
		w.batch.Put(&old.Key, w.buf, storage.FlagsOf(old.Value), leaf)
	}
	return w.buf
}

// leafChange returns the XOR of a key's old and new Merkle leaf. birth is that of the new object.
func leafChange(key object.Key, before, after causal.Digest, birth causal.Time) uint64 {
	if mutant.TreesMissMerges && birth == 0 {
		return 0
	}
	return object.MerkleLeaf(key, before) ^ object.MerkleLeaf(key, after)
}

// keepsCells guesses whether the record of an object has cells of the one before, which may be nil.
func keepsCells(before, o *object.Object) bool {
	if before == nil || o.Outline != nil {
		return before != nil
	}
	return len(o.Cells) > 1 &&
		slices.ContainsFunc(o.Cells, func(c object.Cell) bool { return before.Context.Covers(c.Versions[0].Dot) })
}

// Digest returns the digest of an object's context, or 0 for nil.
func Digest(o *object.Object) causal.Digest {
	if o == nil {
		return 0
	}
	return o.Context.Digest()
}

// fewCells is the number of cells up to which an object is inline unless it is long.
const fewCells = 2

// A record has at most one cell for every minCellBytes of Layout.InlineBytes.
const minCellBytes = 16

// maxPlainCells is the number of cells up to which a record has no page, which takes more memory.
const maxPlainCells = 8

// withPage returns an object without an outline with its cells in a page, if they fit. It is valid until the next call.
func (w *Writer) withPage(o *object.Object) *object.Object {
	w.arena.Clear()
	inline, cells := object.Part(o.Cells)
	if len(cells) == 0 {
		return o
	}
	k, fits := newPage(&w.arena).With(cells)
	if !fits {
		return o
	}
	return &object.Object{Context: o.Context, Cells: inline, Birth: o.Birth, Outline: k}
}

// needsTree reports whether an object without a tree is too large for a record. before is the object that it replaces.
func (w *Writer) needsTree(before, o *object.Object) bool {
	return w.isLargeCollection(o) || w.needsBlocks(before, o)
}

func (w *Writer) isLargeCollection(o *object.Object) bool {
	if o.Outline == nil && len(o.Cells) == 1 && !o.Cells[0].Name.InTree() {
		return false
	}
	cells, size := o.Content()
	limit := w.layout.InlineBytes
	return max(size, cells*minCellBytes) > max(limit, 0) &&
		(o.NumCells() > fewCells || limit < 0 || size > w.layout.LongBytes)
}

// A string above mediumBytes is too long for a batch that has fullBatch bytes, or to be copied for a new deadline.
const fullBatch, mediumBytes = 4 << 20, 32 << 10

// needsBlocks reports whether a string is too expensive as a record, which every write logs whole while other writers
// wait. A new tree is instead written ahead in small commits, and later writes log only the blocks that they change.
func (w *Writer) needsBlocks(before, o *object.Object) bool {
	c := o.InlineCell(object.ValueCell)
	if c == nil || len(c.Versions) != 1 {
		return false
	}
	switch v := &c.Versions[0]; {
	case v.Text != nil || len(v.Payload) > w.layout.LongBytes:
		return true
	case len(v.Payload) <= mediumBytes:
		return false
	default:
		renewed := before != nil && before.Deadline() != object.NoDeadline && before.Context.Covers(v.Dot)
		return renewed || w.batch.Len() > fullBatch
	}
}

// writeTree writes the part of an object that belongs in a tree, and returns the rest.
func (w *Writer) writeTree(slot object.Slot, old *Stored, o *object.Object) (*object.Object, storage.TreeID) {
	if o.Outline.External() {
		cells := CellsOf(o)
		w.batch.EditVersion(slot, cells.id, cells.tree.Tree)
		flat := w.folder.fold(&w.batch, o)
		if flat.Outline == nil {
			return flat, 0
		}
		return flat, cells.id
	}
	o = o.Whole()
	collection := w.isLargeCollection(o)
	if t := o.Text(); !collection && t != nil && old.Header.Tree != 0 && t.TreeID() == uint64(old.Header.Tree) {
		w.batch.EditVersion(slot, old.Header.Tree, old.Tree)
		writeBlocks(&w.batch, t, false)
		return o, old.Header.Tree
	}

	b := NewBuilder(w.db, slot)
	b.refusable = w.Refusable
	w.Own(b)
	if collection {
		o = w.folder.fold(b, withTree(o, &b.cells))
	} else {
		o = o.WithText()
		writeBlocks(b, o.Text(), true)
	}
	b.commit()
	return o, b.cells.id
}

// Err returns why the changes cannot be committed, or nil. The store must not be cleared between Err and Commit.
func (w *Writer) Err() error {
	for _, b := range w.builders {
		if err := b.Err(); err != nil {
			return err
		}
	}
	return nil
}

// Large reports whether the changes take long to commit.
func (w *Writer) Large() bool { return w.batch.Large() }

// Commit commits the changes: see storage.Batch.
func (w *Writer) Commit(unforced bool) error {
	w.batch.Unforced = unforced
	for _, b := range w.adopted {
		b.adopted = true
	}
	return w.batch.Commit()
}

// maxKept is the size up to which buffers are reused.
const maxKept = 1 << 20

// Reset discards uncommitted changes.
func (w *Writer) Reset() {
	w.batch.Reset()
	for _, b := range w.builders {
		b.Close()
	}
	w.builders, w.adopted, w.folder.outline.Tree = nil, nil, nil
	if cap(w.buf)+cap(w.folder.value)+cap(w.folder.oldIndex)+cap(w.folder.newIndex) > maxKept {
		w.buf, w.folder = nil, folder{}
	}
}
