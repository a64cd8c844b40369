package kind

import (
	"bytes"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mem"
)

// Commands that look at a part of a string, or change one, do so through these functions: a long string is not read for
// it.

// isText reports whether the string that o shows is its text, and that alone.
func isText(o *object.Object) bool { return o.Text() != nil && len(o.Prefixed(stringPrefix)) == 1 }

// Length is that of the string which o shows, 0 when o is nil.
func Length(o *object.Object) int {
	if isText(o) {
		return o.Text().Len()
	}
	return len(Value(o))
}

// Substring is the bytes of the string from one on that are below another. What is beyond its end is left out. They
// must not be changed.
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

// Overwrite puts part into the string at a place, with zeros where the string ends before it. The key keeps its
// deadline.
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

// SameValue reports whether two objects show the same string. Both are of one task.
func SameValue(a, b *object.Object) bool {
	if isText(a) && isText(b) {
		return a.Text().Same(b.Text())
	}
	return bytes.Equal(Value(a), Value(b))
}
