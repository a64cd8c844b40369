package runs

import (
	"slices"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

// The first run of a walk is short. A run that was used up element by element is followed by one of twice its length,
// as a kernel reads ahead in a file. Each read costs a seek in all levels of the store, and has the queue of commits
// catch up.
const (
	// firstRows and firstBytes bound the first run.
	firstRows, firstBytes = 64, 64 << 10
	// mostRows and mostBytes bound those that follow.
	mostRows, mostBytes = 1024, 256 << 10
)

// reach is how much a read takes at most.
type reach struct{ rows, bytes int }

// next is the reach of the run behind one that was used up. It stays as it is while the shard's runs take half of their
// bound.
func (s *Applier) next(last reach) reach {
	if s.bytes > runsBytes/2 {
		return last
	}
	return reach{min(2*last.rows, mostRows), min(2*last.bytes, mostBytes)}
}

// makeRun reads a run for walks, nil when there are no rows or large ones.
func (s *Applier) makeRun(n *nearRows, g row.Generation, at object.CellName, back bool, by reach) *Run {
	r := &Run{low: at, high: endOf(at), back: back, read: by, most: runGrowth * by.rows, mostBytes: by.bytes}
	if back {
		r.low, r.high = startOf(at), at
	}
	return s.fill(n, g, r, by.rows)
}

// fill reads the first rows of a run, or the last of a run that is used downwards, and bounds it at that.
func (s *Applier) fill(n *nearRows, g row.Generation, r *Run, rows int) *Run {
	at, walk := r.low, disk.Walk((*disk.Iterator).Cells)
	if r.back {
		at, walk = r.high, (*disk.Iterator).CellsBack
	}
	var copies copies
	cells := s.cells[:0]
	s.Walk(g.WalkAt(at), walk, func(c *object.Cell) bool {
		switch more := r.bytes + RowSize(c.Name, c.Versions); {
		case c.Name < r.low || c.Name >= r.high:
		case len(cells) < rows && more <= r.mostBytes:
			cells, r.bytes = append(cells, copies.of(c)), more
			return true
		case r.back:
			r.low = c.Name + "\x00"
		default:
			r.high = c.Name
		}
		return false
	})
	if r.back {
		slices.Reverse(cells)
	}
	for _, c := range cells {
		r.rows.Load(c.Name, c.Versions)
	}
	clear(cells)
	if s.cells = cells; len(cells) == 0 {
		return nil
	}
	s.keep(n, r)
	return r
}

// copies are those of the rows of one read. Neighbours share their memory, and mostly leave the run together.
type copies struct {
	versions []causal.Version
	payloads []byte
}

// Copies take memory for so many versions at a time, and for so many bytes of payloads.
const copiedVersions, copiedBytes = 32, 2 << 10

// of is a copy of a cell that outlives its visit. The names of a walk do so as they are.
func (m *copies) of(c *object.Cell) object.Cell {
	if c.Name.Local() {
		return object.Cell{Name: c.Name, Versions: row.Derived}
	}
	versions := keepIn(&m.versions, c.Versions, copiedVersions)
	for i := range versions {
		versions[i].Payload = keepIn(&m.payloads, versions[i].Payload, copiedBytes)
	}
	return object.Cell{Name: c.Name, Versions: versions}
}

// keepIn copies values to the end of a chunk, or to a new one of at least some size.
func keepIn[T any](chunk *[]T, values []T, least int) []T {
	if len(values) == 0 {
		return slices.Clone(values)
	}
	if cap(*chunk)-len(*chunk) < len(values) {
		*chunk = make([]T, 0, max(least, len(values)))
	}
	at := len(*chunk)
	*chunk = append(*chunk, values...)
	return slices.Clip((*chunk)[at:])
}
