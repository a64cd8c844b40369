package kind

import (
	"bytes"
	"iter"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mem"
)

// These functions read or write part of a string without loading all of a long one.

// isText reports whether o's visible string is exactly its Text.
func isText(o *object.Object) bool { return o.Text() != nil && len(o.Prefixed(stringPrefix)) == 1 }

// Length returns the length of o's visible string, or 0 if o is nil.
func Length(o *object.Object) int {
	if isText(o) {
		return o.Text().Len()
	}
	return len(Value(o))
}

// Substring returns the bytes in [from, to), truncated to the string's length. The caller must not modify them.
func Substring(o *object.Object, from, to int) []byte {
	if isText(o) {
		t := o.Text()
		to = min(to, t.Len())
		return t.Part(min(from, to), to)
	}
	value := Value(o)
	to = min(to, len(value))
	return value[min(from, to):to:to]
}

// Pieces yields the bytes in [from, to), which must be within the string: see mem.Text.Pieces.
func Pieces(o *object.Object, from, to int) iter.Seq2[int, []byte] {
	if isText(o) {
		return o.Text().Pieces(from, to)
	}
	return mem.TextOf(Value(o)).Pieces(from, to)
}

// Overwrite writes part into the string at an offset, padding with zeros if necessary. The key keeps its deadline.
func Overwrite(e *object.Edit, at int, part []byte) {
	o := e.Object()
	size := max(Length(o), at+len(part))
	if size <= object.LongString {
		value := make([]byte, size)
		mem.Copy(value, Value(o))
		mem.Copy(value[at:], part)
		Set(e, value, true)
		return
	}
	cells := o.Prefixed(stringPrefix)
	single := len(cells) == 0 || len(cells) == 1 && cells[0].Name == object.ValueCell && len(cells[0].Versions) == 1
	if !single {
		Set(e, Value(o), true)
	}
	deadline := o.Deadline()
	e.Overwrite(at, part, func() { Clear(e) })
	if deadline != object.NoDeadline {
		e.SetDeadline(deadline)
	}
}

// SameValue reports whether two objects show the same string. Both must have been read by the same task.
func SameValue(a, b *object.Object) bool {
	if isText(a) && isText(b) {
		return a.Text().Same(b.Text())
	}
	return bytes.Equal(Value(a), Value(b))
}
