package serial

import (
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// metaPrefix and a slot's number name its register among the store's metadata.
const metaPrefix = "serial/"

// registers holds the registers of all slots that this node has voted on.
type registers struct {
	store Store
	wake  chan struct{} // signalled when a slot becomes busy

	persisting sync.Mutex // orders the writes to the store, and guards buf
	buf        []byte

	mu    sync.Mutex // guards the fields below
	slots map[object.Slot]*acceptor
	busy  map[object.Slot]*acceptor // those whose entry is not idle
}

// acceptor is this node's state of one slot.
type acceptor struct {
	register
	name    string // in the store
	busy    bool
	written time.Time // when the register last changed
	heard   time.Time // when the holder of the promise last had a vote granted
}

// noEntry is the value of a register that has accepted nothing.
var noEntry = &entry{}

func (all *registers) load(store Store) error {
	all.store, all.wake = store, make(chan struct{}, 1)
	all.slots, all.busy = map[object.Slot]*acceptor{}, map[object.Slot]*acceptor{}
	return store.EachMeta(metaPrefix, func(name string, value []byte) error {
		r, err := decode(value, readRow)
		if err != nil {
			return fmt.Errorf("%w: register %s cannot be decoded", engine.ErrBroken, name)
		}
		all.set(r, time.Now())
		return nil
	})
}

// of returns a slot's acceptor, creating it if needed. mu must be held.
func (all *registers) of(slot object.Slot) *acceptor {
	a := all.slots[slot]
	if a == nil {
		a = &acceptor{register: register{accepted: noEntry}, name: metaPrefix + strconv.Itoa(int(slot))}
		all.slots[slot] = a
	}
	return a
}

// get returns a copy of a slot's acceptor.
func (all *registers) get(slot object.Slot) acceptor {
	all.mu.Lock()
	defer all.mu.Unlock()
	if a := all.slots[slot]; a != nil {
		return *a
	}
	return acceptor{register: register{accepted: noEntry}}
}

// set changes a register in memory. mu must be held.
func (all *registers) set(r row, now time.Time) {
	a, busy := all.of(r.slot), !r.accepted.idle()
	switch {
	case busy && !a.busy:
		all.busy[r.slot] = a
		signal(all.wake)
	case !busy && a.busy:
		delete(all.busy, r.slot)
	}
	a.register, a.busy, a.written = r.register, busy, now
}

// persist appends a slot's current register to the store's log, without syncing that. A large one takes a while, so mu
// is not held meanwhile.
func (all *registers) persist(slot object.Slot) error {
	all.persisting.Lock()
	defer all.persisting.Unlock()
	a := all.get(slot)
	b := appendRow(slices.Grow(all.buf, entryOverhead+a.accepted.size()), row{slot, a.register})
	if cap(b) <= largeEntry {
		all.buf = b[:0]
	}
	return all.store.WriteMeta(a.name, b)
}

// merge adds another acceptor's votes to a register.
func (all *registers) merge(theirs row) error {
	all.mu.Lock()
	all.set(row{theirs.slot, all.of(theirs.slot).join(theirs.register)}, time.Now())
	all.mu.Unlock()
	return all.persist(theirs.slot)
}

func (all *registers) empty() bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	return len(all.slots) == 0
}

func (all *registers) countBusy() int {
	all.mu.Lock()
	defer all.mu.Unlock()
	return len(all.busy)
}

// signal wakes the receiver of a channel with a capacity of one.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
