package keyspace

import (
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine/object"
)

// ScanRequest requests one page of a scan.
type ScanRequest struct {
	DB uint8
	// Cursor is 0 for the first page, then the Next of the previous page.
	Cursor uint64
	// Count is roughly how many keys to examine, at least 1.
	Count int
	// Match is a glob pattern that returned keys match; empty matches all.
	Match string
	// Kind filters keys by type; object.None matches all.
	Kind  object.Kind
	Scope Scope
	// Slot is the slot of scope OneSlot.
	Slot object.Slot
	// Expired requests keys of any type, including those that have expired or that only some replicas have.
	Expired bool
	// Quorum's unset parts default to the node's settings.
	Quorum ring.Quorum
}

// ScanResult is one page of a scan. A key that exists throughout the scan is returned at least once.
type ScanResult struct {
	Keys []string
	// Next is the cursor of the next page, or 0 if the scan is complete. It is below 2⁵³.
	Next uint64
}

// A client's cursor is below 2⁵³, because some clients store it as a floating-point number. It holds only the high bits
// of the position, above a fixed tag:
//
//	slot (14) position (24) tag (15)
//
// The oldest nodes return the full 62-bit position. The tag distinguishes their cursors from these, except for one in
// 2²⁴. Such a node reads a tagged cursor as an earlier position, and returns some keys again.
const (
	cursorBits = 53
	tagBits    = 15
	cursorTag  = 0x52c9
	// droppedBits is how many low bits of a position a client's cursor omits.
	droppedBits = 24
	// rounding is the maximum error of a full position after conversion to floating point and back to decimal.
	rounding = 1 << 10
)

// toClientCursor returns the client's cursor for a position.
func toClientCursor(pos uint64) uint64 { return pos>>droppedBits<<tagBits | cursorTag }

// fromClientCursor returns the position at which a scan continues for a client's cursor.
func fromClientCursor(cursor uint64) uint64 {
	switch {
	case cursor >= 1<<cursorBits:
		return cursor - rounding
	case cursor&(1<<tagBits-1) == cursorTag:
		return cursor >> tagBits << droppedBits
	default:
		return cursor
	}
}
