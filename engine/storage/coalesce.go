package storage

import (
	"bytes"
	"encoding/binary"

	"github.com/kindredkv/kindred/engine/disk"
)

// Every command on a large collection ends its batch with the key's record, which is often most of the batch. While
// consecutive batches of one key are in the log's buffer, only the last record is kept:
//
//	entries, put, entries, put   becomes   entries, entries, put
//
// The remaining put has the combined effect on the summary. The batches share a frame, so recovery has all or none.

// The bounds, within an opPut, of its effect on the summary: the old flags and the leaf change.
const effectStart, effectEnd = 3, 12

// putOffsets locate an opPut in a batch.
type putOffsets struct {
	start, nameEnd, end int
	group               Group
}

// loggedPut is a put that was the end of the log when it was appended. The zero value stands for none.
type loggedPut struct {
	head []byte // its bytes up to the end of the name
	size int
	end  disk.Position
}

// maxCoalesced is the size up to which a batch may be coalesced.
const maxCoalesced = 4 << 10

// appendToLog logs the batch. Unless it is large, the caller holds its latches.
func (b *Batch) appendToLog(d *dataset) {
	log, at := b.db.log, &b.lastPut
	if len(b.hashes) != 1 || at.start == 0 || at.end != len(b.ops) || at.end > maxCoalesced {
		b.appendAll()
		return
	}
	last, head := &d.partition(SlotOf(at.group)).logged, b.ops[at.start:at.nameEnd]
	if replaced := last.hasKeyOf(head) && last.replace(log, b.ops, head); !replaced {
		last.head, last.end = append(last.head[:0], head...), b.appendAll()
	}
	last.size = at.end - at.start
}

func (b *Batch) appendAll() disk.Position {
	if b.Unforced {
		return b.db.log.AppendUnforced(b.ops)
	}
	return b.db.log.Append(b.ops)
}

func (l *loggedPut) hasKeyOf(head []byte) bool {
	return len(l.head) == len(head) && [effectStart]byte(l.head) == [effectStart]byte(head) &&
		bytes.Equal(l.head[effectEnd:], head[effectEnd:])
}

// replace tries to log a batch in the place of the put. head is the part of ops that corresponds to l.head.
func (l *loggedPut) replace(log *disk.Log, ops, head []byte) (ok bool) {
	type effect = [effectEnd - effectStart]byte
	inBatch, combined := (*effect)(head[effectStart:]), (*effect)(l.head[effectStart:])
	own := *inBatch
	binary.BigEndian.PutUint64(combined[1:], binary.BigEndian.Uint64(combined[1:])^binary.BigEndian.Uint64(own[1:]))
	*inBatch = *combined
	l.end, ok = log.ReplaceTail(l.end, l.size, ops)
	*inBatch = own // the batch has yet to be applied
	return ok
}
