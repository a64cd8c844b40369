package coordinator

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// takeover blocks read-modify-write commands while this node takes slots over. The previous coordinator's writes, and
// the transactions that it granted locks to, must finish first, or two clients could both win SET NX. Blind writes and
// reads proceed.
type takeover struct {
	active atomic.Int32 // takeovers in progress

	mu      sync.Mutex // guards waiting
	waiting []func()
}

// begin blocks commands until end is called or longest has passed. They resume on a new goroutine: the caller of end
// may hold locks that they need, and may itself be a finishing command.
func (t *takeover) begin(longest time.Duration) (end func()) {
	t.active.Add(1)
	var once sync.Once
	end = func() {
		once.Do(func() {
			if t.active.Add(-1) == 0 {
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

// wait calls resume when all takeovers have ended. It returns false if none is in progress.
func (t *takeover) wait(resume func()) bool {
	if t.active.Load() == 0 {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.active.Load() == 0 {
		return false
	}
	t.waiting = append(t.waiting, resume)
	return true
}

// TakeOver starts a takeover of slots from another coordinator. The caller calls over when that coordinator's commands
// have finished. The takeover ends by itself after longest.
func (c *Coordinator) TakeOver(longest time.Duration) (over func()) {
	if mutant.TakesOverAtOnce {
		return func() {}
	}
	return c.takeover.begin(longest)
}

// takesOver reports whether a slot may just have moved to this node. Other slots are not blocked: commands that peers
// send here because they do not know the new coordinator yet are among those that it waits for.
func (c *Coordinator) takesOver(slot object.Slot) bool {
	return c.takeover.active.Load() > 0 && c.Coordinates(slot)
}

// waitTakeover delays a batch with a read-modify-write command on a slot being taken over. It returns false if the
// batch need not wait.
func (c *Coordinator) waitTakeover(commands []*Command, done func()) bool {
	if c.takeover.active.Load() == 0 {
		return false
	}
	for _, command := range commands {
		if command.Mode&(Read|Write) == Read|Write && c.takesOver(command.Slot) {
			return c.takeover.wait(func() {
				c.running.resume(commands, done, func() {
					callIfFinished(c.execute(commands, done), done)
				})
			})
		}
	}
	return false
}
