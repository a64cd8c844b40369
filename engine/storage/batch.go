package storage

import (
	"encoding/binary"

	"github.com/kindredkv/kindred/engine/btree"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mem"
	"github.com/kindredkv/kindred/internal/wire"
)

// The operations of the log. Numbers are big-endian, with their bytes in parentheses; other fields are preceded by
// their length as a uvarint. Except for opPatch, marks and the effect on summaries, all are idempotent.
const (
	opPut     = 1 + iota // group (2), old flags (1), leaf change (8), db (1), name, record; an empty one deletes
	opEntries            // slot (2), tree (8), length (8), and that many bytes of changes: see entries.go
	opSet                // key, value
	opDelete             // key
	opCreate             // slot (2), tree (8)
	opAdopt              // slot (2), tree (8)
	opDrop               // slot (2), tree (8)
	opRepair             // slot (2), summary to add
	opMeta               // opSet and opDelete of metadata, as one field
	opClear
	opMove  // slot (2), tree (8), new slot (2)
	opPatch // an opPut with the length (4) and bytes of a patch instead of the record; only in the log

	opAdded    // an opSet that has added its entry
	opReplaced // an opSet that has replaced it
	opRemoved  // an opDelete that has found it
)

// Batch is a list of changes that are committed atomically, in the encoding of the log. It is not safe for concurrent
// use.
type Batch struct {
	// Unforced applies disk.Log.AppendUnforced to the next commit.
	Unforced bool

	db      *DB
	ops     []byte
	latches latchSet
	hashes  []uint64 // of the key of each opPut
	chunks  []offset // their ends: see apply_large.go
	spans   []span   // one for each opEntries
	updates []update // see patch.go
	patches []byte   // theirs, followed by the result of patched
	bound   *dataset // see Bind
}

// span is the position of an opEntries's content.
type span struct {
	slot       object.Slot
	tree       TreeID
	start, end int
	base, fork *btree.Tree // see Prepare
}

// NewBatch returns an empty batch.
func (db *DB) NewBatch() Batch { return Batch{db: db} }

// Bind makes all commits of the batch fail with ErrCleared once the store has been cleared.
func (b *Batch) Bind() { b.bound = b.db.data.Load() }

// Cleared reports whether the store was cleared since Bind.
func (b *Batch) Cleared() bool { return b.bound != b.db.data.Load() }

// Len returns the size of the batch in bytes.
func (b *Batch) Len() int { return len(b.ops) }

// maxKept is the size up to which a batch reuses its buffer.
const maxKept = 1 << 20

// Borrow makes room for so many more bytes in a buffer from a pool, until Free.
func (b *Batch) Borrow(bytes int) { b.ops = mem.GrowShared(b.ops, bytes) }

// Free returns the buffer of an empty batch to the pool.
func (b *Batch) Free() {
	mem.Free(b.ops)
	b.ops = nil
}

// Reset empties the batch.
func (b *Batch) Reset() {
	b.resetIndex()
	b.ops, b.Unforced = b.ops[:0], false
	if cap(b.ops) > maxKept {
		b.ops, b.spans, b.hashes, b.updates, b.patches = nil, nil, nil, nil, nil
	}
}

// resetIndex forgets all but the bytes of the operations.
func (b *Batch) resetIndex() {
	for i := range b.spans {
		s := &b.spans[i]
		if s.fork != nil {
			s.base.Unpin()
		}
		s.base, s.fork = nil, nil
	}
	clear(b.updates)
	b.spans, b.hashes, b.chunks, b.updates, b.latches = b.spans[:0], b.hashes[:0], b.chunks[:0], b.updates[:0], 0
}

// Put replaces a record, or deletes it if value is empty. before are its old flags, and leaf is the XOR of its old and
// its new Merkle leaf.
func (b *Batch) Put(key *Key, value []byte, before Flags, leaf uint64) {
	b.put(key, value, before, leaf)
}

// put returns the offset at which the name ends.
func (b *Batch) put(key *Key, value []byte, before Flags, leaf uint64) (nameEnd int) {
	b.latches |= b.db.latchOf(SlotOf(key.Group))
	b.hashes = append(b.hashes, key.Hash)
	b.ops, nameEnd = appendPut(b.ops, key, value, before, leaf)
	b.endChunkIfFull()
	return nameEnd
}

func appendPut(ops []byte, key *Key, value []byte, before Flags, leaf uint64) (_ []byte, nameEnd int) {
	ops = append(ops, opPut, byte(key.Group>>8), byte(key.Group), byte(before))
	ops = append(binary.BigEndian.AppendUint64(ops, leaf), key.DB)
	ops = mem.AppendString(binary.AppendUvarint(ops, uint64(len(key.Name))), key.Name)
	return mem.Append(binary.AppendUvarint(ops, uint64(len(value))), value), len(ops)
}

func (b *Batch) treeOp(op byte, slot object.Slot, id TreeID) {
	b.latches |= b.db.latchOf(slot)
	b.ops = binary.BigEndian.AppendUint64(append(b.ops, op, byte(slot>>8), byte(slot)), uint64(id))
}

// CreateTree starts a tree. Recovery drops it unless it was adopted, so it can be filled by many commits.
func (b *Batch) CreateTree(slot object.Slot, id TreeID) { b.treeOp(opCreate, slot, id) }

// AdoptTree declares that a record refers to a new tree.
func (b *Batch) AdoptTree(slot object.Slot, id TreeID) { b.treeOp(opAdopt, slot, id) }

// DropTree deletes a tree, in constant time.
func (b *Batch) DropTree(slot object.Slot, id TreeID) { b.treeOp(opDrop, slot, id) }

// MoveTree gives an adopted tree to another slot, in constant time.
func (b *Batch) MoveTree(from, to object.Slot, id TreeID) {
	b.treeOp(opMove, from, id)
	b.ops, b.latches = binary.BigEndian.AppendUint16(b.ops, uint16(to)), b.latches|b.db.latchOf(to)
}

// EditTree selects the tree for the calls of Set and Delete that directly follow.
func (b *Batch) EditTree(slot object.Slot, id TreeID) {
	b.treeOp(opEntries, slot, id)
	b.ops = binary.BigEndian.AppendUint64(b.ops, 0)
	b.spans = append(b.spans, span{})
	s := &b.spans[len(b.spans)-1]
	s.slot, s.tree, s.start, s.end = slot, id, len(b.ops), len(b.ops)
}

// Set writes an entry of the selected tree.
func (b *Batch) Set(key string, value []byte) { b.extend(appendSet(b.ops, key, value)) }

// Delete removes an entry of the selected tree.
func (b *Batch) Delete(key string) { b.extend(appendDelete(b.ops, key)) }

func (b *Batch) extend(ops []byte) {
	s := &b.spans[len(b.spans)-1]
	b.ops, s.end = ops, len(ops)
	binary.BigEndian.PutUint64(ops[s.start-8:], uint64(s.end-s.start))
}

// RepairSummary adds a difference to the summary of a slot's objects.
func (b *Batch) RepairSummary(slot object.Slot, difference *Summary) {
	b.latches |= b.db.latchOf(slot)
	b.ops = wire.AppendBytes(append(b.ops, opRepair, byte(slot>>8), byte(slot)), difference.append(nil))
}
