package kind

import (
	"encoding/binary"
	"iter"
	"unsafe"

	"github.com/zeebo/xxh3"

	"github.com/kindredkv/kindred/engine/object"
)

// An element of a collection, such as a field of a hash or a member of a set, has a cell that is named by the type (1
// byte), its place (4) and the element itself. What else there is to say of an element is in attributes: cells named by
// None (1 byte), the type (1), what it is (1), the place (4) and the element.
const (
	placeAt     = 1
	placeSize   = 4
	elementAt   = placeAt + placeSize
	attributeAt = 3
)

// ElementHash is where an element stands in the order in which a collection is scanned: a hash of it, the same on every
// node.
type ElementHash uint32

func placeOf(element []byte) ElementHash { return ElementHash(xxh3.Hash(element)) }

func elementName(kind object.Kind, element []byte) object.CellName {
	return ElementNameIn(make([]byte, 0, elementAt+len(element)), kind, element)
}

// editedName is elementName in the memory of an edit.
func editedName(e *object.Edit, kind object.Kind, element []byte) object.CellName {
	return ElementNameIn(e.Buffer(elementAt+len(element)), kind, element)
}

// ElementNameIn is the name of the cell of a member or field. It is valid for as long as room, which is empty, stays as
// it is.
func ElementNameIn(room []byte, kind object.Kind, element []byte) object.CellName {
	room = binary.BigEndian.AppendUint32(append(room, byte(kind)), uint32(placeOf(element)))
	return object.CellName(text(append(room, element...)))
}

func attributeName(kind object.Kind, what byte, element []byte) object.CellName {
	b := make([]byte, 0, attributeAt+placeSize+len(element))
	b = append(b, byte(object.None), byte(kind), what)
	b = binary.BigEndian.AppendUint32(b, uint32(placeOf(element)))
	return object.CellName(text(append(b, element...)))
}

// text is b as a string without a copy. b must not change afterwards.
func text(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// Element is one element of a collection. It is valid until the next is asked for.
type Element struct {
	Hash ElementHash
	Name string
	cell *object.Cell
}

// Elements yields the elements of a collection from a place on, in the order of their places.
func Elements(o *object.Object, kind object.Kind, from ElementHash) iter.Seq[Element] {
	return func(yield func(Element) bool) {
		for c := range o.From(PlaceName(kind, from)) {
			if c.Name.Kind() != kind {
				return
			}
			if el, ok := elementOf(c); ok && !yield(el) {
				return
			}
		}
	}
}

// elementOf is the element of a cell. It is false of cells that are named by their type alone.
func elementOf(c *object.Cell) (el Element, ok bool) {
	if len(c.Name) < elementAt {
		return el, false
	}
	place := ElementHash(binary.BigEndian.Uint32([]byte(c.Name[placeAt:elementAt])))
	return Element{place, string(c.Name[elementAt:]), c}, true
}

// PlaceName is below the names of the elements of a type from a place on.
func PlaceName(kind object.Kind, from ElementHash) object.CellName {
	return object.CellName(binary.BigEndian.AppendUint32([]byte{byte(kind)}, uint32(from)))
}

// has reports whether the collection has the element.
func has(o *object.Object, kind object.Kind, element []byte) bool {
	return o != nil && o.Cell(elementName(kind, element)) != nil
}

// Begin is called before elements are added. A collection that does not exist must not get a deadline that was left
// when the key was removed.
func Begin(e *object.Edit) { dropDeadline(e) }

// End is called after elements were removed.
func End(e *object.Edit) { dropDeadline(e) }

func dropDeadline(e *object.Edit) {
	if e.Cell(object.ExpiryCell) != nil && e.Object().Tombstone() {
		e.Remove(object.ExpiryCell)
	}
}
