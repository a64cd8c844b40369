package batch

import (
	"errors"

	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/hint"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
	"github.com/kindredkv/kindred/internal/mem"
)

// hints holds the hints that the batch has loaded or changed. Hints are rare, so they are neither cached nor pooled.
type hints struct {
	keys    map[object.Key]*pendingHint
	changed []*pendingHint
	grown   int64 // bytes of hints that the batch adds
}

// pendingHint is the state of a hint within the batch.
type pendingHint struct {
	state  Key        // for a txn.Change to bind to
	before hint.Entry // as stored
	after  *row.Hint  // as the batch leaves it; nil if there is none
	stored []byte     // the encoded row of after
}

// Hint returns a key's hint as earlier tasks left it, or nil.
func (b *Batch) Hint(key object.Key) (*row.Hint, error) {
	if h := b.hints.keys[key]; h != nil {
		return h.after, nil
	}
	stored, err := b.base.Hints.Row(key)
	if err != nil {
		return nil, err
	}
	h := &pendingHint{state: Key{Key: key}}
	if stored != nil {
		if h.after, err = row.DecodeHint(stored, b.base.Disk.Epoch()); err != nil {
			b.base.Disk.Fail(err)
			return nil, err
		}
		h.before = hint.Entry{Debts: h.after.Debts, Bytes: hint.Size(key, len(stored))}
		if parts, ok := row.PiecesOf(stored[row.ObjectIn(stored):]); ok {
			h.state.dropped = append(h.state.dropped, row.Generation{Slot: key.Slot(), At: parts.Generation})
		}
	}
	if b.hints.keys == nil {
		b.hints.keys = map[object.Key]*pendingHint{}
	}
	b.hints.keys[key] = h
	return h.after, nil
}

// HintCapacity returns how many bytes of hints may still be added.
func (b *Batch) HintCapacity() int64 {
	if b.base.Disk.Short() {
		return 0
	}
	return b.base.Hints.Room() - b.hints.grown
}

// PutHint replaces a key's hint, which must have been loaded with Hint.
func (b *Batch) PutHint(key object.Key, after *row.Hint) *Key {
	h := b.hints.keys[key]
	if !h.state.changed {
		h.state.changed = true
		b.hints.changed = append(b.hints.changed, h)
	}
	b.hints.grown -= int64(len(h.stored))
	h.after, h.stored = after.OrNone(), nil
	if h.after != nil {
		h.stored = b.hintRow(h.after)
	}
	b.hints.grown += int64(len(h.stored))
	return &h.state
}

// hintRow encodes a hint.
func (b *Batch) hintRow(h *row.Hint) []byte {
	size, limit := longRow(h.Object, b.base.RowBytes), b.base.RowBytes
	head := row.AppendDebts(nil, h.Debts)
	if size == 0 {
		stored := row.AppendHint(nil, b.base.Disk.Epoch(), h)
		size = len(stored)
		if size <= len(head)+limit {
			return stored
		}
	}
	stored, err := b.base.appendLong(append(mem.Uninitialized(len(head)+row.PiecesHead+size), head...), h.Object,
		h.Object.Context.Digest())
	if err != nil {
		b.Unreadable(err)
	}
	return stored
}

// writeHints adds the rows of changed hints to a disk batch.
func (b *Batch) writeHints(out *disk.Batch) error {
	for _, h := range b.hints.changed {
		var err error
		b.name = row.AppendHintKey(b.name[:0], h.state.Key)
		for _, g := range h.state.dropped {
			err = errors.Join(err, out.Set(row.DropKey(g), nil))
		}
		if h.after == nil {
			err = errors.Join(err, out.Delete(b.name))
		} else {
			err = errors.Join(err,
				b.stageRow(out, b.name, h.state.Key.Slot(), h.stored, row.ObjectIn(h.stored), h.after.Object))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// publishHints updates the counts of hints after a commit.
func (b *Batch) publishHints(seq uint64) {
	var grown int64
	for _, h := range b.hints.changed {
		var after hint.Entry
		if h.after != nil {
			after = hint.Entry{Debts: h.after.Debts, Bytes: hint.Size(h.state.Key, len(h.stored))}
		}
		if len(h.state.dropped) > 0 {
			b.base.Generations.Notify()
		}
		b.base.Hints.Replace(seq, h.state.Key.Slot(), h.before, after)
		grown += after.Bytes - h.before.Bytes
	}
	if b.base.Disk.InMemory() {
		b.base.Memory.Grow(grown)
	}
}

func (h *hints) reset() {
	if len(h.keys) > 0 {
		*h = hints{}
	}
}
