package locks

import (
	"iter"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/kindredkv/kindred/engine/object"
)

// ID names a step: when it began, by the clock stamp of the node that runs it, and that node. Try counts how often it has been refused.
type ID struct {
	Began uint64
	Node  string
	Try   uint32
}

// Before reports whether a step is the older one.
func (id ID) Before(other ID) bool {
	return id.Began < other.Began || id.Began == other.Began && id.Node < other.Node
}

// Turn is the place of a step, or of commands, in the lines of its keys.
type Turn struct {
	id   ID // zero for commands
	keys []object.Key
	call func() // when the turn has come
	left int    // lines in which others are first
	// age is what a step that would wait behind this turn is compared with: the step's own id, or for commands that of
	// the oldest step which they wait for. A batch of commands links the lines of all its keys.
	age ID
}

// Table has the lines at one node. Its methods may be called from any goroutine.
type Table struct {
	taken atomic.Int32 // turns that have not ended

	mu    sync.Mutex // guards the rest
	lines map[object.Key][]*Turn
	steps map[ID]*Turn
}

// Busy reports whether any key has a line. It costs next to nothing.
func (t *Table) Busy() bool { return t.taken.Load() > 0 }

// Take has a step join the lines of its keys, each named once. come is called when its turn has come, perhaps before Take returns. It reports
// false when the step would wait for an older one, and then it has not joined. patient has it wait for those too.
func (t *Table) Take(id ID, keys []object.Key, patient bool, come func()) bool {
	t.mu.Lock()
	if !patient {
		for _, key := range keys {
			if slices.ContainsFunc(t.lines[key], func(other *Turn) bool { return other.age.Before(id) }) {
				t.mu.Unlock()
				return false
			}
		}
	}
	turn := &Turn{id: id, age: id, keys: keys, call: come}
	if t.steps == nil {
		t.steps = map[ID]*Turn{}
	}
	t.steps[id] = turn
	first := t.join(turn)
	t.mu.Unlock()
	if first {
		come()
	}
	return true
}

// Pass has commands join the lines of their keys, if there are any. pass is called when their turn has come, and they must have begun to run when it
// returns: that ends the turn. It reports false when nobody is in line for any of their keys.
func (t *Table) Pass(keys iter.Seq[object.Key], pass func()) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	var oldest *Turn
	for key := range keys {
		for _, other := range t.lines[key] {
			if oldest == nil || other.age.Before(oldest.age) {
				oldest = other
			}
		}
	}
	if oldest == nil {
		return false
	}
	turn := &Turn{age: oldest.age, call: pass}
	for key := range keys {
		if !slices.Contains(turn.keys, key) {
			turn.keys = append(turn.keys, key)
		}
	}
	t.join(turn)
	return true
}

// join puts a turn at the end of its lines, and reports whether it is the first in all. mu is held.
func (t *Table) join(turn *Turn) bool {
	t.taken.Add(1)
	if t.lines == nil {
		t.lines = map[object.Key][]*Turn{}
	}
	for _, key := range turn.keys {
		line := t.lines[key]
		if len(line) > 0 {
			turn.left++
		}
		t.lines[key] = append(line, turn)
	}
	return turn.left == 0
}

// End ends the turn of a step, or its waiting. A step that is not there has ended already.
func (t *Table) End(id ID) {
	t.mu.Lock()
	turn := t.steps[id]
	delete(t.steps, id)
	t.mu.Unlock()
	if turn != nil {
		t.end(turn)
	}
}

// EndOf ends all turns of a node's steps.
func (t *Table) EndOf(node string) {
	t.mu.Lock()
	var gone []ID
	for id := range t.steps {
		if id.Node == node {
			gone = append(gone, id)
		}
	}
	t.mu.Unlock()
	for _, id := range gone {
		t.End(id)
	}
}

// end ends a turn, and calls those whose turn has come by that. Commands have no turn any more when they have been called.
func (t *Table) end(turn *Turn) {
	for ended := []*Turn{turn}; len(ended) > 0; ended = ended[1:] {
		for _, other := range t.leave(ended[0]) {
			if other.call(); other.id == (ID{}) {
				ended = append(ended, other)
			}
		}
	}
}

// leave takes a turn out of its lines, and returns those that are the first in all of theirs now.
func (t *Table) leave(turn *Turn) (next []*Turn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.taken.Add(-1)
	for _, key := range turn.keys {
		line := t.lines[key]
		at := slices.Index(line, turn)
		line = slices.Delete(line, at, at+1)
		if len(line) == 0 {
			delete(t.lines, key)
			continue
		}
		t.lines[key] = line
		if at > 0 {
			continue
		}
		if line[0].left--; line[0].left == 0 {
			next = append(next, line[0])
		}
	}
	return next
}
