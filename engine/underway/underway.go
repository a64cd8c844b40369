// Package underway tells readers of the commits that a store is in the middle of.
//
// A commit shows its keys to readers one after the other. Two rules keep half of it from being seen:
//
//   - A reader of several keys takes a Mark first. What it has read is of one moment if the store is Calm since then.
//   - A reader of one key waits at the Gate of a commit that changes this key together with others. So the next read
//     finds those changed, too.
package underway

import (
	"iter"
	"math"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/kindredkv/kindred/engine/cache"
	"github.com/kindredkv/kindred/engine/object"
)

// Commits are those of one store. The zero value has none. Any goroutine may call the methods.
type Commits struct {
	Spans       // all of them
	Gated Spans // those with a gate

	closed atomic.Int32 // len(gates)
	mu     sync.Mutex   // guards gates
	gates  []*Gate
}

// Spans counts commits that have begun and ended.
type Spans struct{ begun, ended atomic.Uint64 }

// Begin comes before a commit shows anything, and End when it has shown all.
func (c *Spans) Begin() { c.begun.Add(1) }

// End follows each Begin.
func (c *Spans) End() { c.ended.Add(1) }

// Mark is a moment, for Calm.
type Mark uint64

// amid is the mark of a moment at which a commit was under way.
const amid Mark = math.MaxUint64

// Mark is the present moment.
func (c *Spans) Mark() Mark {
	if ended := c.ended.Load(); ended == c.begun.Load() {
		return Mark(ended)
	}
	return amid
}

// Calm reports whether no commit was under way at any time since a mark.
func (c *Spans) Calm(since Mark) bool { return Mark(c.begun.Load()) == since }

// Gate is closed while a commit shows keys that belong together.
type Gate struct {
	classes [classes / 64]uint64 // of the keys
	open    chan struct{}
}

// classes is how many classes keys are in, by their hash. A reader waits in vain when its key has the class of another.
const classes = 8192

func classOf(key object.Key) (word int, bit uint64) {
	class := cache.HashOf(key) % classes
	return int(class / 64), 1 << (class % 64)
}

// Close closes a gate on some keys, before their commit. It returns nil for none.
func (c *Commits) Close(keys iter.Seq[object.Key]) (g *Gate) {
	for key := range keys {
		if g == nil {
			g = &Gate{open: make(chan struct{})}
		}
		word, bit := classOf(key)
		g.classes[word] |= bit
	}
	if g != nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.gates = append(c.gates, g)
		c.closed.Add(1)
		c.Gated.Begin()
	}
	return g
}

// Open opens what Close has returned, however the commit has ended.
func (c *Commits) Open(g *Gate) {
	if g == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.gates = slices.DeleteFunc(c.gates, func(other *Gate) bool { return other == g })
	c.closed.Add(-1)
	c.Gated.End()
	close(g.open)
}

// AppendGates appends the gates that are closed on a key, which has just been read.
func (c *Commits) AppendGates(gates []*Gate, key object.Key) []*Gate {
	if c.closed.Load() == 0 {
		return gates
	}
	word, bit := classOf(key)
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, g := range c.gates {
		if g.classes[word]&bit != 0 && !slices.Contains(gates, g) {
			gates = append(gates, g)
		}
	}
	return gates
}

// Wait returns when the gate is open.
func (g *Gate) Wait() { <-g.open }
