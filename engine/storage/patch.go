package storage

import (
	"encoding/binary"

	"github.com/kindredkv/kindred/internal/wire"
)

// A command on a small collection changes a few bytes of a record that may have thousands. As with PostgreSQL's full
// page writes, only its first change after a checkpoint logs the whole record. Later ones log a patch of the previous
// version, which recovery then has in memory.
//
// That version is in the log after the start of recovery if no checkpoint has taken it, and none is about to.

// minPatched is the size from which a record is worth a patch.
const minPatched = 256

// update locates an opPut that may be logged as an opPatch.
type update struct {
	key                 Key
	start, nameEnd, end int
	value               []byte
}

// Update is Put for a record that keeps much of its old content. A batch may have no other change of that record.
func (b *Batch) Update(key *Key, value []byte, before Flags, leaf uint64) {
	start := len(b.ops)
	nameEnd := b.put(key, value, before, leaf)
	if end := len(b.ops); len(value) >= minPatched && b.db.log != nil {
		b.updates = append(b.updates, update{*key, start, nameEnd, end, b.ops[end-len(value):]})
	}
}

// patched returns the operations from an offset on with patches for their updates, or nil if none has one. The caller
// holds the latches, and has yet to apply them. The result is valid until the next call.
func (b *Batch) patched(d *dataset, from int) []byte {
	if len(b.updates) == 0 {
		return nil
	}
	out := b.patches[:0]
	for i := range b.updates {
		u := &b.updates[i]
		old := d.logged(&u.key)
		if len(old) == 0 {
			continue
		}
		head := append(append(append(out, b.ops[from:u.start]...), opPatch), b.ops[u.start+1:u.nameEnd]...)
		with, short := wire.AppendPatch(append(head, 0, 0, 0, 0), old, u.value)
		if out = with[:len(out)]; short {
			binary.BigEndian.PutUint32(with[len(head):], uint32(len(with)-len(head)-4))
			out, from = with, u.end
			d.pool.Dirtied.Entries.Add(1) // it takes as long to replay
		}
	}
	if b.patches = out; len(out) == 0 {
		return nil
	}
	b.patches = append(out, b.ops[from:]...)
	return b.patches
}

// logged returns a record if recovery would replay the put that has made it, and otherwise nil.
func (d *dataset) logged(key *Key) []byte {
	if g := d.usedGroup(key.Group); g == nil || g.saving {
		return nil
	}
	return d.partition(SlotOf(key.Group)).table.GetDirty(key)
}
