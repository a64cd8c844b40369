package object

import (
	"encoding/binary"
	"slices"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/internal/text"
)

// LongString is from how many bytes on a string that is changed in parts is a text.
const LongString = 2 * text.BlockBytes

// Patch tells a replica what became of a long string without sending it.
type Patch struct {
	// From is the version that the parts go over; zero for the empty string.
	From causal.Dot
	// Parts go over it in turn, with zeros where there is a gap.
	Parts []PatchPart
}

// PatchPart is bytes that stand at a place.
type PatchPart struct {
	At    int
	Bytes []byte
}

// Overwrite puts part into the value of a string at a place. The string has one value at most. clear removes all that
// the key has.
func (e *Edit) Overwrite(at int, part []byte, clear func()) {
	patch, before := e.patch, causal.Version{}
	c := e.Cell(ValueCell)
	if c != nil {
		before = c.Versions[0]
	}
	switch {
	case patch != nil:
	case c == nil:
		patch = &Patch{}
	case !e.Touched(ValueCell):
		patch = &Patch{From: before.Dot}
	case before.Len() <= LongString:
		patch = &Patch{Parts: []PatchPart{{0, before.Value()}}}
	}
	after := overwritten(before, at, part)
	after.Dot = e.dot
	clear()
	e.set(ValueCell, []causal.Version{after})
	if patch != nil {
		patch.Parts = append(patch.Parts, PatchPart{at, part})
		e.patch = patch
	}
}

// Patched reports whether the delta of the edit has a patch.
func (e *Edit) Patched() bool { return e.patch != nil }

// overwritten is a version whose value has part at a place.
func overwritten(v causal.Version, at int, part []byte) causal.Version {
	if v.Text == nil {
		v.Text = text.Of(v.Payload)
	}
	v.Payload, v.Text = nil, v.Text.With(at, part)
	return v
}

// Text is the value of a string that a store may keep in blocks: one that has no siblings. It is nil for any other.
func (o *Object) Text() *text.Text {
	if o == nil || o.Outline != nil {
		return nil
	}
	if c := o.Cell(ValueCell); c != nil && len(c.Versions) == 1 {
		return c.Versions[0].Text
	}
	return nil
}

// WithText is o with its string as a text, if it has one without siblings.
func (o *Object) WithText() *Object {
	c := o.Cell(ValueCell)
	if o.Outline != nil || c == nil || len(c.Versions) != 1 || c.Versions[0].Text != nil {
		return o
	}
	out := *o
	out.Cells = slices.Clone(o.Cells)
	i, _ := out.find(ValueCell)
	out.Cells[i].Versions = slices.Clone(c.Versions)
	out.PutText(text.Of(c.Versions[0].Payload))
	return &out
}

// PutText gives the value of a string that was just decoded as a text. It reports false when there is no such value.
func (o *Object) PutText(t *text.Text) bool {
	i, ok := o.find(ValueCell)
	if !ok || len(o.Cells[i].Versions) != 1 {
		return false
	}
	v := &o.Cells[i].Versions[0]
	v.Payload, v.Text = nil, t
	o.Cut = 0
	return true
}

// value is the version that the patch is about, nil when there is none.
func (d *Delta) value() *causal.Version {
	i, ok := findCell(d.Touched, ValueCell)
	if !ok || len(d.Touched[i].Versions) != 1 {
		return nil
	}
	return &d.Touched[i].Versions[0]
}

// withValue is the touched cells with another version in place of that which the patch is about.
func (d *Delta) withValue(version causal.Version) []Cell {
	touched := slices.Clone(d.Touched)
	i, _ := findCell(touched, ValueCell)
	touched[i].Versions = []causal.Version{version}
	return touched
}

// patched is the touched cells with the value that the patch makes of what a replica has; nil when the replica lacks
// the version that it goes over.
func (d *Delta) patched(o *Object) []Cell {
	var v causal.Version
	if d.Patch.From != (causal.Dot{}) {
		c := o.Cell(ValueCell)
		if c == nil || !c.has(d.Patch.From) {
			return nil
		}
		v = c.Versions[slices.IndexFunc(c.Versions, func(v causal.Version) bool { return v.Dot == d.Patch.From })]
	}
	for _, p := range d.Patch.Parts {
		v = overwritten(v, p.At, p.Bytes)
	}
	v.Dot = d.value().Dot
	return d.withValue(v)
}

// append appends the encoding of the patch: dot, number of parts, and each place and bytes.
func (p *Patch) append(b []byte) []byte {
	b = binary.AppendUvarint(appendDot(b, p.From), uint64(len(p.Parts)))
	for _, part := range p.Parts {
		b = binary.AppendUvarint(b, uint64(part.At))
		b = append(binary.AppendUvarint(b, uint64(len(part.Bytes))), part.Bytes...)
	}
	return b
}

// longestText bounds the place of a part: no string that a client may store is longer.
const longestText = 1 << 40

func (d *decoder) patch() *Patch {
	if len(d.b) < dotSize {
		d.fail()
		return nil
	}
	p := &Patch{From: dotOf(d.b)}
	d.b = d.b[dotSize:]
	p.Parts = make([]PatchPart, d.count(2))
	for i := range p.Parts {
		at := d.uvarint()
		if at > longestText {
			d.fail()
		}
		p.Parts[i] = PatchPart{int(at), d.bytes()}
	}
	return p
}
