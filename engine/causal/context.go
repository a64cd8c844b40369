package causal

import (
	"slices"
)

// Entry means that a context covers every dot of Actor up to and including Time.
type Entry struct {
	Actor
	Time Time
}

// Context is a version vector: the entries of the actors it knows, in the order of Actor.Compare, one per actor. The
// zero value covers nothing. Contexts are immutable: methods that change one return another.
type Context []Entry

// Find returns the position of actor, or where it would be.
func (c Context) Find(actor Actor) (int, bool) {
	if len(c) > 8 {
		return slices.BinarySearchFunc(c, actor, func(e Entry, a Actor) int { return e.Actor.Compare(a) })
	}
	// Almost every context has one to three entries: a scan beats a binary search there.
	for i := range c {
		switch o := c[i].Actor.Compare(actor); {
		case o == 0:
			return i, true
		case o > 0:
			return i, false
		}
	}
	return len(c), false
}

// Covers reports whether the write named by d is part of what c has seen.
func (c Context) Covers(d Dot) bool {
	i, ok := c.Find(d.Actor)
	return ok && c[i].Time >= d.Time
}

// CoversAll reports whether c has seen everything that o has.
func (c Context) CoversAll(o Context) bool {
	i := 0
	for _, e := range o {
		for i < len(c) && c[i].Actor.Compare(e.Actor) < 0 {
			i++
		}
		if i == len(c) || c[i].Actor != e.Actor || c[i].Time < e.Time {
			return false
		}
	}
	return true
}

// Equal reports whether two contexts cover the same. Equal contexts mean equal objects.
func (c Context) Equal(o Context) bool { return slices.Equal(c, o) }

// With returns c extended to cover d.
func (c Context) With(d Dot) Context {
	if c.Covers(d) {
		return c
	}
	return c.AppendWith(make(Context, 0, len(c)+1), d)
}

// AppendWith is With, written to the empty slice dst.
func (c Context) AppendWith(dst Context, d Dot) Context {
	i, ok := c.Find(d.Actor)
	dst = append(dst, c...)
	switch {
	case !ok:
		return slices.Insert(dst, i, Entry(d))
	case dst[i].Time < d.Time:
		dst[i].Time = d.Time
	}
	return dst
}

// Merge returns the least context that covers all that either covers. It returns c or o itself where one is enough.
func (c Context) Merge(o Context) Context {
	if c.CoversAll(o) {
		return c
	}
	if o.CoversAll(c) {
		return o
	}
	out := make(Context, 0, len(c)+len(o))
	i, j := 0, 0
	for i < len(c) && j < len(o) {
		switch order := c[i].Actor.Compare(o[j].Actor); {
		case order < 0:
			out = append(out, c[i])
			i++
		case order > 0:
			out = append(out, o[j])
			j++
		default:
			out = append(out, Entry{Actor: c[i].Actor, Time: max(c[i].Time, o[j].Time)})
			i++
			j++
		}
	}
	out = append(out, c[i:]...)
	return append(out, o[j:]...)
}

// Newest returns the greatest time the context covers, or 0 if it is empty.
func (c Context) Newest() Time {
	var newest Time
	for _, e := range c {
		newest = max(newest, e.Time)
	}
	return newest
}

// PruneAbove is the number of entries up to which a context is never pruned.
const PruneAbove = 50

// Prune drops the oldest entries beyond PruneAbove, if they are before limit and keep returns false for them. A pruned
// dot is not covered, so a stale copy of its write would be applied again. keep must therefore accept the actors
// of all live versions.
func (c Context) Prune(limit Time, keep func(Actor) bool) Context {
	surplus := len(c) - PruneAbove
	if surplus <= 0 {
		return c
	}
	var old []Entry
	for _, e := range c {
		if e.Time < limit && !keep(e.Actor) {
			old = append(old, e)
		}
	}
	slices.SortFunc(old, func(a, b Entry) int { return Dot(a).Compare(Dot(b)) })
	if len(old) > surplus {
		old = old[:surplus]
	}
	return slices.DeleteFunc(slices.Clone(c), func(e Entry) bool { return slices.Contains(old, e) })
}
