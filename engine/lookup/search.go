package lookup

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/rank"
	"github.com/kindredkv/kindred/engine/row"
	"github.com/kindredkv/kindred/engine/runs"
)

// Storage takes some 70 ns to come to the next row. So a search for elements of a long list that hold a value remembers
// what it has seen, next to the counts for ranks, and the next one looks only where the value may be, and where the
// list has changed since.

// Sift visits the cells that a sieve is for, each with how many the walk has passed before.
func (r momentRows) Sift(s object.Sieve, at object.CellName, visit func(passed int64, c *object.Cell) bool) {
	w := r.searchable(s)
	if w == nil {
		r.Frozen.Sift(s, at, visit)
		return
	}
	first := kind.FirstRow(s.Kind)
	iter, err := r.Of.Iter(r.AppendCell(nil, first), r.AppendCell(nil, object.CellName([]byte{byte(s.Kind) + 1})))
	if err == nil {
		search := search{Sieve: s, rows: r, first: first, iter: iter, print: rank.PrintOf(s.Payload), visit: visit}
		w.Stretches(s.Back, search.pass)
		search.look()
		err = errors.Join(search.err, iter.Close())
	}
	if err != nil {
		r.Fail(fmt.Errorf("read cells: %w", err))
	}
}

// longList is how many elements a search walks over as soon as it would look them up.
const longList = runs.MostRows

// searchable are counts that tell where to look, nil where a walk does as well. A list that is searched once is not
// worth them.
func (r momentRows) searchable(s object.Sieve) *rank.Widths {
	switch w := r.widths[s.Kind]; {
	case s.Kind != object.List || min(s.Most, r.Object.Count(object.List)) <= longList:
		return nil
	case w != nil:
		return w
	case r.keys.part(r.Slot).Ranks.Wanted(r.At, s.Kind):
		return r.made(s.Kind)
	}
	return nil
}

// search looks through stretches of a list. Those of which it is not known what they hold are walked over together.
type search struct {
	object.Sieve
	rows  momentRows
	first object.CellName
	iter  *disk.Iterator
	print uint32
	visit func(passed int64, c *object.Cell) bool

	passed  int64          // elements that were looked at, or need not be
	unknown []rank.Stretch // behind those, one after the other
	n       int64          // elements of unknown
	over    bool           // nobody wants more
	err     error
}

// pass takes the next stretch.
func (s *search) pass(next rank.Stretch) bool {
	may, known := next.Holds(s.print)
	if !may {
		s.look()
		s.passed += next.N
		return !s.over && s.passed < s.Most
	}
	s.unknown, s.n = append(s.unknown, next), s.n+next.N
	if known || s.n >= longList {
		s.look()
	}
	return !s.over
}

// look walks over the elements that may hold the payload.
func (s *search) look() {
	if s.over || s.n == 0 {
		s.unknown = s.unknown[:0]
		return
	}
	if s.Back {
		slices.Reverse(s.unknown)
	}
	found := s.walk()
	if s.Back {
		slices.Reverse(found)
	}
	for _, f := range found {
		if s.Back {
			f.at = s.n - 1 - f.at
		}
		if s.passed+f.at >= s.Most || !s.visit(s.passed+f.at, &f.cell) {
			s.over = true
			return
		}
	}
	s.passed, s.unknown, s.n = s.passed+s.n, s.unknown[:0], 0
	s.over = s.over || s.passed >= s.Most || s.err != nil || s.rows.body.Ended()
}

// sought is an element that holds the payload, and how many of those that were walked over are to the left of it.
type sought struct {
	at   int64
	cell object.Cell
}

func (s *search) walk() (all []sought) {
	left, at := s.unknown, int64(0)
	var prints []uint32
	complete := func() { // those without elements, too
		for len(left) > 0 && int64(len(prints)) == left[0].N {
			left[0].Know(prints)
			if left, prints = left[1:], nil; len(left) > 0 {
				prints = make([]uint32, 0, left[0].N)
			}
		}
	}
	complete()
	from := s.first + object.CellName(s.unknown[0].From)
	s.err = s.iter.Cells(row.Bounds{At: s.rows.AppendCell(nil, from)}, func(c *object.Cell) bool {
		payload := c.Newest().Payload
		if bytes.Equal(payload, s.Payload) {
			all = append(all, sought{at, c.Clone()})
		}
		at++
		prints = append(prints, rank.PrintOf(payload))
		complete()
		return len(left) > 0
	})
	return all
}
