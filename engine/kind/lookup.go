package kind

import (
	"iter"
	"slices"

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
	next  int // in near, where the latest query ended
	asked int // queries answered from near
	ahead int // the size of the next read-ahead
	alone int // point lookups left before reading ahead is tried again
}

// hashedName is an element's name with its hash.
type hashedName struct {
	hash ElementHash
	name string
}

const (
	// lookupFirst and lookupMost are the initial and maximum read-ahead, in elements.
	lookupFirst, lookupMost = 16, 64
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
	hash := hashOf([]byte(name))
	if !l.isNear(hash) {
		if l.alone == 0 && l.asked*lookupSteps < len(l.near) {
			l.near, l.last, l.ahead, l.alone = l.near[:0], false, lookupFirst, lookupAlone
		}
		if l.alone > 0 {
			l.alone--
			return has(l.o, l.kind, []byte(name))
		}
		l.read(hash)
	}
	l.asked++
	for l.next > 0 && l.near[l.next-1].hash >= hash {
		l.next--
	}
	for ; l.next < len(l.near) && l.near[l.next].hash <= hash; l.next++ {
		if l.near[l.next] == (hashedName{hash, name}) {
			return true
		}
	}
	return false
}

// isNear reports whether near has all elements with a hash.
func (l *Lookup) isNear(hash ElementHash) bool {
	return hash >= l.from && (l.last || len(l.near) > 0 && hash < l.near[len(l.near)-1].hash)
}

// read buffers elements starting at a hash, through at least the first with a greater hash.
func (l *Lookup) read(from ElementHash) {
	l.from, l.near, l.last, l.next, l.asked = from, slices.Grow(l.near[:0], lookupMost), true, 0, 0
	Elements(l.o, l.kind, from)(func(el Element) bool {
		l.near = append(l.near, hashedName{el.Hash, el.Name})
		l.last = len(l.near) < l.ahead || el.Hash == from
		return l.last
	})
	l.ahead = lookupMost
}

// cursor finds cells in ascending order with a single scan, which is several times cheaper than a lookup for each.
type cursor struct {
	next func() (string, *object.Cell, bool)
	stop func() // must be called
	name string
	at   *object.Cell // nil at the end
}

func newCursor(cells iter.Seq2[string, *object.Cell]) *cursor {
	c := &cursor{}
	c.next, c.stop = iter.Pull2(cells)
	c.name, c.at, _ = c.next()
	return c
}

// find returns a cell that is valid until the next call, or nil.
func (c *cursor) find(name string) *object.Cell {
	for c.at != nil && c.name < name {
		c.name, c.at, _ = c.next()
	}
	if c.name != name {
		return nil
	}
	return c.at
}
