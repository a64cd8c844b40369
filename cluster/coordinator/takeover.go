package coordinator

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// takeover holds up what goes by what its keys hold while slots come to this node from another coordinator: what that
// one has begun, or has let steps begin, is to be over, or two clients could get one lock. Blind writes and reads go
// on.
type takeover struct {
	under atomic.Int32 // takeovers that are not over

	mu      sync.Mutex // guards waiting
	waiting []func()
}

// begin has commands wait until end is called, or longest is over. They go on by themselves: the caller of end may hold
// locks that they need, and a command that ends may call it, too.
func (t *takeover) begin(longest time.Duration) (end func()) {
	t.under.Add(1)
	var once sync.Once
	end = func() {
		once.Do(func() {
			if t.under.Add(-1) == 0 {
				go t.resume()
			}
		})
	}
	time.AfterFunc(longest, end)
	return end
}

func (t *takeover) resume() {
	t.mu.Lock()
	waiting := t.waiting
	t.waiting = nil
	t.mu.Unlock()
	for _, resume := range waiting {
		resume()
	}
}

// wait has resume called when all takeovers are over. It reports false when there are none.
func (t *takeover) wait(resume func()) bool {
	if t.under.Load() == 0 {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.under.Load() == 0 {
		return false
	}
	t.waiting = append(t.waiting, resume)
	return true
}

// TakeOver notes that slots come to this node from another coordinator. Over is to be called when the commands of that
// are over. This node waits for it as long as longest.
func (c *Coordinator) TakeOver(longest time.Duration) (over func()) {
	if mutant.TakesOverAtOnce {
		return func() {}
	}
	return c.takeover.begin(longest)
}

// takesOver reports whether a slot may just have come to this node. What other nodes send here since they have yet to
// hear of its coordinator is part of what that waits for.
func (c *Coordinator) takesOver(slot object.Slot) bool {
	return c.takeover.under.Load() > 0 && c.Leads(slot)
}

// waitTakeover has commands wait if one of them goes by what its keys hold, and writes. It reports false when they need
// not.
func (c *Coordinator) waitTakeover(commands []*Command, done func()) bool {
	if c.takeover.under.Load() == 0 {
		return false
	}
	for _, command := range commands {
		if command.Mode&(Read|Write) == Read|Write && c.takesOver(command.Slot) {
			return c.takeover.wait(func() {
				c.running.goOn(commands, done, func() {
					callIfFinished(c.execute(commands, done), done)
				})
			})
		}
	}
	return false
}
