package object

import (
	"encoding/binary"
	"slices"

	"github.com/kindredkv/kindred/engine/causal"
)

// Simple is a string or counter without siblings and settled totals, or the tombstone of one, as most keys of a cache
// are. A write can change it without an Edit, and a merge without a Join. Its encoding is that of AppendPacked.
//
// It is reused: Decode or Reset, then Begin and the methods that write, or else Merge.
type Simple struct {
	// Base is the context that was decoded, and Context the one after Begin or Merge.
	Base, Context causal.Context
	// Birth is Object.Birth.
	Birth causal.Time
	// Dot is that of Begin. The methods that write give it to their cells.
	Dot causal.Dot
	// These are all its cells, in name order.
	Expiry, Value SimpleCell
	Increments    []SimpleCell

	written  causal.Context // backs Context after Begin
	deadline [8]byte        // the payload of a new Expiry
	room     [48]byte
}

// SimpleCell is a cell with one version. Its Time is 0 if it is absent.
type SimpleCell struct {
	causal.Dot
	Name    CellName
	Payload []byte
}

// Reset makes o the object of a key without a record.
func (o *Simple) Reset() {
	o.Base, o.Context, o.Birth = o.Base[:0], nil, 0
	o.Clear()
}

// Clear removes all cells.
func (o *Simple) Clear() {
	o.Expiry, o.Value, o.Increments = SimpleCell{}, SimpleCell{}, o.Increments[:0]
}

// Release is Reset, and drops all references to the memory of earlier objects.
func (o *Simple) Release() {
	o.Reset()
	clear(o.Increments[:cap(o.Increments)])
}

// NumCells returns the number of cells.
func (o *Simple) NumCells() int {
	return int(min(o.Expiry.Time, 1)+min(o.Value.Time, 1)) + len(o.Increments)
}

// Exists reports whether the key has a value or an increment.
func (o *Simple) Exists() bool { return o.Value.Time != 0 || len(o.Increments) > 0 }

// Deadline is Object.Deadline.
func (o *Simple) Deadline() int64 {
	if o.Expiry.Time == 0 || o.Expiry.Compare(o.Value.Dot) < 0 {
		return NoDeadline
	}
	return DecodeDeadline(o.Expiry.Payload)
}

// Begin starts a write.
func (o *Simple) Begin(dot causal.Dot) {
	if len(o.Base) == 0 || (len(o.Base) == 1 && o.Base[0].Actor == dot.Actor) {
		o.written = append(o.written[:0], causal.Entry(dot))
	} else {
		o.written = o.Base.AppendWith(o.written[:0], dot)
	}
	o.Context, o.Birth, o.Dot = o.written, dot.Birth, dot
}

// SetValue writes the value, which is not copied.
func (o *Simple) SetValue(value []byte) { o.Value = SimpleCell{o.Dot, ValueCell, value} }

// SetDeadline is Edit.SetDeadline.
func (o *Simple) SetDeadline(at int64) {
	o.Expiry = SimpleCell{o.Dot, ExpiryCell, binary.BigEndian.AppendUint64(o.deadline[:0], uint64(at))}
}

// AddIncrement inserts an increment cell, which the caller must write.
func (o *Simple) AddIncrement(name CellName) *SimpleCell {
	i := 0
	for i < len(o.Increments) && o.Increments[i].Name < name {
		i++
	}
	o.Increments = append(o.Increments, SimpleCell{})
	copy(o.Increments[i+1:], o.Increments[i:])
	o.Increments[i] = SimpleCell{Name: name}
	return &o.Increments[i]
}

// Buffer returns an empty slice for the name and payload of an increment.
func (o *Simple) Buffer() []byte { return o.room[:0] }

// Merge is Join with another store's object, whose memory it then shares. It reports false, and leaves o undefined,
// unless that object is simple, is newer, and is itself the result.
func (o *Simple) Merge(theirs *Object) bool {
	if theirs.Outline != nil || !theirs.Context.CoversAll(o.Base) || theirs.Context.Equal(o.Base) {
		return false
	}
	for i := range theirs.Cells {
		c := &theirs.Cells[i]
		v := &c.Versions[0]
		removedHere := o.Base.Covers(v.Dot) && !o.has(c.Name, v.Dot)
		if len(c.Versions) > 1 || v.Text != nil || removedHere {
			return false
		}
	}
	o.Clear()
	for i := range theirs.Cells {
		c, into := &theirs.Cells[i], o.addCell(theirs.Cells[i].Name)
		if into == nil {
			return false
		}
		into.Dot, into.Payload = c.Versions[0].Dot, c.Versions[0].Payload
	}
	o.Context = theirs.Context
	return true
}

// has reports whether a version is alive.
func (o *Simple) has(name CellName, dot causal.Dot) bool {
	is := func(c SimpleCell) bool { return c.Dot == dot && c.Name == name }
	return is(o.Expiry) || is(o.Value) || slices.ContainsFunc(o.Increments, is)
}

// addCell returns the place of the next cell, or nil if a simple object has no such cell there.
func (o *Simple) addCell(name CellName) (c *SimpleCell) {
	switch {
	case name == ExpiryCell:
		c = &o.Expiry
	case name == ValueCell:
		c = &o.Value
	case name.Kind() == String && len(name) <= maxSimpleName:
		o.Increments = append(o.Increments, SimpleCell{})
		c = &o.Increments[len(o.Increments)-1]
	}
	if c == nil || c.Time != 0 {
		return nil
	}
	c.Name = name
	return c
}

// cell returns the i-th cell in name order.
func (o *Simple) cell(i int) *SimpleCell {
	switch before := o.NumCells() - len(o.Increments); {
	case i >= before:
		return &o.Increments[i-before]
	case i == 0 && o.Expiry.Time != 0:
		return &o.Expiry
	}
	return &o.Value
}
