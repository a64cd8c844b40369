package kind

import (
	"cmp"
	"slices"
	"strings"

	"github.com/kindredkv/kindred/engine/object"
)

// Lookup tests membership in a hash, set or sorted set. When queries come in hash order, as from a scan of another
// collection, it reads ahead sequentially, because a point lookup costs as much as several steps of a scan. The
// collection must not change.
type Lookup struct {
	o    *object.Object // nil for a key that does not exist
	kind object.Kind

	// near buffers consecutive elements, starting at the hash from. last means that none follow.
	from  ElementHash
	near  []hashedName
	last  bool
	asked int // queries answered from near
	ahead int // the size of the next read-ahead
	alone int // point lookups left before reading ahead is tried again
}

// hashedName is an element's name with its hash.
type hashedName struct {
	hash ElementHash
	name string
}

func (e hashedName) compare(o hashedName) int {
	if e.hash != o.hash {
		return cmp.Compare(e.hash, o.hash)
	}
	return strings.Compare(e.name, o.name)
}

const (
	// lookupFirst and lookupMost are the initial and maximum read-ahead, in elements.
	lookupFirst, lookupMost = 16, 512
	// lookupSteps is the cost of a point lookup, in steps of a scan.
	lookupSteps = 8
	// lookupAlone is the number of point lookups to make after queries prove too sparse for reading ahead.
	lookupAlone = 64
)

// NewLookup returns a Lookup of a type's elements.
func NewLookup(o *object.Object, kind object.Kind) *Lookup {
	return &Lookup{o: o, kind: kind, ahead: lookupFirst}
}

// Has reports whether the collection has an element.
func (l *Lookup) Has(name string) bool {
	if l.o == nil || !l.o.Outline.External() {
		return has(l.o, l.kind, []byte(name))
	}
	e := hashedName{hashOf([]byte(name)), name}
	if !l.isNear(e) {
		if l.alone == 0 && l.asked*lookupSteps < len(l.near) {
			l.near, l.last, l.ahead, l.alone = nil, false, lookupFirst, lookupAlone
		}
		if l.alone > 0 {
			l.alone--
			return has(l.o, l.kind, []byte(name))
		}
		l.read(e.hash)
	}
	l.asked++
	_, found := slices.BinarySearchFunc(l.near, e, hashedName.compare)
	return found
}

// isNear reports whether an element is within the range that near covers.
func (l *Lookup) isNear(e hashedName) bool {
	return e.hash >= l.from && (l.last || len(l.near) > 0 && e.compare(l.near[len(l.near)-1]) <= 0)
}

// read buffers elements starting at a hash, through at least the first with a greater hash.
func (l *Lookup) read(from ElementHash) {
	l.from, l.near, l.last, l.asked = from, l.near[:0], true, 0
	for el := range Elements(l.o, l.kind, from) {
		l.near = append(l.near, hashedName{el.Hash, el.Name})
		if len(l.near) >= l.ahead && el.Hash > from {
			l.last = false
			break
		}
	}
	l.ahead = min(2*l.ahead, lookupMost)
}
