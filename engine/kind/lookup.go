package kind

import (
	"cmp"
	"slices"
	"strings"

	"github.com/kindredkv/kindred/engine/object"
)

// Lookup tells which elements a collection has, a hash, set or sorted set. A walk over another collection asks for them
// in the order of their places. It walks along then, for to look an element up takes as long as some steps. The
// collection must stay as it is.
type Lookup struct {
	o    *object.Object // nil for a key that does not exist
	kind object.Kind

	// near are the elements from a place on, without a gap, and last says that none follow.
	from  ElementHash
	near  []placed
	last  bool
	asked int // how many were asked for among them
	ahead int // how many are read the next time
	alone int // how many are to be looked up before walking along is tried again
}

// placed is an element with its place.
type placed struct {
	place ElementHash
	name  string
}

func (e placed) compare(o placed) int {
	return cmp.Or(cmp.Compare(e.place, o.place), strings.Compare(e.name, o.name))
}

const (
	// lookupFirst and lookupMost are how many elements are read at a time.
	lookupFirst, lookupMost = 16, 512
	// lookupSteps is how many steps take as long as a look-up.
	lookupSteps = 8
	// lookupAlone is how many elements are looked up where those that are asked for are far apart.
	lookupAlone = 64
)

// NewLookup returns a Lookup of a type's elements.
func NewLookup(o *object.Object, kind object.Kind) *Lookup {
	return &Lookup{o: o, kind: kind, ahead: lookupFirst}
}

// Has reports whether the collection has an element.
func (l *Lookup) Has(name string) bool {
	if l.o == nil || l.o.Outline == nil {
		return has(l.o, l.kind, []byte(name))
	}
	e := placed{placeOf([]byte(name)), name}
	if !l.isNear(e) {
		if l.alone == 0 && l.asked*lookupSteps < len(l.near) {
			l.near, l.last, l.ahead, l.alone = nil, false, lookupFirst, lookupAlone
		}
		if l.alone > 0 {
			l.alone--
			return has(l.o, l.kind, []byte(name))
		}
		l.read(e.place)
	}
	l.asked++
	_, found := slices.BinarySearchFunc(l.near, e, placed.compare)
	return found
}

// isNear reports whether near tells of an element.
func (l *Lookup) isNear(e placed) bool {
	return e.place >= l.from && (l.last || len(l.near) > 0 && e.compare(l.near[len(l.near)-1]) <= 0)
}

// read reads the elements from a place on, up to the first beyond it.
func (l *Lookup) read(from ElementHash) {
	l.from, l.near, l.last, l.asked = from, l.near[:0], true, 0
	for el := range Elements(l.o, l.kind, from) {
		l.near = append(l.near, placed{el.Hash, strings.Clone(el.Name)})
		if len(l.near) >= l.ahead && el.Hash > from {
			l.last = false
			break
		}
	}
	l.ahead = min(2*l.ahead, lookupMost)
}
