package record

import (
	"cmp"
	"errors"
	"runtime"
	"slices"

	"github.com/kindredkv/kindred/engine/btree"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/storage"
)

// Builder writes a new tree, which may be larger than memory, in many small commits and from any goroutine. Nobody sees
// the tree until a record adopts it; otherwise Close or recovery drops it. It is not safe for concurrent use.
type Builder struct {
	db        *storage.DB
	slot      object.Slot
	batch     storage.Batch
	selected  bool // the batch has an EditTree
	commits   int
	err       error
	adopted   bool
	refusable bool // see NewRefusableBuilder

	cells  Cells // its tree is pinned after Object
	inline []object.Cell
	folder folder
}

// A builder commits builderBytes at a time, which bounds how long it holds the latch. After builderCommits it is
// throttled, and flushes the log even if that takes a sync.
const builderBytes, builderCommits = 64 << 10, 16

// NewBuilder starts a tree for a key of a slot. It must be closed.
func NewBuilder(db *storage.DB, slot object.Slot) *Builder {
	id, err := db.Clock().Now()
	b := &Builder{db: db, slot: slot, batch: db.NewBatch(), err: err}
	b.cells.id, b.cells.outline.Tree = storage.TreeID(id), &b.cells
	b.batch.Bind()
	b.batch.CreateTree(slot, b.cells.id)
	return b
}

// NewRefusableBuilder is NewBuilder for a change that may still be refused. It ends with ErrDiskFull rather than fill
// the disk.
func NewRefusableBuilder(db *storage.DB, slot object.Slot) *Builder {
	b := NewBuilder(db, slot)
	b.refusable = true
	return b
}

// ErrDiskFull means that a change was refused because it adds data to a nearly full disk. Nothing was changed.
var ErrDiskFull = errors.New("the disk is nearly full")

// Put adds a cell with a new name. One without versions is ignored.
func (b *Builder) Put(c *object.Cell) error {
	switch {
	case len(c.Versions) == 0:
	case c.Name.InTree():
		b.folder.replace(b, b, &b.cells.outline, &object.Cell{Name: c.Name}, c)
	default:
		b.inline = append(b.inline, c.Clone())
	}
	return b.err
}

// CopyOf fills an empty builder with the cells of a stored object that has an outline, without decoding them.
func (b *Builder) CopyOf(o *object.Object) {
	CellsOf(o).tree.Ascend("", func(name string, value []byte) bool {
		b.Set(name, value)
		return b.err == nil
	})
	b.cells.actors = slices.Clip(CellsOf(o).actors)
	b.take(o)
}

// Update writes the changes of an object that was derived from the result of Object, and still has its outline.
func (b *Builder) Update(o *object.Object) { b.take(b.folder.fold(b, o)) }

func (b *Builder) take(o *object.Object) {
	k := cmp.Or(o.Outline, &object.Outline{})
	b.inline, b.cells.outline.Counts, b.cells.outline.Bytes = o.Cells, slices.Clone(k.Counts), k.Bytes
}

// Object returns the cells so far as an object with a context. It is valid until the next call.
func (b *Builder) Object(context causal.Context) (*object.Object, error) {
	b.unpin()
	b.commit()
	if b.err == nil {
		b.cells.tree, b.cells.lastName = btree.Cursor{Tree: b.db.Tree(b.slot, b.cells.id)}, ""
	}
	if err := b.Err(); err != nil {
		return nil, err
	}
	slices.SortFunc(b.inline, func(x, y object.Cell) int { return cmp.Compare(x.Name, y.Name) })
	o := &object.Object{Context: context, Cells: b.inline}
	if len(b.cells.outline.Counts) > 0 {
		o.Outline = &b.cells.outline
	}
	return o, nil
}

// Err returns why the tree cannot be used, or nil.
func (b *Builder) Err() error {
	if b.err == nil && b.batch.Cleared() {
		return storage.ErrCleared
	}
	return b.err
}

// Close drops the tree unless it was adopted. Further calls do nothing.
func (b *Builder) Close() {
	b.unpin()
	if b.err == ErrDiskFull {
		b.err = nil // the store still takes commits
	}
	if !b.adopted {
		b.batch.DropTree(b.slot, b.cells.id)
		b.commit()
	}
	b.err = disk.ErrClosed
}

// Set implements storage.Entries.
func (b *Builder) Set(key string, value []byte) { b.entries().Set(key, value) }

// Delete implements storage.Entries.
func (b *Builder) Delete(key string) { b.entries().Delete(key) }

func (b *Builder) entries() *storage.Batch {
	if b.batch.Len() >= builderBytes {
		b.commit()
		b.commits++
		if b.commits%builderCommits == 0 || !b.db.SyncsEach() { // or another client would have to write the log
			b.err = cmp.Or(b.err, b.db.Flush())
		}
		if b.commits%builderCommits == 0 {
			b.db.Throttle()
			b.checkSpace()
		}
		runtime.Gosched() // for those who waited for the latch
	}
	if !b.selected {
		b.batch.Borrow(builderBytes)
		b.batch.EditTree(b.slot, b.cells.id)
		b.selected = true
	}
	return &b.batch
}

func (b *Builder) checkSpace() {
	if d := b.db.Disk(); b.refusable && b.err == nil && d != nil && d.CriticallyFull() {
		d.NoteRefused()
		b.err = ErrDiskFull
	}
}

func (b *Builder) commit() {
	if b.err == nil {
		b.err = b.batch.Commit()
	}
	b.batch.Reset()
	b.batch.Free()
	b.selected = false
}

func (b *Builder) unpin() {
	if b.cells.tree.Tree != nil {
		b.cells.tree.Unpin()
		b.cells.tree = btree.Cursor{}
	}
}
