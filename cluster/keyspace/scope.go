package keyspace

import (
	"encoding/binary"
	"strings"

	"github.com/kindredkv/kindred/engine/object"
)

// Scope selects the slots of a keyspace operation. It is one of the constants, or a list of slots from ScopeOf.
type Scope string

const (
	// Whole is every slot of the cluster, each as its coordinator sees it.
	Whole Scope = ""
	// Own is the slots that this node coordinates.
	Own Scope = "own"
	// OneSlot is a single slot.
	OneSlot Scope = "one"
)

// listPrefix precedes the runs of a list: for each, its first slot and its end as big-endian 16-bit numbers. Nodes send
// such scopes to each other.
const listPrefix, runBytes = "runs", 4

// ScopeOf returns a Scope that means the same slots on every node. It accepts nil.
func ScopeOf(slots *object.SlotSet) Scope {
	b := []byte(listPrefix)
	if slots != nil {
		for first, end := range slots.Runs() {
			b = binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(b, uint16(first)), uint16(end))
		}
	}
	return Scope(b)
}

// Listed returns the slots of a result of ScopeOf, and nil for any other Scope, such as a malformed one.
func (s Scope) Listed() *object.SlotSet {
	runs, isList := strings.CutPrefix(string(s), listPrefix)
	if !isList || len(runs)%runBytes != 0 {
		return nil
	}
	slots := &object.SlotSet{}
	for b := []byte(runs); len(b) > 0; b = b[runBytes:] {
		first, end := object.Slot(binary.BigEndian.Uint16(b)), object.Slot(binary.BigEndian.Uint16(b[2:]))
		if first >= end || end > object.Slots {
			return nil
		}
		slots.AddRun(first, end)
	}
	return slots
}
