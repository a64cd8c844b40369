package kind

import "github.com/kindredkv/kindred/engine/object"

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

// Redis ends a block at 100 entries or 4 KB by default. The bytes here also include IDs and the names of fields.
const maxBlockEntries, maxBlockBytes = 100, 8 << 10

// StreamBlock returns the number of entries that an approximate trim removes at once. It goes by their average length,
// which is known without reading any.
func StreamBlock(o *object.Object) int64 {
	cells, bytes := o.Content()
	if bytes <= 0 {
		return maxBlockEntries
	}
	return max(1, min(maxBlockBytes*int64(cells)/int64(bytes), maxBlockEntries))
}

// Apply trims the stream o, which may be nil, and returns the number of entries removed. It calls edit only if there
// are any.
func (t *StreamTrim) Apply(o *object.Object, edit func() *object.Edit) int64 {
	if t.Policy == KeepReferences {
		n := t.excess(o)
		if n > 0 {
			dropFirst(edit(), o, n)
		}
		return n
	}
	ids := t.choose(o)
	switch {
	case len(ids) == 0:
	case t.Policy == OnlyAcknowledged: // entries may stay between them
		e := edit()
		for _, id := range ids {
			e.Remove(entryName(id))
		}
		EndRemovals(e)
	default:
		ReferencesOf(o).Drop(edit, ids)
		dropFirst(edit(), edit().Object(), int64(len(ids)))
	}
	return int64(len(ids))
}

// excess returns the number of entries to remove, whatever refers to them.
func (t *StreamTrim) excess(o *object.Object) int64 {
	length := StreamLength(o)
	n := length - t.MaxLength
	if !t.ByLength {
		n = CountBetween(o, object.Stream, SortKeyRange{From: "\x00", Below: SortKey(t.MinID.appendName(nil))})
	}
	if t.Limit > 0 {
		n = min(n, t.Limit)
	}
	if t.Approximate && 0 < n && n < length {
		n -= n % StreamBlock(o)
	}
	return max(n, 0)
}

// choose returns the entries to remove under the policies that look at each, which makes an approximate trim exact up
// to its limit. As in Redis, a trim by length ends with the first block that it could not remove as a whole even if no
// group needed it.
func (t *StreamTrim) choose(o *object.Object) (ids []StreamID) {
	if o == nil {
		return nil
	}
	references, length := ReferencesOf(o), StreamLength(o)
	defer references.stop()
	perBlock, seen, lastBlock := StreamBlock(o), int64(0), false
	for entry := range StreamEntries(o, StreamID{}, MaxStreamID) {
		removed := int64(len(ids))
		if seen%perBlock == 0 {
			block := min(perBlock, length-seen)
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
		if !careful || !references.needs(&entry) {
			ids = append(ids, entry.ID)
		}
	}
	return ids
}

// dropFirst removes the first n entries of o, the edit's object.
func dropFirst(e *object.Edit, o *object.Object, n int64) {
	h, last := headOfCell(e.Cell(headCell)), StreamID{}
	if RetainPays(e, o, n) {
		stay := StreamLength(o) - n
		for s := range Between(o, object.Stream, AllSortKeys, true, 0, stay+1) {
			last, _ = idOf(string(s))
		}
		Retain(e, o, object.Stream, Between(o, object.Stream, AllSortKeys, true, 0, stay))
	} else {
		o.From(entryNameIn(e.Buffer(1+idSize), h.first))(func(c *object.Cell) bool {
			id, ok := entryID(c)
			if ok {
				e.Remove(entryNameIn(e.Buffer(1+idSize), id))
				last, n = id, n-1
			}
			return ok && n > 0
		})
	}
	if first, ok := last.Next(); ok {
		h.first = laterID(h.first, first)
		h.put(e)
	}
}
