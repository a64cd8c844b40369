package lua

import "slices"

// Kept values outlive a run, like the local variables of a function library. The first change to one in a run saves its
// old contents in an undo log and clears its kept flag, so further changes cost nothing. A table is saved entry by
// entry at first, so that a small change to a large one is cheap. Commit and Rollback empty the log.

// slotsPerUndo is how many slots of a table cost as much to copy as one entry of the undo log. A table is saved whole
// once the log has cost that much.
const slotsPerUndo = 8

// keeping tracks a state's kept values.
type keeping struct {
	roots []Value // see Retain
	undo  []saved
}

// saved is an undo log entry for a kept value.
type saved struct {
	value   Value // Commit keeps what is reachable from it
	restore func()
}

// Keep marks everything reachable from a function as kept, and sets the environment of the reachable functions to
// globals.
func (s *State) Keep(f Value, globals *Table) {
	w := s.newScanner()
	w.add(f)
	w.keep(globals)
}

// Retain counts the values reachable from a kept function against the limit, even in runs that do not call it.
func (s *State) Retain(f Value) {
	s.roots = append(s.roots, f)
	s.nextScanAtRenewal = -1 // forces a scan at the next Renew
}

// keep marks all reachable values as kept, stopping at those already marked. If globals is not nil, it becomes the
// environment of the functions.
func (w *scanner) keep(globals *Table) {
	for v, ok := w.next(); ok; v, ok = w.next() {
		var kept *bool
		switch v.Kind() {
		case KindTable:
			if kept = &v.table().kept; v.table().locked {
				kept = new(bool) // only the embedder changes it
			}
		case kindCell:
			kept = &v.cell().kept
		case KindThread:
			kept = &v.thread().kept
		default:
			if globals != nil {
				v.function().env = globals
			}
			kept = new(bool)
		}
		if !*kept {
			*kept = true
			w.visit(v)
		}
	}
}

// Changed reports whether a kept value has changed since the last Commit or Rollback.
func (s *State) Changed() bool { return len(s.undo) > 0 }

// Commit accepts the changes to kept values, and marks newly reachable values as kept.
func (s *State) Commit() {
	if !s.Changed() {
		return
	}
	w := s.newScanner()
	for _, u := range s.undo {
		w.add(u.value)
	}
	w.keep(nil)
	s.undo = nil
}

// Rollback undoes the changes of kept values.
func (s *State) Rollback() {
	for _, u := range slices.Backward(s.undo) {
		u.restore()
	}
	s.undo = nil
}

// saveEntry logs a slot or node of a table, if that is kept, before it gets the value v.
func saveEntry[T Value | node](s *State, t *Table, at *T, v Value) {
	if t.kept {
		old, free := *at, t.free
		s.undo = append(s.undo, saved{v, func() { *at, t.free, t.noIndex, t.noNewIndex = old, free, false, false }})
	}
}

// saveTable logs all of a table, if that is kept. The table gets the copy, since earlier entries point to the original.
func (s *State) saveTable(t *Table) {
	if !t.kept {
		return
	}
	old := *t
	t.arr, t.nodes = slices.Clone(t.arr), slices.Clone(t.nodes)
	s.undo, t.kept = append(s.undo, saved{t.value(), func() {
		old.id = t.id
		*t = old
	}}), false
}

func (s *State) saveCell(c *cell) {
	old := *c
	s.undo, c.kept = append(s.undo, saved{c.value(), func() { *c = old }}), false
}

func (s *State) saveThread(t *Thread) {
	old := *t
	old.stack = slices.Clone(t.stack)
	frames := map[*frame]frame{}
	for f := t.frame; f != nil; f = f.prev {
		frames[f] = *f
	}
	s.undo, t.kept = append(s.undo, saved{t.value(), func() {
		*t = old
		for at, f := range frames {
			*at = f
		}
	}}), false
}
