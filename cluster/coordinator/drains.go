package coordinator

import (
	"sync"
	"sync/atomic"

	"github.com/kindredkv/kindred/engine/object"
)

// drains delays a lock grant until the writes of its slots that were planned before it have run. Later writes have seen
// the lock, and do not delay it: a busy slot always has some. InFlight does the same, but is too large for each slot.
type drains struct {
	// slots has two numbers for each slot. The low half counts the writes that have been planned and have not run yet.
	// The high half is the epoch, which each waiter advances.
	slots [object.Slots]atomic.Uint64

	mu      sync.Mutex // guards waiting, the drains in it, and changes of epochs
	waiting map[object.Slot][]slotDrain
}

const epochShift = 32

// drain is a waiter.
type drain struct {
	left int // the sum over its slots
	done func()
}

// slotDrain is a waiter's part in one slot.
type slotDrain struct {
	of    *drain
	epoch uint32 // it waits for the writes of earlier epochs
	left  int    // how many of those have not run; above 0
}

// await calls done when the writes that are planned in some slots have run. Slots may repeat.
func (d *drains) await(slots []object.Slot, done func()) {
	w := &drain{done: done}
	d.mu.Lock()
	if d.waiting == nil {
		d.waiting = map[object.Slot][]slotDrain{}
	}
	for _, slot := range slots {
		state := d.slots[slot].Add(1 << epochShift)
		if planned := int(uint32(state)); planned > 0 {
			w.left += planned
			d.waiting[slot] = append(d.waiting[slot], slotDrain{w, uint32(state >> epochShift), planned})
		}
	}
	idle := w.left == 0
	d.mu.Unlock()
	if idle {
		done()
	}
}

// plan counts the writes among commands that are about to run.
func (d *drains) plan(commands ...*Command) {
	for _, c := range commands {
		if c.Mode&Write != 0 {
			c.epoch = uint32(d.slots[c.Slot].Add(1) >> epochShift)
		}
	}
}

// unplan undoes plan for commands that have run or never will.
func (d *drains) unplan(commands ...*Command) {
	for _, c := range commands {
		if c.Mode&Write == 0 {
			continue
		}
		if epoch := uint32(d.slots[c.Slot].Add(^uint64(0)) >> epochShift); epoch != c.epoch {
			d.countDown(c.Slot, c.epoch, epoch)
		}
	}
}

// countDown tells the waiters that have counted a write that it has run. Those are the ones that arrived between the
// epochs in which it was planned and unplanned. Epochs wrap around.
func (d *drains) countDown(slot object.Slot, planned, unplanned uint32) {
	var over []func()
	d.mu.Lock()
	rest := d.waiting[slot][:0]
	for _, w := range d.waiting[slot] {
		if int32(w.epoch-planned) > 0 && int32(unplanned-w.epoch) >= 0 {
			w.left--
			if w.of.left--; w.of.left == 0 {
				over = append(over, w.of.done)
			}
		}
		if w.left > 0 {
			rest = append(rest, w)
		}
	}
	if d.waiting[slot] = rest; len(rest) == 0 {
		delete(d.waiting, slot)
	}
	d.mu.Unlock()
	for _, done := range over {
		done()
	}
}
