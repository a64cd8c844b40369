package kind

import (
	"encoding/binary"
	"iter"
	"strings"

	"github.com/kindredkv/kindred/engine/object"
)

// A field's deadline is an attribute: 8 bytes of Unix milliseconds, or 0 if the field was made persistent. As for keys,
// the latest of concurrent deadlines wins, and 0 counts as the latest.
//
// To find expired fields without a full scan, each deadline has an index entry: a cell without a payload whose name
// sorts by deadline. Entries may be stale. Changing a deadline removes the entries that the node knows of; those left
// by concurrent changes are removed when they are due.
const (
	fieldDeadline = 'e'
	fieldDue      = 'd'
)

// duePrefix starts the name of every index entry: None (1 byte), the type (1), fieldDue (1), then the deadline (8) and
// the field.
const (
	duePrefix = object.CellName(rune(object.None)) + object.CellName(rune(object.Hash)) +
		object.CellName(rune(fieldDue))
	dueField = len(duePrefix) + 8
)

func dueName(at int64, field string) object.CellName {
	b := append(make([]byte, 0, dueField+len(field)), duePrefix...)
	return object.CellName(append(binary.BigEndian.AppendUint64(b, uint64(at)), field...))
}

func deadlineName(field []byte) object.CellName {
	return attributeName(object.Hash, fieldDeadline, field)
}

// due yields a hash's index entries in deadline order. They remain valid after the iteration.
func due(o *object.Object) iter.Seq2[int64, string] {
	return func(yield func(int64, string) bool) {
		for c := range o.From(duePrefix) {
			if !strings.HasPrefix(string(c.Name), string(duePrefix)) {
				return
			}
			if len(c.Name) < dueField {
				continue
			}
			at := binary.BigEndian.Uint64([]byte(c.Name[len(duePrefix):dueField]))
			if !yield(int64(at), strings.Clone(string(c.Name[dueField:]))) {
				return
			}
		}
	}
}

// NextFieldDeadline returns a lower bound on the deadlines of an object's fields, or object.NoDeadline if there are
// none to check.
func NextFieldDeadline(o *object.Object) int64 {
	if !mayHaveDeadlines(o) {
		return object.NoDeadline
	}
	first := object.NoDeadline // a return from the loop would put the result on the heap, for all objects
	for at := range due(o) {
		first = at
		break
	}
	return first
}

// mayHaveDeadlines is a fast check that rules out most objects.
func mayHaveDeadlines(o *object.Object) bool { return o != nil && o.MayHaveAttributes(object.Hash) }

// FieldDeadline returns a field's deadline in Unix milliseconds, or object.NoDeadline if it has none or does not exist.
func FieldDeadline(o *object.Object, field []byte) int64 {
	if !mayHaveDeadlines(o) {
		return object.NoDeadline
	}
	return deadlineOfField(o.Cell(elementName(object.Hash, field)), o.Cell(deadlineName(field)))
}

// EditedField is FieldDeadline within an edit, and also reports whether the field exists. An expired field still counts
// as existing.
func EditedField(e *object.Edit, field []byte) (at int64, ok bool) {
	c := e.Cell(elementName(object.Hash, field))
	return deadlineOfField(c, e.Cell(deadlineName(field))), c != nil
}

// deadlineOfField returns the effective deadline. A value newer than all deadlines has none: it was written without
// one, possibly on a node that had not seen them.
func deadlineOfField(field, deadline *object.Cell) int64 {
	if field == nil || deadline == nil {
		return object.NoDeadline
	}
	given := deadline.Newest().Dot
	for i := range field.Versions {
		if v := &field.Versions[i]; isFieldValue(v) && given.Compare(v.Dot) < 0 {
			return object.NoDeadline
		}
	}
	return deadline.LatestDeadline()
}

// SetFieldDeadline sets the Unix millisecond at which an existing field expires. object.NoDeadline is recorded as well:
// it must win over a deadline that another node sets at the same time.
func SetFieldDeadline(e *object.Edit, field []byte, at int64) {
	name := deadlineName(field)
	removeDueEntries(e, e.Cell(name), field)
	e.Put(name, binary.BigEndian.AppendUint64(nil, uint64(at)))
	if at != object.NoDeadline {
		e.Put(dueName(at, string(field)), nil)
	}
}

// dropFieldDeadline removes the deadline of a field that is overwritten or removed.
func dropFieldDeadline(e *object.Edit, field []byte) {
	if !e.HasAttributes(object.Hash) {
		return
	}
	name := deadlineName(field)
	if c := e.Cell(name); c != nil {
		removeDueEntries(e, c, field)
		e.Remove(name)
	}
}

// removeDueEntries removes the index entries of all versions of a deadline.
func removeDueEntries(e *object.Edit, deadline *object.Cell, field []byte) {
	if deadline == nil {
		return
	}
	var entries []object.CellName
	for i := range deadline.Versions {
		if at := object.DecodeDeadline(deadline.Versions[i].Payload); at != object.NoDeadline {
			entries = append(entries, dueName(at, string(field)))
		}
	}
	for _, entry := range entries {
		e.RemoveIfLive(entry)
	}
}

// BeginField must be called before a field is set or incremented. It resets the field if it has expired.
func BeginField(e *object.Edit, field []byte, now int64) {
	if !e.HasAttributes(object.Hash) {
		return
	}
	c := e.Cell(elementName(object.Hash, field))
	at := deadlineOfField(c, e.Cell(deadlineName(field)))
	if at != object.NoDeadline && at <= now {
		RemoveField(e, field)
	}
}

// RemoveExpiredFields removes the fields that have expired by now, in Unix milliseconds, and stale index entries. It
// examines at most limit entries, and must be called when NextFieldDeadline is due.
func RemoveExpiredFields(e *object.Edit, now int64, limit int) {
	type entry struct {
		at    int64
		field string
	}
	var entries []entry
	o := e.Object()
	for at, field := range due(o) {
		if at > now || len(entries) == limit {
			break
		}
		entries = append(entries, entry{at, field})
	}
	for _, m := range entries {
		field := []byte(m.field)
		if at := FieldDeadline(o, field); at != object.NoDeadline && at <= now {
			RemoveField(e, field)
		}
		e.RemoveIfLive(dueName(m.at, m.field))
	}
	End(e)
}

// FieldsExpiredBetween returns the fields that had expired by now in one state of a hash, and that a later state has
// removed or replaced. It relies on their removal in the order of their deadlines. Either state may be nil.
func FieldsExpiredBetween(before, after *object.Object, now int64) (fields []string) {
	if !mayHaveDeadlines(before) {
		return nil
	}
	for at, field := range due(before) {
		if at > now || FieldDeadline(after, []byte(field)) == at {
			break
		}
		if FieldDeadline(before, []byte(field)) == at { // otherwise the entry is stale
			fields = append(fields, strings.Clone(field))
		}
	}
	return fields
}
