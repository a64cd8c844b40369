package kind

import (
	"slices"
	"sync"

	"github.com/kindredkv/kindred/engine/object"
)

// fewDue is the number of due index entries up to which a view of a large hash lists its expired fields.
const fewDue = 16

// WithoutExpiredFields returns a view of o without the fields that have expired by now, in Unix milliseconds.
//
// Fields are removed some time after their deadline, so a hash with short deadlines always has many such fields. Its
// view checks only those that a command reads, provided that some field is certainly left.
func WithoutExpiredFields(o *object.Object, now int64) *object.Object {
	if first := NextFieldDeadline(o); first == object.NoDeadline || first > now {
		return o
	}
	k, expired := o.Outline, expiredFields
	if k.External() {
		if k.Hidden != nil {
			return o
		}
		due, fields := k.Tree.Rank(dueName(now+1, ""))-k.Tree.Rank(duePrefix), o.Count(object.Hash)
		if due > fewDue && due*lookupSteps > fields {
			expired = scanExpiredFields
		}
		if due > fewDue && due+int64(len(k.Changed)) < fields {
			return o.Hiding(&object.Hidden{
				Kind:  object.Hash,
				Has:   func(c *object.Cell) bool { return hasExpired(o, c, now) },
				Count: sync.OnceValue(func() int64 { return int64(len(expired(o, now))) }),
			})
		}
	}
	return o.Without(expired(o, now))
}

// hasExpired reports whether the cell of a field, which may be nil, has a deadline up to now.
func hasExpired(o *object.Object, field *object.Cell, now int64) bool {
	if field == nil || len(field.Name) < elementAt {
		return false
	}
	at := deadlineOfField(field, o.Cell(deadlineName([]byte(field.Name[elementAt:]))))
	return at != object.NoDeadline && at <= now
}

// expiredFields returns the sorted cell names of the fields that have expired by now.
func expiredFields(o *object.Object, now int64) (names []object.CellName) {
	for at, field := range due(o) {
		if at > now {
			break
		}
		if name := elementName(object.Hash, []byte(field)); hasExpired(o, o.Cell(name), now) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// scanExpiredFields is expiredFields by a scan of all fields and deadlines, which are in the same order.
func scanExpiredFields(o *object.Object, now int64) (names []object.CellName) {
	deadlines := newCursor(cellsFrom(o, []byte(deadlineName(nil)[:attributeAt]), nil))
	defer deadlines.stop()
	for name, c := range cellsFrom(o, []byte{byte(object.Hash)}, nil) {
		if at := deadlineOfField(c, deadlines.find(name)); at != object.NoDeadline && at <= now {
			names = append(names, c.Name)
		}
	}
	return names
}
