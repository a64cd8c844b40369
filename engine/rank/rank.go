// Package rank counts the elements of an ordered sequence, so that the rank of an element and the element of a rank are
// found without a walk from the beginning.
//
// It knows some of the elements, the landmarks, and how many elements stand from each up to the next. One element in 32
// is a landmark, one in 32 of these is one of the level above, and so on, chosen by a hash: a skip list with widths
// (Pugh, A skip list cookbook, 1990) whose shape depends on the elements alone. It takes some three bytes an element,
// and six more where ranks are asked for, or where elements are searched for by what they hold.
package rank

import (
	"encoding/binary"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/tidwall/btree"
	"github.com/zeebo/xxh3"
)

const (
	levels       = 3
	landmarkBits = 5 // one element in 32
	fanoutBits   = 5 // one landmark in 32 is one of the level above
)

// Widths are the counts of one sequence. The empty string is a landmark before all elements and none itself.
type Widths struct {
	// widths are by level and landmark the elements from it up to the next landmark of the level. The empty landmark is
	// in each level.
	widths [levels]btree.Map[string, width]
	orders *orders
	held   *orders // what elements hold, in place of the elements
}

// changes are those of all sequences so far. Copies share what is remembered of a change, so no two may have the same
// number.
var changes atomic.Uint64

// width is the number of elements from a landmark up to the next, and the change that has left them so.
type width struct {
	n      int64
	change uint64
	head   uint64 // of the landmark
}

// headOf is the first bytes of an element, as a number. Heads that differ tell the order of two elements without a wait
// for their memory.
func headOf(element string) uint64 {
	var head [8]byte
	copy(head[:], element)
	return binary.BigEndian.Uint64(head[:])
}

// set notes a width, and returns the number of that change. Only the lowest level has numbers, so that those of its
// neighbours follow each other.
func (w *Widths) set(level int, landmark string, n int64) (change uint64) {
	if level == 0 {
		change = changes.Add(1)
	}
	w.widths[level].Set(landmark, width{n, change, headOf(landmark)})
	return change
}

// Walk visits the elements from one on, upwards, until visit returns false. What is kept of them is copied: they may be
// parts of something larger.
type Walk func(from string, visit func(element string) bool)

// New counts a sequence.
func New(walk Walk) *Widths { return count(walk, 0) }

// NewKnown is New for a sequence whose elements are asked for their ranks: these are Known from the start, as far as
// there is room.
func NewKnown(walk Walk) *Widths { return count(walk, mostOrders) }

// count counts a sequence, and remembers the order behind so many of its landmarks.
func count(walk Walk, remembered int) *Widths {
	w := &Widths{}
	var at [levels]string
	var n [levels]int64
	var known []*order
	var prints []uint32
	end := func(level int) {
		change := w.set(level, at[level], n[level])
		if level == 0 && len(known) < remembered {
			known, prints = append(known, &order{change, slices.Clone(prints)}), prints[:0]
		}
	}
	walk("", func(element string) bool {
		for level := range levels {
			if isLandmark(level, element) {
				end(level)
				at[level], n[level] = strings.Clone(element), 0
			}
			n[level]++
		}
		if len(known) < remembered {
			prints = append(prints, printOf(element))
		}
		return true
	})
	for level := range levels {
		end(level)
	}
	w.orders, w.held = newOrders(w.widths[0].Len()), newOrders(w.widths[0].Len())
	for _, o := range known {
		w.orders.slot(o.change).Store(o)
	}
	return w
}

func isLandmark(level int, element string) bool {
	mask := uint64(1)<<(landmarkBits+level*fanoutBits) - 1
	return xxh3.HashString(element)&mask == 0
}

// Copy returns counts that change independently. It takes no time that depends on their number.
func (w *Widths) Copy() *Widths {
	out := &Widths{orders: w.orders, held: w.held}
	for level := range levels {
		out.widths[level] = *w.widths[level].Copy()
	}
	return out
}

// Bytes is about what the counts take in memory.
func (w *Widths) Bytes() int64 { return int64(w.widths[0].Len()) * landmarkBytes }

const landmarkBytes = 300

// floor is the greatest landmark of a level that is not above an element.
func (w *Widths) floor(level int, element string) (landmark string, n int64) {
	w.widths[level].Descend(element, func(at string, wide width) bool {
		landmark, n = at, wide.n
		return false
	})
	return landmark, n
}

// Insert counts an element that is new. walk must find the elements that were counted before, with or without the new
// one.
func (w *Widths) Insert(element string, walk Walk) {
	for level := range levels {
		at, n := w.floor(level, element)
		if !isLandmark(level, element) {
			w.set(level, at, n+1)
			continue
		}
		before := w.between(level, at, element, walk)
		w.set(level, at, before)
		w.set(level, strings.Clone(element), n-before+1)
	}
}

// between is the number of elements from a landmark of a level up to an element. Levels below count that already.
func (w *Widths) between(level int, from, to string, walk Walk) (n int64) {
	if level == 0 {
		walk(from, func(element string) bool {
			if element < to {
				n++
			}
			return element < to
		})
		return n
	}
	w.widths[level-1].Ascend(from, func(at string, wide width) bool {
		if at < to {
			n += wide.n
		}
		return at < to
	})
	return n
}

// Remove no longer counts an element.
func (w *Widths) Remove(element string) {
	for level := range levels {
		if !isLandmark(level, element) {
			at, n := w.floor(level, element)
			w.set(level, at, n-1)
			continue
		}
		gone, _ := w.widths[level].Delete(element)
		at, before := w.floor(level, element)
		w.set(level, at, before+gone.n-1)
	}
}

// below is the greatest landmark that is not above an element, what is known from it on, and how many elements stand
// below it.
func (w *Widths) below(element string) (landmark string, from width, rank int64) {
	head := headOf(element)
	for level := levels - 1; level >= 0; level-- {
		from = width{}
		w.widths[level].Ascend(landmark, func(at string, wide width) bool {
			if wide.head > head || wide.head == head && at > element {
				return false
			}
			rank += from.n
			landmark, from = at, wide
			return true
		})
	}
	return landmark, from, rank
}

// Before is the last landmark whose rank is at most so much, and its rank.
func (w *Widths) Before(rank int64) (landmark string, at int64) {
	for level := levels - 1; level >= 0; level-- {
		n := int64(0)
		w.widths[level].Ascend(landmark, func(name string, wide width) bool {
			if at+n > rank {
				return false
			}
			at += n
			landmark, n = name, wide.n
			return true
		})
	}
	return landmark, at
}

// Cut takes n elements out of the counts: all from one up to another.
func (w *Widths) Cut(first, last string, n int64) {
	for level := range levels {
		var landmarks []string
		left := -n
		w.widths[level].Ascend(first, func(at string, wide width) bool {
			if at > last {
				return false
			}
			landmarks, left = append(landmarks, at), left+wide.n
			return true
		})
		for _, at := range landmarks {
			w.widths[level].Delete(at)
		}
		at, before := w.floor(level, first)
		w.set(level, at, before+left)
	}
}
