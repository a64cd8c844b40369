package rank

import (
	"slices"

	"github.com/zeebo/xxh3"
)

// A search for what elements hold passes over the stretches of a sequence that are known to lack it. What a stretch
// holds is remembered as the order of its elements is: see orders.

// Stretch is the elements from a landmark up to the next.
type Stretch struct {
	From   string // the landmark, empty for the one before all elements
	N      int64  // how many they are
	change uint64
	held   *orders
}

// PrintOf is a number for what an element holds. Few others have the same.
func PrintOf(payload []byte) uint32 { return uint32(xxh3.Hash(payload) >> 32) }

// Stretches visits all stretches from one end to the other.
func (w *Widths) Stretches(back bool, visit func(Stretch) bool) {
	scan := w.widths[0].Scan
	if back {
		scan = w.widths[0].Reverse
	}
	scan(func(from string, wide width) bool { return visit(Stretch{from, wide.n, wide.change, w.held}) })
}

// Holds reports whether one of the elements may hold what has a print, and whether that is known.
func (s *Stretch) Holds(print uint32) (may, known bool) {
	if s.held == nil {
		return true, false
	}
	o := s.held.slot(s.change).Load()
	if o == nil || o.change != s.change {
		return true, false
	}
	return slices.Contains(o.prints, print), true
}

// Know remembers what all elements hold, in their order.
func (s *Stretch) Know(prints []uint32) {
	if s.held != nil {
		s.held.slot(s.change).Store(&order{s.change, prints})
	}
}

// Alter notes that an element holds something else.
func (w *Widths) Alter(element string) {
	at, n := w.floor(0, element)
	w.set(0, at, n)
}
