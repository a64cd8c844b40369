package serial

import (
	"cmp"
	"slices"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// ballot identifies one period of leadership.
type ballot struct {
	counter uint64
	store   causal.Node
}

func (b ballot) compare(o ballot) int {
	return cmp.Or(cmp.Compare(b.counter, o.counter), cmp.Compare(b.store, o.store))
}

// requestID identifies a request, or one attempt of a transaction. A store's numbers only grow.
type requestID struct {
	store  causal.Node
	number causal.Time
}

// entry is the value of a register. It is immutable once proposed. Everything in it either belongs to one slot or holds
// for all, so entries can be split and combined when a ring change regroups the slots.
type entry struct {
	ballot ballot
	seq    uint64

	// previous holds committed changes that a majority of the stores may not have yet.
	previous []engine.Proposal
	// changes are committed once a majority has accepted this entry. Those of a slot are adjacent.
	changes []engine.Proposal

	intents   []intent
	decisions []decision
	results   []result
	floors    []requestID // of each origin, the id below which requests are refused

	encoded []byte // caches the encoding, if it is set
}

// intent holds changes of a transaction until its home slot has decided, and blocks their slots.
type intent struct {
	txn     requestID
	home    object.Slot
	changes []engine.Proposal
}

// decision records in the home slot that a transaction has committed, until its intents in other slots are resolved.
type decision struct {
	txn   requestID
	home  object.Slot
	slots []object.Slot
}

func (e *entry) compare(o *entry) int {
	if mutant.Breaks("newest-by-number") {
		return cmp.Compare(e.seq, o.seq)
	}
	return cmp.Or(e.ballot.compare(o.ballot), cmp.Compare(e.seq, o.seq))
}

// hasChanges reports whether stores may have to apply changes of the entry.
func (e *entry) hasChanges() bool { return len(e.previous)+len(e.changes) > 0 }

// idle reports whether the entry can stay in a register indefinitely.
func (e *entry) idle() bool {
	return !e.hasChanges() && len(e.intents)+len(e.decisions) == 0 && e.resultBytes() <= shortResult
}

// names reports whether the entry has a change of a key.
func (e *entry) names(key object.Key) bool {
	is := func(p engine.Proposal) bool { return p.Key == key }
	return slices.ContainsFunc(e.previous, is) || slices.ContainsFunc(e.changes, is) ||
		slices.ContainsFunc(e.intents, func(i intent) bool { return slices.ContainsFunc(i.changes, is) })
}

// decided reports whether the entry records that a transaction has committed.
func (e *entry) decided(txn requestID) bool {
	return slices.ContainsFunc(e.decisions, func(d decision) bool { return d.txn == txn })
}

// snapshot returns a copy that shares only the lists of changes.
func (e *entry) snapshot() *entry {
	return &entry{
		ballot: e.ballot, seq: e.seq, previous: e.previous, changes: e.changes, intents: slices.Clone(e.intents),
		decisions: slices.Clone(e.decisions), results: slices.Clone(e.results), floors: slices.Clone(e.floors),
	}
}

// only returns the part of the entry that belongs to some slots.
func (e *entry) only(slots []object.Slot) *entry {
	has := setOf(slots).Has
	part := &entry{
		ballot: e.ballot, seq: e.seq, floors: e.floors,
		previous: changesIn(e.previous, has), changes: changesIn(e.changes, has),
		decisions: slices.DeleteFunc(slices.Clone(e.decisions), func(d decision) bool { return !has(d.home) }),
	}
	for _, i := range e.intents {
		if i.changes = changesIn(i.changes, has); len(i.changes) > 0 {
			part.intents = append(part.intents, i)
		}
	}
	for _, r := range e.results {
		if r = r.only(has); len(r.outcomes) > 0 {
			part.results = append(part.results, r)
		}
	}
	return part
}

// combine adds the entry of other slots.
func (e *entry) combine(o *entry) {
	e.seq = max(e.seq, o.seq)
	e.previous, e.changes = append(e.previous, o.previous...), append(e.changes, o.changes...)
	e.intents, e.decisions = append(e.intents, o.intents...), append(e.decisions, o.decisions...)
	e.results = append(e.results, o.results...)
	for _, floor := range o.floors {
		e.raiseFloor(floor)
	}
}

// register is what an acceptor keeps on disk.
type register struct {
	promised ballot
	accepted *entry // never nil
}

// noEntry is the value of a register that has accepted nothing.
var noEntry = &entry{}
