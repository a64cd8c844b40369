package serial

import (
	"slices"
	"time"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// row is the register of some slots. Paxos runs for each slot on its own: a row is only a short way to write that their
// votes have been the same.
type row struct {
	slots []object.Slot // sorted and immutable
	register

	written time.Time // when the register last changed
	heard   time.Time // when the holder of the promise last had a vote granted
	name    string    // in the store; empty until the row is stored with these slots
	header  []byte    // the encoding of slots, if name is set

	applied bool // the local store has the entry's changes, except for its intents and missing
	missing []object.Slot
	closed  bool      // no leader can decide the entry before RING ACCEPT-LOSS
	byKey   changeSet // see unapplied
	later   changeSet // those of a later entry, or nil: see learn.go
	mark    uint32    // of the slots that the entry changes
}

// partition is rows without common slots.
type partition struct {
	of      [object.Slots]*row // nil for a slot without votes
	changed []*row             // not yet stored; may have duplicates
}

// all yields the rows in the order of their first slots.
func (p *partition) all(yield func(*row) bool) {
	for slot, r := range &p.of {
		if r != nil && int(r.slots[0]) == slot && !yield(r) {
			return
		}
	}
}

func (p *partition) set(r *row, to register) {
	if r.accepted != to.accepted {
		r.applied, r.closed, r.byKey, r.later = false, false, nil, nil
	}
	r.register, p.changed = to, append(p.changed, r)
}

// add adds a row, in place of whatever has had its slots.
func (p *partition) add(slots []object.Slot, to register) *row {
	r := &row{slots: slots}
	for _, slot := range slots {
		p.of[slot] = r
	}
	p.set(r, to)
	return r
}

// isolate splits rows until some have exactly the given slots, which must be sorted, and returns those.
func (p *partition) isolate(slots []object.Slot) (inside []*row) {
	first := p.of[slots[0]]
	if first != nil && len(first.slots) == len(slots) &&
		(&first.slots[0] == &slots[0] || slices.Equal(first.slots, slots)) {
		first.slots = slots // which makes the next comparison quick
		return p.of[slots[0] : slots[0]+1]
	}
	shared := map[*row][]object.Slot{}
	for run := range runsOf(slots, func(slot *object.Slot) *row { return p.of[*slot] }) {
		r := p.of[run[0]]
		if shared[r] == nil {
			inside = append(inside, r)
		}
		shared[r] = append(shared[r], run...)
	}
	for i, r := range inside {
		switch part := shared[r]; {
		case r == nil:
			inside[i] = p.add(part, register{accepted: noEntry})
		case len(part) < len(r.slots):
			inside[i] = p.add(part, register{r.promised, r.accepted.only(part)})
			r.slots = slices.DeleteFunc(slices.Clone(r.slots), func(slot object.Slot) bool { return p.of[slot] != r })
			r.name = ""
			p.set(r, register{r.promised, r.accepted.only(r.slots)})
			if mutant.Breaks("split-drops-entry") {
				r.accepted = noEntry
			}
		}
	}
	return inside
}

// merge adds another acceptor's votes: each slot gets the higher promise and the later entry.
func (p *partition) merge(theirs row) {
	for _, r := range p.isolate(theirs.slots) {
		joined := r.register
		if theirs.promised.compare(r.promised) > 0 {
			joined.promised = theirs.promised
		}
		if theirs.accepted.compare(r.accepted) > 0 {
			joined.accepted = theirs.accepted.only(r.slots)
		}
		p.set(r, joined)
	}
}

// promiseOf returns the highest promise of some rows. It is closed if any of them is.
func promiseOf(rows []*row) (highest ballot) {
	closed := false
	for _, r := range rows {
		closed = closed || r.promised.closed()
		if r.promised.compare(highest) > 0 {
			highest = r.promised
		}
	}
	if closed && !highest.closed() {
		return highest.nextEpoch()
	}
	return highest
}
