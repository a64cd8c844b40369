package kind

import (
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/rank"
)

// Cells of lists and streams are in the order of the elements by their names. For a sorted set whose cells are in rows
// the store derives one local row a member: localRow (1 byte), the type (1) and the spot.
const (
	localRow  = 0xf1
	localSpot = 2 // where the spot begins in a name
)

// index is the order of the elements of one type in rows.
type index struct {
	rows object.Rows
	kind object.Kind
}

// name is that of the row from which a spot is read.
func (x index) name(spot SortKey) object.CellName {
	b := make([]byte, 0, localSpot+len(spot))
	if x.kind == object.ZSet {
		b = append(b, localRow)
	}
	return object.CellName(text(append(append(b, byte(x.kind)), spot...)))
}

// spot is where the element of a row stands. ok is false of rows that are no elements, within of those behind the last.
func (x index) spot(c *object.Cell) (s SortKey, ok, within bool) {
	if x.kind == object.ZSet {
		if len(c.Name) < localSpot || c.Name[0] != localRow || c.Name[1] != byte(x.kind) {
			return "", false, false
		}
		return SortKey(c.Name[localSpot:]), true, true
	}
	if c.Name.Kind() != x.kind {
		return "", false, false
	}
	s, ok = spotOf(c.Name, c.Versions)
	return s, ok, true
}

// walk visits the spots from one on, upwards.
func (x index) walk(from SortKey, visit func(SortKey) bool) {
	x.rows.Each(x.name(from), func(c *object.Cell) bool {
		s, ok, within := x.spot(c)
		return within && (!ok || visit(s))
	})
}

// back visits the spots below one, downwards.
func (x index) back(before SortKey, visit func(SortKey) bool) {
	x.rows.Back(x.name(before), func(c *object.Cell) bool {
		s, ok, within := x.spot(c)
		return within && (!ok || visit(s))
	})
}

// FirstRow is a name at or below those of all rows that tell the order of a type's elements.
func FirstRow(kind object.Kind) object.CellName { return index{nil, kind}.name("") }

// anyVersion stands for those of a row whose name alone matters.
var anyVersion = []causal.Version{{}}

// SpotOfRow is where the element stands whose place a row tells. It is false of other rows.
func SpotOfRow(kind object.Kind, name object.CellName) (SortKey, bool) {
	s, ok, within := index{nil, kind}.spot(&object.Cell{Name: name, Versions: anyVersion})
	return s, ok && within
}

// Walk visits the spots of a type's elements in rows from one on, upwards.
func Walk(rows object.Rows, kind object.Kind, from string, visit func(string) bool) {
	index{rows, kind}.walk(SortKey(from), func(s SortKey) bool { return visit(string(s)) })
}

// WalkOf is Walk for the counts of a type's elements.
func WalkOf(rows object.Rows, kind object.Kind) rank.Walk {
	return func(from string, visit func(string) bool) { Walk(rows, kind, from, visit) }
}

// Ranks counts a type's elements in rows.
func Ranks(rows object.Rows, kind object.Kind) *rank.Widths {
	if kind == object.ZSet {
		return rank.NewKnown(WalkOf(rows, kind))
	}
	return rank.New(WalkOf(rows, kind))
}

// ordered reports whether elements of a type stand in an order of their own.
func ordered(kind object.Kind) bool {
	return kind == object.List || kind == object.ZSet || kind == object.Stream
}

// LocalRows are the rows of one object in the store, with those that are derived.
type LocalRows interface {
	object.Rows
	// Put writes a local row.
	Put(name object.CellName)
	// Remove removes a local row.
	Remove(name object.CellName)
	// Count keeps the ranks of a type up to date with an element that is new or, with added false, gone.
	Count(kind object.Kind, spot string, added bool)
	// Alter notes that an element holds something else.
	Alter(kind object.Kind, spot string)
}

// Derive brings the local rows of an object up to date with the change of one cell, which rows and known already have.
// known is what is known of the rows of its type, nil when it has none left.
func Derive(rows LocalRows, known *object.KindCount, name object.CellName, before, after []causal.Version) {
	kind := name.Kind()
	if !ordered(kind) {
		return
	}
	from, was := spotOf(name, before)
	to, is := spotOf(name, after)
	if was == is && from == to {
		if was && kind == object.List {
			rows.Alter(kind, string(from))
		}
		return
	}
	x := index{rows, kind}
	if was {
		if kind == object.ZSet {
			name = x.name(from)
			rows.Remove(name)
		}
		rows.Count(kind, string(from), false)
	}
	if is {
		if kind == object.ZSet {
			rows.Put(x.name(to))
		}
		rows.Count(kind, string(to), true)
	}
	if known == nil {
		return
	}
	if is {
		widen(known, to)
	}
	if was {
		x.narrow(known, from, name)
	}
}

// widen notes that an element stands at a spot.
func widen(known *object.KindCount, spot SortKey) {
	if known.Elements == 1 {
		known.Low, known.High = string(spot), behind(spot)
		return
	}
	known.Low = min(known.Low, string(spot))
	if string(spot) >= known.High {
		known.High = behind(spot)
	}
}

// behind is right above a spot.
func behind(spot SortKey) string { return string(spot) + "\x00" }

// isBehind reports whether s is right above a spot.
func isBehind(s string, spot SortKey) bool {
	return len(s) == len(spot)+1 && s[len(spot)] == 0 && s[:len(spot)] == string(spot)
}

// neighbors are rows that may know the name of the row next to one that has gone, above it or with back below.
type neighbors interface {
	Beside(gone object.CellName, back bool) (next object.CellName, known bool)
}

// beside is the spot next to a row that has gone, where that takes no walk.
func (x index) beside(gone object.CellName, back bool) (SortKey, bool) {
	if rows, ok := x.rows.(neighbors); ok {
		if next, known := rows.Beside(gone, back); known {
			return SpotOfRow(x.kind, next)
		}
	}
	return "", false
}

// narrow finds the first or last element anew when it has gone. row is the name of the row that told its spot.
func (x index) narrow(known *object.KindCount, gone SortKey, row object.CellName) {
	switch {
	case string(gone) == known.Low:
		if s, ok := x.beside(row, false); ok {
			known.Low = string(s)
			return
		}
		x.walk(gone, func(s SortKey) bool {
			known.Low = string(s)
			return false
		})
	case isBehind(known.High, gone):
		if s, ok := x.beside(row, true); ok {
			known.High = behind(s)
			return
		}
		x.back(gone, func(s SortKey) bool {
			known.High = behind(s)
			return false
		})
	}
}

// NarrowList brings what is known of the ends of a list up to date when all elements from one cell up to another have
// gone, which the rows still have.
func NarrowList(rows object.Rows, known *object.KindCount, first, last object.CellName) {
	x := index{rows, object.List}
	if string(first[1:]) <= known.Low {
		x.walk(SortKey(last[1:])+"\x00", func(s SortKey) bool {
			known.Low = string(s)
			return false
		})
	}
	if known.High != "" && known.High <= behind(SortKey(last[1:])) {
		x.back(SortKey(first[1:]), func(s SortKey) bool {
			known.High = behind(s)
			return false
		})
	}
}
