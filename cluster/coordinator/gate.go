package coordinator

import (
	"slices"
	"sync"
	"time"

	"github.com/kindredkv/kindred/engine/object"
)

// Side is one of the ways in which a node writes a slot.
type Side uint8

const (
	// Leaderless writes enter the local store first, and are replicated afterwards.
	Leaderless Side = iota
	// Ordered writes are computed from the local store, and enter it after a vote: see package serial.
	Ordered
	// Serial writes are like ordered ones, but have their own votes. They need the gate only for keys that the other
	// sides may write.
	Serial
	sides
)

// Gate lets only one side at a time use a slot. Otherwise a SET could fall between the run of an INCR and its vote, and
// the two would be concurrent. Any number of users of one side share a slot, and under contention the sides take turns.
//
// Like key locks it is advisory: every wait is bounded, and writes that then overlap are merged.
type Gate struct {
	mu      sync.Mutex // guards the fields below
	holders [object.Slots][sides]int32
	queued  map[object.Slot][sides]int32 // counts the waiters
	waiters []*gateWaiter
}

type gateWaiter struct {
	side      Side
	slots     []object.Slot
	entered   func(inTime bool)
	timer     *time.Timer
	overtakes bool
	// missedTurn is set once one of its slots was free, but it could not enter. Later waiters stay behind it.
	missedTurn bool
	// overtaken is when MayOvertake first let a caller pass it.
	overtaken time.Time
}

// maxOvertaking is for how long callers of MayOvertake may pass a waiter. A transaction that holds a slot can thus add
// keys of it, although the waiter is waiting for that transaction.
const maxOvertaking = 10 * time.Millisecond

// TryEnter enters slots unless another side holds or awaits one of them. Slots may repeat.
func (g *Gate) TryEnter(s Side, slots []object.Slot) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	free := !g.heldByOthers(s, slots) && !g.awaitedByOthers(s, slots)
	if free {
		g.count(s, slots, 1)
	}
	return free
}

// Enter calls entered once it has entered the slots, which it does after patience in any case. A caller that others may
// be waiting for sets overtakes, and then waits for holders only.
func (g *Gate) Enter(s Side, slots []object.Slot, overtakes bool, patience time.Duration, entered func(inTime bool)) {
	g.mu.Lock()
	if !g.heldByOthers(s, slots) && (overtakes || !g.awaitedByOthers(s, slots)) {
		g.count(s, slots, 1)
		g.mu.Unlock()
		entered(true)
		return
	}
	defer g.mu.Unlock()
	w := &gateWaiter{side: s, slots: slots, entered: entered, overtakes: overtakes}
	g.countWaiter(w, 1)
	g.waiters = append(g.waiters, w)
	w.timer = time.AfterFunc(patience, func() {
		g.mu.Lock()
		g.admitAndUnlock(false, func(o *gateWaiter) bool { return o == w })
	})
}

// MayOvertake reports whether a caller may go on to Enter with overtakes. Overlapping callers would otherwise keep
// their side's turn forever. One that may not must release what it holds before it waits.
func (g *Gate) MayOvertake(s Side, slots []object.Slot) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.awaitedByOthers(s, slots) {
		return true
	}
	var wanted object.SlotSet
	for _, slot := range slots {
		wanted.Add(slot)
	}
	now := time.Now()
	for _, w := range g.waiters {
		switch {
		case w.side == s || !slices.ContainsFunc(w.slots, wanted.Has):
		case w.overtaken.IsZero():
			w.overtaken = now
		case now.Sub(w.overtaken) > maxOvertaking:
			return false
		}
	}
	return true
}

// Leave undoes an entry, and admits the waiters that it has kept out.
func (g *Gate) Leave(s Side, slots []object.Slot) {
	g.mu.Lock()
	g.count(s, slots, -1)
	if !g.awaitedByOthers(s, slots) {
		g.mu.Unlock()
		return
	}
	var freed object.SlotSet
	for _, slot := range slots {
		if g.holders[slot][s] == 0 {
			freed.Add(slot)
		}
	}
	var closedTo [sides]object.SlotSet // by earlier waiters that have missed their turn
	g.admitAndUnlock(true, func(w *gateWaiter) bool {
		if w.side != s && slices.ContainsFunc(w.slots, freed.Has) {
			w.missedTurn = true
			behind := !w.overtakes && slices.ContainsFunc(w.slots, closedTo[w.side].Has)
			if !behind && !g.heldByOthers(w.side, w.slots) {
				return true
			}
		}
		for other := range sides {
			for i := 0; w.missedTurn && other != w.side && i < len(w.slots); i++ {
				closedTo[other].Add(w.slots[i])
			}
		}
		return false
	})
}

// Holds reports whether a side has entered one of the slots.
func (g *Gate) Holds(s Side, slots []object.Slot) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.ContainsFunc(slots, func(slot object.Slot) bool { return g.holders[slot][s] > 0 })
}

// Delays reports whether another side waits for one of the slots.
func (g *Gate) Delays(s Side, slots []object.Slot) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.awaitedByOthers(s, slots)
}

// force enters slots at once, whoever holds them.
func (g *Gate) force(s Side, slots []object.Slot) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.count(s, slots, 1)
}

// voters counts the holders of a slot whose writes need a vote.
func (g *Gate) voters(slot object.Slot) int32 {
	g.mu.Lock()
	defer g.mu.Unlock()
	return sumExcept(Leaderless, g.holders[slot])
}

// The remaining methods need mu.

// admitAndUnlock asks about each waiter in order, when those admitted before it have entered.
func (g *Gate) admitAndUnlock(inTime bool, admits func(*gateWaiter) bool) {
	var admitted []*gateWaiter
	g.waiters = slices.DeleteFunc(g.waiters, func(w *gateWaiter) bool {
		if !admits(w) {
			return false
		}
		w.timer.Stop()
		g.count(w.side, w.slots, 1)
		g.countWaiter(w, -1)
		admitted = append(admitted, w)
		return true
	})
	g.mu.Unlock()
	for _, w := range admitted {
		w.entered(inTime)
	}
}

func (g *Gate) count(s Side, slots []object.Slot, by int32) {
	for _, slot := range slots {
		g.holders[slot][s] += by
	}
}

func (g *Gate) countWaiter(w *gateWaiter, by int32) {
	if g.queued == nil {
		g.queued = map[object.Slot][sides]int32{}
	}
	for _, slot := range w.slots {
		counts := g.queued[slot]
		counts[w.side] += by
		g.queued[slot] = counts
		if counts == [sides]int32{} {
			delete(g.queued, slot)
		}
	}
}

func (g *Gate) heldByOthers(s Side, slots []object.Slot) bool {
	return slices.ContainsFunc(slots, func(slot object.Slot) bool { return sumExcept(s, g.holders[slot]) > 0 })
}

func (g *Gate) awaitedByOthers(s Side, slots []object.Slot) bool {
	return len(g.waiters) > 0 &&
		slices.ContainsFunc(slots, func(slot object.Slot) bool { return sumExcept(s, g.queued[slot]) > 0 })
}

// sumExcept sums the counts of all sides but one.
func sumExcept(s Side, counts [sides]int32) int32 {
	return counts[Leaderless] + counts[Ordered] + counts[Serial] - counts[s]
}
