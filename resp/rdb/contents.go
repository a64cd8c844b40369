package rdb

import (
	"encoding/binary"
	"errors"
	"iter"
	"slices"
)

// ErrLength means that Contents has yielded more or fewer elements than it has announced.
var ErrLength = errors.New("a value differs from its announced length")

// Contents is a value whose elements are produced while it is encoded, so that it need not fit in memory. Its iterators
// may run several times, and must yield the same each time.
type Contents struct {
	Kind Kind
	// Text is a string that is in memory. It is used if there are no Elements.
	Text []byte
	// Len is the number of Elements. For a string they are its pieces, and Len is its length.
	Len      int
	Elements iter.Seq[Element]
	// Earliest is the earliest deadline of a hash's fields, or 0 if they have none.
	Earliest int64
	// A stream has only Stream, without entries, and Entries. Their values must stay valid.
	Stream  *Stream
	Entries iter.Seq[Entry]

	nodes int // of a stream, once they are counted
}

// Element is an element of Contents. It need only be valid until the next.
type Element struct {
	Name     string // of a field or member
	Value    []byte // of a field, of a list's element, or a piece of a string
	Score    float64
	Deadline int64 // of a field, in Unix milliseconds; 0 for none
}

// encoding is a type of RDB, and the version that has introduced it.
type encoding struct {
	kind    byte
	version uint16
}

var plainTypes = [...]byte{String: typeString, List: typeList, Set: typeSet, Hash: typeHash, ZSet: typeZSet2}

// oldest returns the oldest encoding that holds the value.
func (c *Contents) oldest() encoding {
	switch {
	case c.Kind == StreamKind:
		return streamForms[c.Stream.oldestForm()]
	case c.Earliest != 0:
		return encoding{typeHashMetadata, versionDeadlines}
	default:
		return encoding{plainTypes[c.Kind], versionPlain}
	}
}

// Payload returns the value as DUMP does.
func (c *Contents) Payload() ([]byte, error) { return c.payload(c.oldest()) }

func (c *Contents) payload(as encoding) ([]byte, error) {
	const usual = 64
	e := encoder{b: append(make([]byte, 0, usual+len(c.Text)), as.kind)}
	err := e.value(c, as)
	return appendFooter(e.b, as.version), err
}

// Size returns the length of the payload. That takes a pass over the elements.
func (c *Contents) Size() (size int, err error) {
	e := encoder{emit: func(piece []byte) error {
		size += len(piece)
		return nil
	}}
	err = e.value(c, c.oldest())
	return 1 + size + len(e.b) + footer, err
}

// Write passes the payload to emit in pieces, each of which is valid during the call.
func (c *Contents) Write(emit func(piece []byte)) error {
	as, sum := c.oldest(), uint64(0)
	e := encoder{b: []byte{as.kind}, emit: func(piece []byte) error {
		sum = extendChecksum(sum, piece)
		emit(piece)
		return nil
	}}
	if err := e.value(c, as); err != nil {
		return err
	}
	last := binary.LittleEndian.AppendUint16(e.b, as.version)
	emit(binary.LittleEndian.AppendUint64(last, extendChecksum(sum, last)))
	return nil
}

// mustEncode is payload for the contents of a Value, whose length is always right.
func (c *Contents) mustEncode(as encoding) []byte {
	b, err := c.payload(as)
	if err != nil {
		panic("rdb: " + err.Error())
	}
	return b
}

// Contents returns the value in the form in which it is encoded.
func (v *Value) Contents() *Contents {
	c := &Contents{Kind: v.Kind, Len: len(v.Elements) + len(v.Members)}
	switch v.Kind {
	case String:
		return &Contents{Kind: String, Text: v.Elements[0]}
	case StreamKind:
		return &Contents{Kind: StreamKind, Stream: v.Stream, Entries: slices.Values(v.Stream.Entries)}
	case Hash:
		c.Len /= 2
		for _, at := range v.Deadlines {
			c.NoteDeadline(at)
		}
	default:
	}
	n := c.Len
	c.Elements = func(yield func(Element) bool) {
		for i := 0; i < n && yield(v.element(i)); {
			i++
		}
	}
	return c
}

// NoteDeadline takes the deadline of a field, or 0 for none, into account in Earliest.
func (c *Contents) NoteDeadline(at int64) {
	if at > 0 && (c.Earliest == 0 || at < c.Earliest) {
		c.Earliest = at
	}
}

func (v *Value) element(i int) (el Element) {
	switch v.Kind {
	case Set:
		el.Name = string(v.Elements[i])
	case ZSet:
		el.Name, el.Score = string(v.Members[i].Name), v.Members[i].Score
	case Hash:
		el.Name, el.Value = string(v.Elements[2*i]), v.Elements[2*i+1]
		if v.Deadlines != nil {
			el.Deadline = v.Deadlines[i]
		}
	default:
		el.Value = v.Elements[i]
	}
	return el
}
