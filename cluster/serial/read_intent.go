package serial

import (
	"bytes"
	"slices"

	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// Leaderless reads know of a transaction's writes only once those have votes. If a slot that it has only read were
// released sooner, a client could change that slot, which orders it after the transaction, and then miss those writes.
// So such a slot gets a read intent: one that blocks it like any other, but changes nothing.

var noChange = object.Append(nil, &object.Object{})

// needsReadIntents reports whether leaderless reads could miss a write of the attempt.
func (a *attempt) needsReadIntents() bool {
	ordinary := func(change engine.Proposal) bool { return a.s.isOrdinary(change.Key) }
	return slices.ContainsFunc(a.Changes, ordinary) && a.s.Peers.AllSpeak(transport.VersionReadIntents) &&
		!mutant.Breaks("releases-reads-early")
}

// readIntents returns one for each slot of a part that has no change.
func (p *part) readIntents(changes []engine.Proposal) (intents []engine.Proposal) {
	covered := setOf(slotsOf(changes))
	for _, key := range p.keys {
		if slot := key.Slot(); !covered.Has(slot) {
			covered.Add(slot)
			intents = append(intents, engine.Proposal{Key: key, Slot: slot, Encoding: noChange})
		}
	}
	return intents
}

func isReadIntent(p engine.Proposal) bool { return !p.IsDelta && bytes.Equal(p.Encoding, noChange) }

// writes returns the changes without the read intents.
func (i intent) writes() []engine.Proposal {
	if !slices.ContainsFunc(i.changes, isReadIntent) {
		return i.changes
	}
	return slices.DeleteFunc(slices.Clone(i.changes), isReadIntent)
}
