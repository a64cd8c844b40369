package sim

import (
	"cmp"
	"slices"
	"testing"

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
		committed, actors, recalled := map[*change]bool{}, map[causal.Actor]bool{}, recalledActors(changes)
		for _, e := range f.of(key).Context {
			actors[e.Actor] = true
			for c := proposalOf(changes, f.of(key).Context, e.Actor); c != nil; {
				committed[c] = true
				c = cmp.Or(c.proposal.follows, proposalOf(changes, c.base, e.Actor))
			}
		}
		h.changes[key] = slices.DeleteFunc(changes, func(c *change) bool {
			reaped := !actors[c.dot.Actor] || (recalled[c.dot.Actor] && !f.of(key).Context.Covers(c.dot))
			dropped[c] = c.proposal != nil && !committed[c] && (!reaped || c.refused())
			return dropped[c]
		})
	}
	for _, o := range h.ops {
		o.changes = slices.DeleteFunc(o.changes, func(c *change) bool { return dropped[c] })
	}
}

// recalledActors returns the actors that a client's token has added to a context. If they had been reaped, the token
// lacks their later changes.
func recalledActors(changes []*change) map[causal.Actor]bool {
	recalled := map[causal.Actor]bool{}
	for _, c := range changes {
		for _, e := range c.token {
			if !slices.ContainsFunc(c.base, func(had causal.Entry) bool { return had.Actor == e.Actor }) {
				recalled[e.Actor] = true
			}
		}
	}
	return recalled
}

// A value is deleted by an ordered write, and a token from before the deletion is used after the tombstone is reaped.
func TestATokenRecallsAReapedActor(t *testing.T) {
	for _, wasReaped := range []bool{true, false} {
		s, a, b := newScript("r"), at(1, 10), at(2, 30)
		set, del, resolve := wrote(a, "old"), wrote(at(1, 20), "", valueAt(a)), wrote(b, "new", valueAt(a))
		del.base, resolve.token = causal.Context{}.With(a), causal.Context{}.With(a)
		var want []string
		if !wasReaped { // the deletion was lost
			resolve.base, want = del.base, []string{"acknowledged and never run"}
		}
		for _, c := range []*change{set, del, resolve} {
			c.proposal = &proposal{last: true, until: c.dot.Time}
			s.op(acknowledged, changes, c)
		}
		f := final{"r": left(map[causal.Dot]string{b: "new"}, a)}
		s.h.dropUncommitted(f)
		expect(t, checkDurability(s.h, f), want...)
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
