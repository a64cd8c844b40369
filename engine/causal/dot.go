package causal

import "cmp"

// Node is the id of a store, chosen at random when the store is created. A wiped machine gets a new id, so it is never
// assumed to know the writes that it lost.
type Node uint64

// Actor issues dots for one key. It is a store and the epoch (Birth) under which that store writes the key.
type Actor struct {
	Node  Node
	Birth Time
}

// Compare orders actors by node, then birth.
func (a Actor) Compare(b Actor) int {
	if c := cmp.Compare(a.Node, b.Node); c != 0 {
		return c
	}
	return cmp.Compare(a.Birth, b.Birth)
}

// Dot uniquely identifies a write.
type Dot struct {
	Actor
	Time Time
}

// Compare orders dots newest last: by time, then actor. It is the order that decides which of several concurrent
// values is shown, and it is the same on every node.
func (d Dot) Compare(e Dot) int {
	if c := cmp.Compare(d.Time, e.Time); c != 0 {
		return c
	}
	return d.Actor.Compare(e.Actor)
}
