package object

import (
	"encoding/binary"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/internal/mem"
	"github.com/kindredkv/kindred/internal/wire"
)

// The packed encoding is how a store keeps an object's context and inline cells. Unlike the encoding of Append it is
// never sent, so it can leave out the store's own id. Numbers are uvarints unless a size is given.
//
//	context  the number of entries, and for each: tags (1), node (8) unless tagSelf, birth (8), time (8)
//	cells    with tagValue, only the value; otherwise their number, and for each: twice the length of the name, plus 1
//	         if the number of versions follows the name; the name; the versions
//	version  the index of its actor unless there is only one, its age relative to that entry, length, payload
//
// With tagShort, each cell begins with four times the length instead, plus 2 if its name is stored without its hash.
const (
	tagSelf  = 1 << iota // the entry's node is this store
	tagBirth             // its birth is Object.Birth
	tagValue             // it is the dot of the object's only cell, a string value
	tagShort             // the cells are in the short form
)

// maxShort is the number of cells up to which hashes are left out. They are computed again at each use of the object.
const maxShort = 8

// AppendPacked appends the packed encoding of o, for the store self.
func AppendPacked(b []byte, o *Object, self causal.Node) []byte {
	var value *causal.Version
	if len(o.Cells) == 1 && o.Cells[0].Name == ValueCell && len(o.Cells[0].Versions) == 1 {
		value = &o.Cells[0].Versions[0]
	}
	plain, short := false, len(o.Cells) > 2 && len(o.Cells) <= maxShort
	b = binary.AppendUvarint(b, uint64(len(o.Context)))
	for _, e := range o.Context {
		var tags byte
		if value != nil && value.Text == nil && value.Dot == causal.Dot(e) {
			tags, plain = tagValue, true
		} else if short {
			tags = tagShort
		}
		b = appendPackedEntry(b, e, tags, self, o.Birth)
	}
	if plain {
		return mem.Append(b, value.Payload)
	}
	b = binary.AppendUvarint(b, uint64(len(o.Cells)))
	for i := range o.Cells {
		b = appendPackedCell(b, &o.Cells[i], o.Context, short)
	}
	return b
}

func appendPackedEntry(b []byte, e causal.Entry, tags byte, self causal.Node, birth causal.Time) []byte {
	switch {
	case e.Node != self:
		b = binary.LittleEndian.AppendUint64(append(b, tags), uint64(e.Node))
	case e.Birth == birth:
		b = append(b, tags|tagSelf|tagBirth)
	default:
		b = append(b, tags|tagSelf)
	}
	return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(b, uint64(e.Birth)), uint64(e.Time))
}

func appendPackedCell(b []byte, c *Cell, context causal.Context, short bool) []byte {
	siblings := min(len(c.Versions)-1, 1)
	switch name := c.Name; {
	case !short:
		b = append(binary.AppendUvarint(b, uint64(2*len(name)+siblings)), name...)
	case name.hasHash():
		b = binary.AppendUvarint(b, uint64(4*(1+len(name)-ElementAt)+2+siblings))
		b = append(append(b, name[0]), name[ElementAt:]...)
	default:
		b = append(binary.AppendUvarint(b, uint64(4*len(name)+siblings)), name...)
	}
	if siblings > 0 {
		b = binary.AppendUvarint(b, uint64(len(c.Versions)))
	}
	for i := range c.Versions {
		v := &c.Versions[i]
		actor := actorIndex(context, v.Dot.Actor)
		if len(context) > 1 {
			b = binary.AppendUvarint(b, uint64(actor))
		}
		b = appendPayload(binary.AppendUvarint(b, uint64(context[actor].Time-v.Dot.Time)), v)
	}
	return b
}

// DecodePacked is the inverse of AppendPacked. The object is in the arena, and shares names and payloads with b.
func DecodePacked(arena *Arena, b []byte, self causal.Node) (*Object, error) {
	return decodePacked(arena, b, self, true)
}

// DecodePackedContext is DecodePacked without the cells.
func DecodePackedContext(arena *Arena, b []byte, self causal.Node) (*Object, error) {
	return decodePacked(arena, b, self, false)
}

func decodePacked(arena *Arena, b []byte, self causal.Node, withCells bool) (*Object, error) {
	room, d := arena.Room(), decoder{Reader: wire.NewReader(b), arena: arena}
	o, plain, short := &room.object, false, false
	n := d.Count(1 + 2*8)
	o.Context = arena.context(room.context[:], n)[:n]
	for i := range o.Context {
		e, tags := &o.Context[i], d.Byte()
		e.Node, short = self, tags&tagShort != 0
		if tags&tagSelf == 0 {
			e.Node = causal.Node(d.Uint64LE())
		}
		e.Birth, e.Time = causal.Time(d.Uint64LE()), causal.Time(d.Uint64LE())
		if tags&tagBirth != 0 {
			o.Birth = e.Birth
		}
		if tags&tagValue != 0 {
			room.versions[0].Dot, plain = causal.Dot(*e), true
		}
	}
	switch {
	case !withCells:
		d.Rest()
	case plain:
		room.versions[0].Payload = d.Rest()
		room.cells[0].Name, room.cells[0].Versions = ValueCell, room.versions[:]
		o.Cells = room.cells[:]
	default:
		d.context = o.Context
		o.Cells = d.packedCells(room, short)
	}
	if !d.Done() {
		return nil, ErrCorrupt
	}
	return o, nil
}

func (d *decoder) packedCells(room *Room, short bool) []Cell {
	const minPackedVersion = 2
	n := d.Count(1 + minPackedVersion)
	cells, versions := room.cells[:min(n, 1)], room.versions[:]
	if n > 1 {
		cells, versions = d.arena.Cells(n)[:n], d.arena.Versions(n)[:n]
	}
	for i := range cells {
		c := &cells[i]
		c.Versions = versions[i : i+1 : i+1]
		head := d.Uvarint()
		size, unhashed := head/2, false
		if short {
			size, unhashed = head/4, head&2 != 0
		}
		name := d.Take(size)
		if d.Failed() || (unhashed && size == 0) {
			d.Fail()
			return nil
		}
		if unhashed {
			name = AppendElementName(d.arena.Bytes(ElementAt-1+len(name)), Kind(name[0]), name[1:])
		}
		c.Name = CellName(view(name))
		if head%2 == 1 {
			count := max(d.Count(minPackedVersion), 1)
			c.Versions = d.arena.Versions(count)[:count]
		}
		for j := range c.Versions {
			actor := uint64(0)
			if len(d.context) > 1 {
				actor = d.Uvarint()
			}
			if actor >= uint64(len(d.context)) {
				d.Fail()
				return nil
			}
			v := &c.Versions[j]
			v.Dot = causal.Dot(d.context[actor])
			v.Dot.Time -= causal.Time(d.Uvarint())
			v.Payload = d.Bytes()
		}
	}
	return cells
}
