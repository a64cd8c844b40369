package sim

import (
	"cmp"
	"slices"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
)

// The ordered writes of a key share an actor, so a context also covers proposals that were never committed. Those are
// found by what later proposals ran on, and removed from the history. If one was acknowledged, the checks then miss it.

// proposal is the place of a change in its actor's chain.
type proposal struct {
	follows *change     // the previous change of the key in the same batch, or nil
	last    bool        // no change follows it there
	until   causal.Time // of the key's context after the batch
}

// advanceProposals is called before and after each command, which moves the dots of its batch's earlier edits.
func (w *observer) advanceProposals(access *engine.Access) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for key, c := range w.proposing[access] {
		if edit := access.Edited(key); edit != nil {
			c.proposal.until = edit.Dot().Time
		} else {
			delete(w.proposing, access)
		}
	}
}

// noteProposal links a change to those of its batch. mu must be held.
func (w *observer) noteProposal(access *engine.Access, key object.Key, c *change) {
	if w.proposing[access] == nil {
		w.proposing[access] = map[object.Key]*change{}
	}
	c.proposal = &proposal{follows: w.proposing[access][key], last: true, until: c.dot.Time}
	if before := c.proposal.follows; before != nil {
		before.proposal.last = false
	}
	w.proposing[access][key] = c
}

// dropUncommitted removes the proposals that the final state does not descend from. Those of an actor that was reaped
// stay, unless they were refused.
func (h *history) dropUncommitted(f final) {
	dropped := map[*change]bool{}
	for key, changes := range h.changes {
		committed, actors := map[*change]bool{}, map[causal.Actor]bool{}
		for _, e := range f.of(key).Context {
			actors[e.Actor] = true
			for c := proposalOf(changes, f.of(key).Context, e.Actor); c != nil; {
				committed[c] = true
				c = cmp.Or(c.proposal.follows, proposalOf(changes, c.base, e.Actor))
			}
		}
		h.changes[key] = slices.DeleteFunc(changes, func(c *change) bool {
			dropped[c] = c.proposal != nil && !committed[c] && (actors[c.dot.Actor] || c.refused())
			return dropped[c]
		})
	}
	for _, o := range h.ops {
		o.changes = slices.DeleteFunc(o.changes, func(c *change) bool { return dropped[c] })
	}
}

// proposalOf returns the change that has left an actor's entry in a context, or nil.
func proposalOf(changes []*change, context causal.Context, actor causal.Actor) *change {
	for _, c := range slices.Backward(changes) {
		if p := c.proposal; p != nil && p.last && c.dot.Actor == actor &&
			slices.Contains(context, causal.Entry{Actor: actor, Time: p.until}) {
			return c
		}
	}
	return nil
}

// revisionCell is written by the store after the commands of a proposal have run, where the observer does not see it.
const revisionCell = "\x00v"

// isRevisionBeforeProposal reports whether the store may have replaced a version in that way.
func isRevisionBeforeProposal(changes []*change, v version) bool {
	return v.cell == revisionCell &&
		slices.ContainsFunc(changes, func(c *change) bool { return c.proposal != nil && c.base.Covers(v.dot) })
}

// isRevisionOfProposal reports whether the store has written a version in that way.
func isRevisionOfProposal(changes []*change, v version) bool {
	return v.cell == revisionCell && proposalOf(changes, causal.Context{}.With(v.dot), v.dot.Actor) != nil
}
