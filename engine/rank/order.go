package rank

import (
	"sync/atomic"

	"github.com/zeebo/xxh3"
)

// orders remember in which order the elements between two landmarks stand, of those that were walked over: most
// rankings are read more often than they change. Copies of the counts share them, for a change has a number that no
// other has.
type orders struct {
	slots []atomic.Pointer[order]
}

// order is the elements from a landmark up to the next, as a change has left them.
type order struct {
	change uint64
	prints []uint32 // of the elements, in their order
}

const (
	leastOrders = 1 << 6
	mostOrders  = 1 << 16
)

// newOrders has room for as many as there are landmarks.
func newOrders(landmarks int) *orders {
	n := leastOrders
	for n < landmarks && n < mostOrders {
		n *= 2
	}
	return &orders{make([]atomic.Pointer[order], n)}
}

func (o *orders) slot(change uint64) *atomic.Pointer[order] {
	return &o.slots[change%uint64(len(o.slots))]
}

func printOf(element string) uint32 { return uint32(xxh3.HashString(element) >> 32) }

// place is how many elements stand between a landmark and an element that is there. It reports false when that is not
// known.
func (o *orders) place(change uint64, element string) (n int64, ok bool) {
	if o == nil {
		return 0, false
	}
	known := o.slot(change).Load()
	if known == nil || known.change != change {
		return 0, false
	}
	print := printOf(element)
	for i, p := range known.prints {
		if p != print {
			continue
		}
		if ok {
			return 0, false // two are alike
		}
		n, ok = int64(i), true
	}
	return n, ok
}

// Known is the rank of an element that is there. It reports false when it takes a walk.
func (w *Widths) Known(element string) (rank int64, ok bool) {
	_, at, rank := w.below(element)
	n, ok := w.orders.place(at.change, element)
	return rank + n, ok
}

// Rank is the number of elements below one, which need not be there. walk must find the elements that are counted. Of a
// present element it goes on up to the next landmark: the rank may be asked for again, and those of its neighbours.
// Bounds of ranges are not worth that.
func (w *Widths) Rank(element string, walk Walk) int64 {
	landmark, at, rank := w.below(element)
	prints, there := make([]uint32, 0, at.n), false
	walk(landmark, func(e string) bool {
		if e < element {
			rank++
		}
		prints, there = append(prints, printOf(e)), there || e == element
		return (there || e < element) && int64(len(prints)) < at.n
	})
	if int64(len(prints)) == at.n && w.orders != nil {
		w.orders.slot(at.change).Store(&order{at.change, prints})
	}
	return rank
}
