package kind

import (
	"slices"
	"strings"

	"github.com/kindredkv/kindred/engine/object"
)

// Part is what an object has from a cell on, as an object that can be copied by itself: fields come with their
// deadlines, and the first part has all that is of no element. It takes about so many bytes, and has two elements at
// least: of a stream the head, and the first entry. Cells from end on are another part's, where end is not empty. next
// is where the next part begins, empty behind the last.
func Part(o *object.Object, from, end object.CellName, most int) (part *object.Object, next object.CellName) {
	part = &object.Object{Context: o.Context}
	attributes := o.HasAttributes(object.Hash)
	size, elements := 0, 0
	add := func(c *object.Cell) {
		part.Cells = append(part.Cells, c.Clone())
		size += c.Size()
	}
	for c := range o.From(from) {
		element := c.Name.Kind() != object.None
		if !element && c.Name.Owner() == object.Hash {
			continue // they come with their fields
		}
		if end != "" && c.Name >= end {
			break
		}
		if end == "" && elements >= 2 && size >= most {
			next = object.CellName(strings.Clone(string(c.Name)))
			break
		}
		add(c)
		if element {
			elements++
		}
		if attributes && c.Name.Kind() == object.Hash && len(c.Name) >= elementAt {
			for _, what := range []byte{fieldDeadline, fieldSettled} {
				if a := o.Cell(attributeName(object.Hash, what, []byte(c.Name[elementAt:]))); a != nil {
					add(a)
				}
			}
		}
	}
	slices.SortFunc(part.Cells, func(a, b object.Cell) int { return strings.Compare(string(a.Name), string(b.Name)) })
	return part, next
}

// CopyMore adds a further part to what Copy has made of the first.
func CopyMore(e *object.Edit, o *object.Object, later func()) {
	for i, k := range slices.Backward(o.Kinds()) {
		if k.Kind == object.Stream {
			for entry := range StreamEntries(o, StreamID{}, MaxStreamID) {
				e.Put(entryName(entry.ID), entryPayload(entry.Values()...))
			}
		} else {
			copyKind(e, o, k.Kind, later)
		}
		if i > 0 {
			later()
		}
	}
}

// unfinishedCell marks a key of which further parts are to come. It is of no type.
const unfinishedCell object.CellName = "\x00r"

// Unfinished reports whether further parts of the key are to come.
func Unfinished(o *object.Object) bool { return o != nil && o.Cell(unfinishedCell) != nil }

// SetUnfinished says whether further parts are to come.
func SetUnfinished(e *object.Edit, more bool) {
	switch {
	case more:
		e.Put(unfinishedCell, nil)
	case e.Cell(unfinishedCell) != nil:
		e.Remove(unfinishedCell)
	}
}
