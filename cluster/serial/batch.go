package serial

import (
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/journal"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// batch is the requests that share a round of votes.
type batch struct {
	*term
	requests []*pending
	toRun    []*pending // not yet among requests
	size     int        // of their arguments and changes

	needsEntry bool // otherwise the ballot is only confirmed
	changes    []engine.Proposal
	journaled  [][]engine.Proposal // those that no origin adds to its journal, by run or entry
	newest     causal.Time         // no change or new intent is later
	runs       []*commandRun
	entered    []object.Slot // see handOver
	round      *round        // nil until it is proposed
	then       func()        // if set, it is called when the batch has ended
}

// A batch takes no more requests beyond these limits.
const maxBatchRequests, maxBatchBytes = 512, largeEntry

func (b *batch) full() bool {
	return len(b.requests)+len(b.toRun) >= maxBatchRequests || b.size >= maxBatchBytes
}

func (b *batch) add(p *pending) {
	b.size += p.size()
	addAll(&b.changing, p.slots)
	if p.op == opRun && p.run == nil {
		b.toRun = append(b.toRun, p)
		return
	}
	addAll(&b.blocked, p.slots) // the batch's commands would not see its changes
	if p.op == opRun {
		b.release(p.lock)
		b.addRun(p.run)
		b.addResult(p, p.run.commands, p.run.Changes)
	} else {
		p.outcome = b.transition(p)
		if p.op == opOutcome && mutant.Breaks("outcome-not-confirmed") {
			b.fail(p.outcome, p)
			return
		}
		b.requests = append(b.requests, p)
	}
}

func (b *batch) addChanges(changes []engine.Proposal, journaled bool) {
	b.needsEntry, b.size = b.needsEntry || len(changes) > 0, b.size+sizeOf(changes)
	if len(b.changes) == 0 {
		b.changes = slices.Clip(changes)
	} else {
		b.changes = append(b.changes, changes...)
	}
	if journaled && b.s.Journal.On() {
		b.journaled = append(b.journaled, changes)
	}
}

// propose makes the results of a batch valid. It commits an entry, or confirms that the latest still is the latest.
func (t *term) propose(b *batch) {
	s, q := t.s, voteRequest{phase: phaseConfirm, newest: b.newest}
	t.batch, t.entryDue, t.roundDue, t.quietTicks = b, false, false, 0
	for _, p := range b.requests {
		exclusive := t.exclusive(p.request)
		b.needsEntry = b.needsEntry || (!exclusive && len(t.state.previous) > 0)
		for i := 0; exclusive && i < len(p.slots); i++ {
			if slot := p.slots[i]; !t.current.Has(slot) && (i == 0 || slot != p.slots[i-1]) {
				q.compare = append(q.compare, slot)
			}
		}
	}
	t.state.trim(t.view, t.finished, 2*s.timeout())
	clear(t.finished)
	if b.needsEntry {
		t.state.seq++
		q.phase, q.entry = phaseAccept, t.state.snapshot()
		q.entry.changes = b.changes
	}
	r, offset := t.newRound(q), s.clock.offset(b.newest)
	b.round, r.own.hasPrevious, r.limited = r, !t.behind, len(b.requests)+len(t.unsettled) > 0
	r.patient = len(b.requests) > 0 && !slices.ContainsFunc(b.requests, func(p *pending) bool { return !p.local })
	switch {
	case !b.needsEntry && mutant.Breaks("read-not-confirmed"):
		t.post(func() { b.committed(r, nil) })
		return
	case s.clock.jumped(offset) && len(t.Replicas) > 1 && !mutant.Breaks("votes-first-after-jump"):
		r.order = votesLast
		s.start(func() { _ = s.Store.Sync() }) // the own vote would have, and it notices a failure
	case s.ordinary && len(b.changes) > 0 && t.anyPairIsQuorum():
		r.order = votesFirst
	}
	if mutant.Breaks("applies-before-majority") {
		b.apply(func([]object.Slot, error) {})
	}
	r.start(func(err error) {
		if err != nil {
			if r.rejected() && len(b.requests) > 0 {
				b.journaled = nil // no store has them, and a leader that adopts them adds them to its own journal
			}
			t.post(b.lost)
			return
		}
		s.clock.accept(offset)
		b.apply(func(missing []object.Slot, err error) {
			if err != nil {
				t.post(b.lost)
			} else {
				t.post(func() { b.committed(r, missing) })
			}
		})
	})
}

// apply writes the committed changes to the local store. It may be called outside of an event.
func (b *batch) apply(done func(missing []object.Slot, err error)) {
	if len(b.changes) == 0 {
		done(nil, nil)
		return
	}
	if entered := b.s.enter(); !entered {
		done(nil, engine.ErrClosed)
		return
	}
	defer b.s.leave()
	a := b.s.newApplication(b.s.Self)
	a.first = true
	a.add(b.changes, true)
	if authors := b.authors(); authors != nil {
		for i := range a.slots {
			a.slots[i].Origin = authors[a.slots[i].Slot]
		}
	}
	a.start(b.Slots[0], done)
}

// authors returns, for client tracking, who alone has used each slot. It is nil if nobody needs that.
func (b *batch) authors() map[object.Slot]uint64 {
	if !slices.ContainsFunc(b.requests, func(p *pending) bool { return p.by != 0 }) {
		return nil
	}
	authors := map[object.Slot]uint64{}
	for _, p := range b.requests {
		for _, slot := range p.slots {
			if other, used := authors[slot]; !used {
				authors[slot] = p.by
			} else if other != p.by {
				authors[slot] = 0
			}
		}
	}
	return authors
}

// lost ends the term after a failed round. A later leader may yet commit the entry.
func (b *batch) lost() {
	why := statusNotDone
	if b.needsEntry {
		why = statusUnknown
	}
	if b.s.ordinary {
		b.journal(journal.Omitted) // an acceptor may have applied them
	}
	b.term.batch = nil
	b.end()
	b.leaveGate()
	b.fail(why, b.requests...)
	b.finish()
}

// finish lets the term go on after the batch.
func (b *batch) finish() {
	switch t := b.term; {
	case t.ended:
	case t.deposed:
		t.end()
	default:
		if len(t.queue) > 0 || t.entryDue || t.roundDue {
			t.schedule()
		}
		t.watch()
	}
	if b.then != nil {
		b.then()
	}
}

func (b *batch) leaveGate() {
	if len(b.entered) > 0 {
		b.s.leaveGate(b.entered)
	}
}

func (b *batch) journal(kind journal.Kind) {
	if !b.s.Journal.On() {
		return
	}
	for _, together := range b.journaled {
		for changes := range bySlot(together) {
			b.s.Journal.AddProposals(kind, changes)
		}
	}
}

// committed ends a batch whose round is won. missing has the slots whose new changes the local store could not apply.
func (b *batch) committed(r *round, missing []object.Slot) {
	t := b.term
	t.batch, t.changing = nil, object.SlotSet{}
	for slot := range r.equalSlots {
		t.current.Add(slot)
	}
	if len(b.changes) > 0 {
		t.s.noteApplied(t.Slots[0], r.own.entry, slices.Concat(missing, r.ownMissing()))
	}
	b.journal(journal.Written)
	for _, run := range b.runs {
		t.s.Store.LogProposed(run.Proposed)
		t.s.PublishEvents(run.events)
	}
	offered := r.order == votesFirst || len(b.changes) == 0 // whether the acceptors were to apply all changes
	if b.needsEntry {
		t.carry(b.changes, offered, append(missing, r.missing()...))
	}
	t.updateBlocked()
	b.leaveGate()
	earlier := t.unsettled
	t.unsettled = nil
	for _, p := range earlier {
		t.settle(p, true)
	}
	for _, p := range b.requests {
		t.settle(p, offered)
	}
	b.finish()
}

// carry keeps those changes for the next entry that are not known to be in a majority of the stores.
func (t *term) carry(changes []engine.Proposal, offered bool, stuck []object.Slot) {
	if mutant.Breaks("drops-missing-changes") {
		stuck = nil
	}
	t.stuck, t.behind = object.SlotSet{}, len(stuck) > 0
	addAll(&t.stuck, stuck)
	if offered {
		changes = changesIn(changes, t.stuck.Has)
	}
	if len(stuck) == 0 {
		t.state.previous, t.offers = changes, 0
		return
	}
	t.state.previous = append(changesIn(t.state.previous, t.stuck.Has), changes...)
	t.abandonLost()
	t.offers++
	seq := t.state.seq
	time.AfterFunc(t.s.backoff(t.offers), func() {
		t.post(func() {
			t.entryDue = t.entryDue || t.state.seq == seq
			t.step()
		})
	})
}

// settle answers a committed request, unless ordinary reads, which see only the stores, could still miss its changes.
func (t *term) settle(p *pending, offered bool) {
	stuck := t.behind && hasAny(&t.stuck, p.slots)
	switch {
	case p.outcome != statusOK || !p.writesStores() || (p.op != opApply && t.exclusive(p.request)),
		p.op == opApply && t.exclusive(&request{changes: p.wrote}):
		t.answer(p, response{status: p.outcome})
	case (offered && !stuck) || mutant.Breaks("replies-before-stores"):
		t.replicate(p)
	case stuck && time.Now().After(p.deadline):
		t.fail(statusUnderReplicated, p)
	default:
		t.unsettled, t.entryDue = append(t.unsettled, p), t.entryDue || !stuck
	}
}
