package kind

import (
	"math"

	"github.com/kindredkv/kindred/engine/object"
)

// ReferencePolicy selects how deleting an entry affects the groups that refer to it.
type ReferencePolicy uint8

// The policies.
const (
	KeepReferences   ReferencePolicy = iota // the entry stays pending where it is
	DeleteReferences                        // it is acknowledged in all groups
	OnlyAcknowledged                        // it is deleted only if all groups have read and acknowledged it
)

// StreamTrim specifies which entries to remove from the beginning of a stream.
type StreamTrim struct {
	// ByLength keeps MaxLength entries; else those from MinID on are kept.
	ByLength  bool
	MaxLength int64
	MinID     StreamID
	// Approximate removes whole blocks of entries only, at most Limit entries, 0 for any number.
	Approximate bool
	Limit       int64
	Policy      ReferencePolicy
}

// trimBlock is the number of entries that an approximate trim removes at once: Redis's default of
// stream-node-max-entries.
const trimBlock = 100

// Drop removes the entries that Doomed returned from the stream o, according to the policy.
func (t *StreamTrim) Drop(e *object.Edit, o *object.Object, ids []StreamID) {
	switch {
	case len(ids) == 0:
	case t.Policy == OnlyAcknowledged: // entries may stay between them
		for _, id := range ids {
			e.Remove(entryName(id))
		}
		EndRemovals(e)
	case t.Policy == DeleteReferences:
		ReferencesOf(o).Drop(func() *object.Edit { return e }, ids)
		DropEntries(e, ids)
	default:
		DropEntries(e, ids)
	}
}

// doomedOneByOne is Doomed for the policies that look at each entry, which makes an approximate trim exact up to its
// limit. As in Redis, a trim by length ends with the first block that it could not remove as a whole even if no group
// needed it.
func (t *StreamTrim) doomedOneByOne(o *object.Object) (ids []StreamID) {
	references, length := ReferencesOf(o), StreamLength(o)
	seen, lastBlock := int64(0), false
	for entry := range StreamEntries(o, StreamID{}, MaxStreamID) {
		removed := int64(len(ids))
		if seen%trimBlock == 0 {
			block := min(trimBlock, length-seen)
			if lastBlock || t.Limit > 0 && removed+block > t.Limit {
				break
			}
			lastBlock = t.ByLength && length-removed-block < t.MaxLength
		}
		seen++
		careful := t.Policy == OnlyAcknowledged
		done := t.ByLength && length-removed <= t.MaxLength || !t.ByLength && !entry.ID.Before(t.MinID)
		if done || careful && references.beyond(entry.ID) {
			break
		}
		if !careful || !references.Unread(entry.ID) && !references.Pending(entry.ID, nil) {
			ids = append(ids, entry.ID)
		}
	}
	return ids
}

// DropEntries removes the entries that Doomed returned.
func DropEntries(e *object.Edit, ids []StreamID) {
	if len(ids) == 0 {
		return
	}
	for _, id := range ids {
		e.Remove(entryName(id))
	}
	h := headOfCell(e.Cell(headCell))
	if first, ok := ids[len(ids)-1].Next(); ok {
		h.first = laterID(h.first, first)
		h.put(e)
	}
}

// Doomed returns the entries to remove, in time proportional to their number.
func (t *StreamTrim) Doomed(o *object.Object) (ids []StreamID) {
	if t.Policy != KeepReferences {
		return t.doomedOneByOne(o)
	}
	length := StreamLength(o)
	excess := int64(math.MaxInt64)
	if t.ByLength {
		if excess = length - t.MaxLength; excess <= 0 {
			return nil
		}
	}
	limit := int64(math.MaxInt64)
	if t.Limit > 0 {
		limit = t.Limit
	}
	block := int64(1)
	if t.Approximate {
		block = trimBlock
	}
	if t.ByLength && excess < length && t.Approximate {
		excess -= excess % block
	}
	whole := 0 // the ids of whole blocks
	if min(excess, limit) == 0 {
		return nil
	}
	for entry := range StreamEntries(o, StreamID{}, MaxStreamID) {
		seen := int64(len(ids)) + 1
		if seen > min(excess, limit) || !t.ByLength && !entry.ID.Before(t.MinID) {
			break
		}
		ids = append(ids, entry.ID)
		if seen%block == 0 || seen == length {
			whole = len(ids)
		}
	}
	return ids[:whole]
}
