package row

import (
	"encoding/binary"

	"github.com/kindredkv/kindred/engine/merkle"
	"github.com/kindredkv/kindred/engine/object"
)

// AppendHintKey appends the key of a hint's row.
func AppendHintKey(b []byte, key object.Key) []byte {
	return AppendKey(append(append(b, LocalPrefix...), TagHint), key)
}

// AppendDueKey appends the key of the row of a deadline: that of an object, or the first of its fields. What is due is
// one range of rows.
func AppendDueKey(b []byte, deadline int64, rowKey []byte) []byte {
	b = append(append(b, LocalPrefix...), TagDue)
	b = binary.BigEndian.AppendUint64(b, uint64(deadline))
	return append(b, rowKey...)
}

// DuePrefix is how many bytes stand before the key of the object in that of a deadline.
const DuePrefix = len(LocalPrefix) + 1 + 8

// DeadlineIn is the deadline in the key of its row.
func DeadlineIn(b []byte) int64 { return int64(binary.BigEndian.Uint64(b[DuePrefix-8:])) }

// DropKey is the key of the note that a generation is to be dropped.
func DropKey(g Generation) []byte {
	b := binary.BigEndian.AppendUint16(append([]byte(LocalPrefix), TagDropped), uint16(g.Slot))
	return binary.BigEndian.AppendUint64(b, uint64(g.At))
}

// MetaKey is the key of a fact about the store.
func MetaKey(name string) []byte {
	return append(append([]byte(LocalPrefix), tagMeta), name...)
}

// SummaryKey is the key of a slot's summary.
func SummaryKey(slot object.Slot) []byte {
	return binary.BigEndian.AppendUint16(append([]byte(LocalPrefix), TagSummary), uint16(slot))
}

// JournalKey is the key of what a batch has changed in the summaries of a shard.
func JournalKey(shard int, seq uint64) []byte {
	b := binary.BigEndian.AppendUint16(append([]byte(LocalPrefix), TagJournal), uint16(shard))
	return binary.BigEndian.AppendUint64(b, seq)
}

// LocalRange bounds the rows about the store under one tag.
func LocalRange(tag byte) (start, end []byte) {
	return append([]byte(LocalPrefix), tag), append([]byte(LocalPrefix), tag+1)
}

// HintsFrom is where the rows of a slot's hints begin that are at a position or behind it.
func HintsFrom(slot object.Slot, at merkle.Position) []byte {
	return AppendPosition(append([]byte(LocalPrefix), TagHint), slot, at)
}
