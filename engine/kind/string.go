package kind

import (
	"bytes"
	"slices"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
)

// Value returns the visible string: the newest value plus any increments, or nil if there is neither. The caller must
// not modify it.
func Value(o *object.Object) []byte {
	if o == nil {
		return nil
	}
	if n := len(o.Cells); n > 0 { // increments would follow the value
		if c := &o.Cells[n-1]; c.Name == object.ValueCell && len(c.Versions) == 1 && c.Versions[0].Payload != nil {
			return c.Versions[0].Payload
		}
	}
	t := counterOf(o)
	return t.text(nil)
}

// isPlain reports whether the only inline cell of an object is a string without siblings.
func isPlain(o *object.Object) bool {
	return len(o.Cells) == 1 && o.Cells[0].Name == object.ValueCell && len(o.Cells[0].Versions) == 1
}

// Sibling is one of several concurrent values.
type Sibling struct {
	// Dot is the write that the value is from: for a counter the latest increment.
	Dot   causal.Dot
	Value []byte
}

// Values returns the concurrent values of a string: the visible one, including increments, then the others from newest
// to oldest. Equal values do not conflict, and only the newest of them is returned.
func Values(o *object.Object) []Sibling {
	if o == nil {
		return nil
	}
	t := counterOf(o)
	if t.base == nil && !t.counted {
		return nil
	}
	first := Sibling{Dot: t.newest(), Value: t.text(nil)}
	out := []Sibling{first}
	if c := o.Cell(object.ValueCell); c != nil {
		for _, other := range otherValues(c) {
			if !slices.ContainsFunc(out, other.same) {
				out = append(out, other)
			}
		}
	}
	return out
}

func (s Sibling) same(o Sibling) bool { return bytes.Equal(s.Value, o.Value) }

// Conflicted reports whether a string has several values.
func Conflicted(o *object.Object) bool {
	c := o.Cell(object.ValueCell)
	return c != nil && len(c.Versions) > 1 && len(Values(o)) > 1
}

// Set replaces the key's local contents, of any type, with a string. It removes the deadline unless keepTTL is set. The
// value is not copied, and must not change while the edit's result is in use.
func Set(e *object.Edit, value []byte, keepTTL bool) {
	deadline := object.NoDeadline
	if keepTTL {
		// Restated rather than left as it is: a value without a deadline of its own would never expire.
		deadline = e.Object().Deadline()
	}
	Clear(e)
	e.Put(object.ValueCell, value)
	if deadline != object.NoDeadline {
		e.SetDeadline(deadline)
	}
}

// SetSeen writes a value that supersedes what a client has seen, even writes that the node has not received. Other
// versions remain as siblings or increments.
func SetSeen(e *object.Edit, value []byte, seen Seen) {
	left := removeSeen(e, seen)
	putSeen(e, bytes.Clone(value), seen.Context)
	left.leave(e, seen)
}

// ClearSeen removes what a client has seen, whether the node holds that or not.
func ClearSeen(e *object.Edit, seen Seen) {
	removeSeen(e, seen).leave(e, seen)
}

func removeSeen(e *object.Edit, seen Seen) settled {
	left := removed(e.Object(), seen.Context.Covers, slices.Clone(seen.settled))
	e.RemoveSeen(seen.Context)
	return left
}

// leave stores the totals that a removal has settled, alongside those of concurrent writes.
func (s settled) leave(e *object.Edit, seen Seen) {
	if s = s.without(e); len(s) > 0 {
		e.PutSeen(settledCell, s.encode(), seen.Context)
	}
}

// Clear removes the key's local contents, of any type, and records the totals that this settles.
func Clear(e *object.Edit) {
	o := e.Object()
	if len(o.Cells) == 0 || isPlain(o) {
		e.Clear()
		return
	}
	left := removed(o, everything, nil)
	e.Clear()
	if left = left.without(e); len(left) > 0 {
		e.Put(settledCell, left.encode())
	}
}

// Copy makes the key a copy of o, with its deadline and all that SIBLINGS shows: its types, and the concurrent values
// of a string and of fields. They are written from the oldest to the visible one, and later is called between them to
// advance the dot.
func Copy(e *object.Edit, o *object.Object, later func()) {
	Clear(e)
	e.Expect(o.NumCells())
	kinds := o.Kinds()
	for i, k := range slices.Backward(kinds) {
		copyKind(e, o, k.Kind, later)
		if i > 0 {
			later()
		}
	}
	if at := o.Deadline(); at != object.NoDeadline {
		if len(kinds) > 1 || Conflicted(o) {
			later() // the deadline applies to all values
		}
		e.SetDeadline(at)
	}
}

func copyKind(e *object.Edit, o *object.Object, k object.Kind, later func()) {
	switch k {
	case object.String:
		putSiblings(e, object.ValueCell, Values(o), bytes.Clone, later)
	case object.Hash:
		for el := range All(o, k) {
			copyField(e, o, &el, later)
		}
	case object.Set:
		copyMembers(e, o)
	case object.ZSet:
		for el := range Elements(o, k, 0) {
			SetScore(e, []byte(el.Name), el.Score())
		}
	case object.Stream:
		copyStream(e, o)
	case object.List:
		copyItems(e, o)
	}
}

// putSiblings writes concurrent values to a cell, such that the first is the visible one.
func putSiblings(e *object.Edit, name object.CellName, values []Sibling, payload func([]byte) []byte, later func()) {
	for i, v := range slices.Backward(values) {
		e.PutBeside(name, payload(v.Value), func(*causal.Version) bool { return true })
		if i > 0 {
			later()
		}
	}
}

func everything(causal.Dot) bool { return true }

// removed adds to left the totals that are settled by removing the versions that seen covers: those of removed
// increments, and those recorded by removed values.
func removed(o *object.Object, seen func(causal.Dot) bool, left settled) settled {
	for _, c := range o.Prefixed(stringPrefix) {
		if v := c.Newest(); c.Name != object.ValueCell && seen(v.Dot) {
			if i, ok := readIncrement(c.Name, v.Dot.Time, v.Payload); ok {
				left = left.add(i)
			}
		}
	}
	if c := o.Cell(settledCell); c != nil {
		for i := range c.Versions {
			if v := &c.Versions[i]; seen(v.Dot) {
				left = left.addEncoded(v.Payload)
			}
		}
	}
	return left
}

// without drops the totals of the actor of this edit whose cell is gone: it will begin a new epoch.
func (s settled) without(e *object.Edit) settled {
	var out settled
	for _, i := range s {
		if i.actor() != e.Dot().Actor || e.Cell(i.name) != nil {
			out = append(out, i)
		}
	}
	return out.bounded()
}
