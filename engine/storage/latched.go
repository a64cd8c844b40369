package storage

import (
	"github.com/kindredkv/kindred/engine/btree"
	"github.com/kindredkv/kindred/engine/object"
)

// Latched reads and commits while it keeps a latch, so that consecutive commands share one acquisition and one log
// entry. Their changes reach the log before the latch is released, and so before anybody else can see them.
//
// Its user must call nothing that takes a latch, and must be the only writer of the slots that it changes.
type Latched struct {
	batch    *Batch
	d        *dataset
	held     latchSet
	applied  int    // the bytes of batch that are applied, and not yet logged
	sequence uint64 // of those changes; 0 before the first

	// Between BeginTree and EndTree.
	tree   *tree
	cursor *btree.Cursor
}

// Latched returns the means to commit b under a latch that is kept.
func (b *Batch) Latched() Latched { return Latched{batch: b} }

// Covers reports whether a key's latch is held.
func (l *Latched) Covers(key *Key) bool { return l.held&l.batch.db.latchOf(SlotOf(key.Group)) != 0 }

// Cover takes the latches of some keys. If it lacks one, it has to release the others first.
func (l *Latched) Cover(keys []Key) {
	var needed latchSet
	for i := range keys {
		needed |= l.batch.db.latchOf(SlotOf(keys[i].Group))
	}
	l.acquire(needed)
}

// CoverKey is Cover for one key.
func (l *Latched) CoverKey(key *Key) { l.acquire(l.batch.db.latchOf(SlotOf(key.Group))) }

// Get returns the record of a key that is covered, or false if that would mean waiting or reading the disk. The value
// is valid until the next change. The tree is not pinned, and is valid while the latch is kept.
func (l *Latched) Get(key *Key, r *Record) (ok bool) {
	db, slot := l.batch.db, SlotOf(key.Group)
	r.Value, ok = l.d.resident(l.d.partition(slot), key)
	if !ok || db.applying.Held() {
		return false
	}
	if id := TreeOf(r.Value); id != 0 {
		t := l.d.openTree(slot, id)
		if t.redo != nil {
			return false
		}
		r.Tree = t.Current()
	}
	return true
}

// MayMiss is DB.MayMiss for a result of Get.
func (l *Latched) MayMiss(key *Key, r *Record) bool {
	return l.d.mayMissPages(SlotOf(key.Group), r.Value)
}

func (l *Latched) acquire(latches latchSet) {
	if latches&^l.held != 0 {
		l.Release()
		l.d, l.held = l.batch.db.lock(latches), latches
	}
}

// Acquire is Cover for the latches that Commit needs.
func (l *Latched) Acquire() { l.acquire(l.batch.latches) }

// Commit applies what was added to the batch since the last call.
func (l *Latched) Commit() {
	b := l.batch
	if len(b.hashes) > 1 {
		b.db.multiKey.Add(1)
	}
	b.makePatches(l.d)
	err := b.db.apply(b.ops[l.applied:], b.spans, l.nextSequence())
	if len(b.patches) > 0 {
		b.ops = append(b.ops[:l.applied], b.patched(l.applied)...)
	}
	l.markApplied()
	if err != nil {
		b.db.Fail(err)
	}
}

// Put is Batch.Put and Commit, for a key that is covered. The batch must have no other changes to apply.
func (l *Latched) Put(key *Key, value []byte, before Flags, leaf uint64) {
	b := l.batch
	b.ops, _ = appendPut(b.ops, key, value, before, leaf)
	l.d.put(key, value, before, leaf, l.nextSequence())
	l.applied = len(b.ops)
}

// nextSequence returns the sequence number that all changes up to Release share.
func (l *Latched) nextSequence() uint64 {
	if l.sequence == 0 {
		l.sequence = l.batch.db.sequence.Add(1)
	}
	return l.sequence
}

func (l *Latched) markApplied() {
	l.applied = len(l.batch.ops)
	l.batch.resetIndex()
}

// BeginTree selects a tree for Set and Delete, and moves a cursor on it to the version that they change.
func (l *Latched) BeginTree(slot object.Slot, id TreeID, cursor *btree.Cursor) {
	l.batch.EditTree(slot, id)
	l.tree = l.d.changeTree(slot, id)
	l.cursor, cursor.Tree = cursor, l.tree.Writable()
}

// Set writes an entry of the selected tree at once.
func (l *Latched) Set(key string, value []byte) {
	at := l.batch.Len()
	l.batch.Set(key, value)
	l.cursor.Set(key, value)
	mark(&l.batch.ops[at], l.cursor.Tree)
}

// Delete removes an entry of the selected tree at once.
func (l *Latched) Delete(key string) {
	at := l.batch.Len()
	l.batch.Delete(key)
	l.cursor.Delete(key)
	mark(&l.batch.ops[at], l.cursor.Tree)
}

// EndTree ends the changes of a tree. Its record must be committed next, and need no other latch.
func (l *Latched) EndTree() {
	l.d.commitTree(l.tree, l.cursor.Tree)
	l.tree, l.cursor = nil, nil
	l.markApplied()
}

// Release logs what was applied, and releases the latch.
func (l *Latched) Release() {
	if b := l.batch; l.applied > 0 {
		if b.db.log != nil {
			b.db.logForced(b.ops[:l.applied], nil) // the batch keeps no hashes of applied changes
		}
		b.ops, b.updates = append(b.ops[:0], b.ops[l.applied:]...), b.updates[:0] // their offsets have moved
	}
	l.d.unlock(l.held)
	l.d, l.held, l.applied, l.sequence = nil, 0, 0, 0
}
