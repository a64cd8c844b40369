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
	value, patch        []byte // patch is nil if the value is logged
}

// Update is Put for a record that keeps much of its old content. A batch may have no other change of that record.
func (b *Batch) Update(key *Key, value []byte, before Flags, leaf uint64) {
	start := len(b.ops)
	nameEnd := b.put(key, value, before, leaf)
	if end := len(b.ops); len(value) >= minPatched && b.db.log != nil {
		b.updates = append(b.updates, update{*key, start, nameEnd, end, b.ops[end-len(value):], nil})
	}
}

// makePatches gives updates their patches. The caller holds the latches, and has yet to apply the batch.
func (b *Batch) makePatches(d *dataset) {
	b.patches = b.patches[:0]
	for i := range b.updates {
		u, start := &b.updates[i], len(b.patches)
		if old := d.logged(&u.key); len(old) > 0 {
			b.patches, _ = wire.AppendPatch(b.patches, old, u.value)
		}
		if len(b.patches) > start {
			u.patch = b.patches[start:]
			d.pool.Dirtied.Entries.Add(1) // it takes as long to replay
		}
	}
}

// patched returns the operations from an offset on, with those patches. It is valid until the batch changes.
func (b *Batch) patched(from int) []byte {
	out, start := b.patches, len(b.patches)
	if start == 0 {
		return b.ops[from:]
	}
	for i := range b.updates {
		if u := &b.updates[i]; u.patch != nil {
			out = append(append(append(out, b.ops[from:u.start]...), opPatch), b.ops[u.start+1:u.nameEnd]...)
			out, from = append(binary.BigEndian.AppendUint32(out, uint32(len(u.patch))), u.patch...), u.end
		}
	}
	b.patches = append(out, b.ops[from:]...)
	return b.patches[start:]
}

// logged returns a record if recovery would replay the put that has made it, and otherwise nil.
func (d *dataset) logged(key *Key) []byte {
	if g := d.usedGroup(key.Group); g == nil || g.saving {
		return nil
	}
	return d.partition(SlotOf(key.Group)).table.GetDirty(key)
}
