package coordinator

import (
	"slices"
	"sync"
	"time"

	"github.com/kindredkv/kindred/engine/object"
)

// side is one of the two ways in which a node writes a slot.
type side uint8

const (
	// leaderless writes enter the local store first, and are replicated afterwards.
	leaderless side = iota
	// ordered writes are computed from the local store, and enter it after a vote: see package serial.
	ordered
)

func (s side) other() side { return 1 - s }

// gate lets only one side at a time use a slot. Otherwise a SET could fall between the run of an INCR and its vote, and
// the two would be concurrent. Any number of users of one side share a slot, and under contention the sides alternate.
//
// Like key locks it is advisory: every wait is bounded, and writes that then overlap are merged.
type gate struct {
	mu      sync.Mutex // guards the fields below
	holders [object.Slots][2]int32
	queued  [2]map[object.Slot]int // counts the waiters
	waiters []*gateWaiter
}

type gateWaiter struct {
	side      side
	slots     []object.Slot
	entered   func(inTime bool)
	timer     *time.Timer
	overtakes bool
	// missedTurn is set once one of its slots was free, but it could not enter. Later waiters stay behind it.
	missedTurn bool
}

// tryEnter enters slots unless the other side holds or awaits one of them. Slots may repeat.
func (g *gate) tryEnter(s side, slots []object.Slot) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	free := !g.held(s.other(), slots) && !g.awaited(s.other(), slots)
	if free {
		g.count(s, slots, 1)
	}
	return free
}

// enter calls entered once it has entered the slots, which it does after patience in any case. A caller that others may
// be waiting for sets overtakes, and then waits for holders only.
func (g *gate) enter(s side, slots []object.Slot, overtakes bool, patience time.Duration, entered func(inTime bool)) {
	g.mu.Lock()
	if !g.held(s.other(), slots) && (overtakes || !g.awaited(s.other(), slots)) {
		g.count(s, slots, 1)
		g.mu.Unlock()
		entered(true)
		return
	}
	defer g.mu.Unlock()
	if g.queued[s] == nil {
		g.queued[s] = map[object.Slot]int{}
	}
	for _, slot := range slots {
		g.queued[s][slot]++
	}
	w := &gateWaiter{side: s, slots: slots, entered: entered, overtakes: overtakes}
	g.waiters = append(g.waiters, w)
	w.timer = time.AfterFunc(patience, func() {
		g.mu.Lock()
		g.admitAndUnlock(false, func(o *gateWaiter) bool { return o == w })
	})
}

// leave undoes an entry, and admits the waiters that it has kept out.
func (g *gate) leave(s side, slots []object.Slot) {
	g.mu.Lock()
	g.count(s, slots, -1)
	if !g.awaited(s.other(), slots) {
		g.mu.Unlock()
		return
	}
	var freed, reserved object.SlotSet
	for _, slot := range slots {
		if g.holders[slot][s] == 0 {
			freed.Add(slot)
		}
	}
	g.admitAndUnlock(true, func(w *gateWaiter) bool {
		for i := 0; w.side == s && w.missedTurn && i < len(w.slots); i++ {
			reserved.Add(w.slots[i])
		}
		if w.side == s || !slices.ContainsFunc(w.slots, freed.Has) {
			return false
		}
		w.missedTurn = true
		return !g.held(s, w.slots) && (w.overtakes || !slices.ContainsFunc(w.slots, reserved.Has))
	})
}

func (g *gate) admitAndUnlock(inTime bool, admits func(*gateWaiter) bool) {
	var admitted []*gateWaiter
	g.waiters = slices.DeleteFunc(g.waiters, func(w *gateWaiter) bool {
		if !admits(w) {
			return false
		}
		admitted = append(admitted, w)
		return true
	})
	for _, w := range admitted {
		w.timer.Stop()
		g.count(w.side, w.slots, 1)
		for _, slot := range w.slots {
			g.queued[w.side][slot]--
			if g.queued[w.side][slot] == 0 {
				delete(g.queued[w.side], slot)
			}
		}
	}
	g.mu.Unlock()
	for _, w := range admitted {
		w.entered(inTime)
	}
}

// users counts the holders of a slot.
func (g *gate) users(s side, slot object.Slot) int32 {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.holders[slot][s]
}

// The remaining methods need mu.

func (g *gate) count(s side, slots []object.Slot, by int32) {
	for _, slot := range slots {
		g.holders[slot][s] += by
	}
}

func (g *gate) held(by side, slots []object.Slot) bool {
	return slices.ContainsFunc(slots, func(slot object.Slot) bool { return g.holders[slot][by] > 0 })
}

func (g *gate) awaited(by side, slots []object.Slot) bool {
	return len(g.waiters) > 0 &&
		slices.ContainsFunc(slots, func(slot object.Slot) bool { return g.queued[by][slot] > 0 })
}
