package sim

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zeebo/xxh3"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// violation is one breach of an invariant.
type violation struct {
	key  string
	text string
}

func (v violation) String() string { return v.key + ": " + v.text }

// final is the converged state of each key; a key without an entry is on no replica.
type final map[string]*object.Object

func (f final) of(key string) *object.Object {
	if o := f[key]; o != nil {
		return o
	}
	return &object.Object{}
}

// checkDurability checks that no acknowledged write is lost and no removed value is resurrected, so that the final
// siblings are the causally maximal writes. A change took effect if the final context covers its dot. The rules are:
//
//   - An acknowledged command has a change that took effect or was reaped with a tombstone (see reaped).
//   - Every version that such a change wrote is alive, or was removed by a change that saw it and also took effect.
//   - Every live version was written, with that payload, by a change that took effect, and was removed by none.
//
// Removals are derived from the objects that commands ran on, not from contexts: a store whose context wrongly covers a
// write drops it without any command having seen it.
func checkDurability(h *history, f final) (out []violation) {
	gone := map[string]map[*change]bool{}
	for key, changes := range h.changes {
		gone[key] = reaped(changes, f.of(key))
		out = append(out, checkKey(key, changes, f.of(key), gone[key])...)
	}
	for _, op := range h.ops {
		if v := checkOutcome(op, f.of(op.key), gone[op.key]); v != "" {
			out = append(out, violation{op.key, v})
		}
	}
	for key, o := range f {
		if h.changes[key] == nil && len(o.Context) > 0 && key[:1] != account {
			out = append(out, violation{key, "is held and was never written"})
		}
	}
	return out
}

func checkKey(key string, changes []*change, o *object.Object, gone map[*change]bool) (out []violation) {
	written, killer := map[version]*change{}, map[version]*change{}
	dots := map[causal.Dot]*change{}
	for _, c := range changes {
		if other := dots[c.dot]; other != nil {
			out = append(out, violation{key, fmt.Sprintf("two changes have one dot: %s and %s", other, c)})
		}
		dots[c.dot] = c
		took := o.Context.Covers(c.dot)
		if !took && !gone[c] {
			continue
		}
		for v := range c.wrote {
			if took {
				written[v] = c
			}
		}
		for _, v := range c.killed {
			if took || c.acknowledged() {
				killer[v] = c
			}
		}
	}
	for v, c := range written {
		if !alive(o, v) && killer[v] == nil && !isRevisionBeforeProposal(changes, v) {
			out = append(out, violation{key, fmt.Sprintf("%s is lost, nothing that had seen it removed it: %s", v, c)})
		}
	}
	for cell := range o.From("") {
		for i := range cell.Versions {
			v := version{cell.Name, cell.Versions[i].Dot}
			switch c := written[v]; {
			case c == nil && isRevisionOfProposal(changes, v):
			case c == nil:
				out = append(out, violation{key, fmt.Sprintf("%s is alive and nobody wrote it", v)})
			case c.wrote[v] != xxh3.Hash(cell.Versions[i].Value()):
				out = append(out, violation{key, fmt.Sprintf("%s has another payload than was written: %s", v, c)})
			case killer[v] != nil:
				out = append(out, violation{key, fmt.Sprintf("%s is back, it was removed: %s", v, killer[v])})
			}
		}
	}
	return out
}

// reaped returns the changes that the final context need not cover, because all replicas have reaped them with a
// tombstone. Everything that such a change wrote was removed by a change that is covered or was itself reaped. An
// indeterminate removal explains the absence of what it removed, and nothing more.
//
// Changes are visited newest first. A removal is newer than what it removes, because its store had seen that.
func reaped(changes []*change, o *object.Object) map[*change]bool {
	out, removed := map[*change]bool{}, map[version]bool{}
	changes = slices.Clone(changes)
	slices.SortFunc(changes, func(a, b *change) int { return b.dot.Compare(a.dot) })
	var tombstones []*change
	for _, c := range changes {
		if c.buries && !c.refused() {
			tombstones = append(tombstones, c)
		}
	}
	for _, c := range changes {
		took := o.Context.Covers(c.dot)
		if !took && !c.mayBeReaped(removed, tombstones) {
			continue
		}
		out[c] = !took
		for _, v := range c.killed {
			removed[v] = true
		}
	}
	return out
}

// mayBeReaped reports whether everything that the change wrote was removed. A tombstone can have untyped cells, such as
// a deadline or settled totals. They are reaped with it, unless the change was made on top of it.
func (c *change) mayBeReaped(removed map[version]bool, tombstones []*change) bool {
	if c.refused() {
		return false
	}
	for v := range c.wrote {
		switch {
		case removed[v]:
		case v.cell.Kind() != object.None:
			return false
		case !slices.ContainsFunc(tombstones, func(t *change) bool { return t == c || !c.base.Covers(t.dot) }):
			return false
		}
	}
	return true
}

// checkOutcome checks the outcome that a client saw against the command's changes.
func checkOutcome(o *op, at *object.Object, gone map[*change]bool) string {
	if !o.writes() {
		return ""
	}
	took, changed := false, false
	for _, c := range o.changes {
		changed = changed || c.dot.Time != 0
		took = took || c.dot.Time == 0 || at.Context.Covers(c.dot) || gone[c]
	}
	switch {
	case o.outcome == acknowledged && len(o.changes) == 0:
		return fmt.Sprintf("acknowledged and never run: %s", o)
	case o.outcome == acknowledged && !took:
		return fmt.Sprintf("acknowledged, and the replicas' context does not cover it: %s", o)
	case o.outcome == refused && changed && !o.mayRepeat:
		return fmt.Sprintf("refused, and a coordinator ran it: %s", o)
	}
	return ""
}

// checkMonotonic checks monotonic reads: within one run of a replica, each context that a client reads covers those it
// read before. A fallback that answers with R=1 gives no such guarantee, because it drops a hint once it is delivered,
// and its next hint has only the next write.
//
// A node whose write is in doubt blocks reads of the key for the duration waits. A read that took that long may have
// seen a change that was later rolled back, and that the final context does not cover.
func checkMonotonic(h *history, f final, waits time.Duration) (out []violation) {
	type view struct {
		session, run int
		key          string
	}
	last := map[view]*op{}
	for _, o := range byStart(h.ops) {
		if o.writes() || o.outcome != acknowledged || o.run == 0 || o.atFallback {
			continue
		}
		v := view{o.session, o.run, o.key}
		if before := last[v]; before != nil && !o.context.CoversAll(before.lasting(f, waits)) && !h.mayHaveReaped(o) {
			out = append(out, violation{o.key, fmt.Sprintf("a read went back: %s after %s", o, before)})
		}
		last[v] = o
	}
	return out
}

// lasting returns the context of a read, without any rolled-back changes that it was allowed to see.
func (o *op) lasting(f final, waits time.Duration) causal.Context {
	if o.end-o.start < waits {
		return o.context
	}
	var out causal.Context
	for _, e := range o.context {
		for _, last := range f.of(o.key).Context {
			if last.Actor == e.Actor {
				out = out.With(causal.Dot{Actor: e.Actor, Time: min(e.Time, last.Time)})
			}
		}
	}
	return out
}

func byStart(ops []*op) []*op {
	ops = slices.Clone(ops)
	slices.SortStableFunc(ops, func(a, b *op) int { return cmp.Compare(a.start, b.start) })
	return ops
}

// checkReads checks that a read sees every write that was acknowledged before it began. R + W > N guarantees this as
// long as no store is destroyed and no fallback replaces a primary.
func checkReads(h *history) (out []violation) {
	ends := slices.Clone(h.ops)
	slices.SortStableFunc(ends, func(a, b *op) int { return cmp.Compare(a.end, b.end) })
	floors := map[string]*floor{}
	at := func(key string) *floor {
		if floors[key] == nil {
			floors[key] = &floor{}
		}
		return floors[key]
	}
	for _, o := range byStart(h.ops) {
		for len(ends) > 0 && ends[0].end < o.start {
			at(ends[0].key).add(ends[0])
			ends = ends[1:]
		}
		if !o.writes() && o.outcome == acknowledged {
			if missed := at(o.key).missing(o.context); missed != nil && !h.mayHaveReaped(o) {
				out = append(out, violation{o.key, fmt.Sprintf("a read missed a write: %s is not in %s", missed, o)})
			}
		}
	}
	return out
}

// floor is what a read of a key must have seen.
type floor struct {
	sure   causal.Context // of commands with one change
	open   []*op          // of commands with several: one of them was acknowledged
	newest *op
}

func (f *floor) add(o *op) {
	if !o.writes() || o.outcome != acknowledged || len(o.changes) == 0 {
		return
	}
	for _, c := range o.changes {
		if c.dot.Time == 0 {
			return
		}
	}
	if len(o.changes) > 1 {
		f.open = append(f.open, o)
		return
	}
	f.sure, f.newest = f.sure.With(o.changes[0].dot), o
}

// missing returns a write that the context does not cover, or nil.
func (f *floor) missing(seen causal.Context) *op {
	if !seen.CoversAll(f.sure) {
		return f.newest
	}
	for _, o := range f.open {
		if !slices.ContainsFunc(o.changes, func(c *change) bool { return seen.Covers(c.dot) }) {
			return o
		}
	}
	return nil
}

// reapsAfter is a lower bound on the time until a tombstone is reaped.
const reapsAfter = time.Second

// mayHaveReaped reports whether a tombstone of the key, and with it the context, may have been reaped before a read
// ended.
func (h *history) mayHaveReaped(read *op) bool {
	return slices.ContainsFunc(h.changes[read.key], func(c *change) bool {
		return c.buries && c.at+reapsAfter < read.end
	})
}

// checkCounters checks that a counter is at least the sum of the acknowledged increments, and at most that sum plus the
// indeterminate and repeated ones. checkSums checks counters that are reset.
func checkCounters(h *history, f final, counters func(key string) bool) (out []violation) {
	type bounds struct{ low, high int64 }
	sums := map[string]bounds{}
	for _, o := range h.ops {
		if !counters(o.key) || o.amount == 0 || o.outcome == refused {
			continue
		}
		b := sums[o.key]
		b.high += o.amount * int64(1+o.repeats(f.of(o.key)))
		if o.outcome == acknowledged {
			b.low += o.amount
		}
		sums[o.key] = b
	}
	for key, b := range sums {
		if n := counted(f.of(key)); n < b.low || n > b.high {
			out = append(out, violation{key, fmt.Sprintf("counts %d, which is not within %d and %d", n, b.low, b.high)})
		}
	}
	return out
}

func counted(o *object.Object) int64 {
	n, _ := wire.ParseInt(kind.Value(o))
	return n
}

// checkSums checks each counter exactly: it is the newest live base value plus every increment that took effect and was
// not removed by a change that took effect.
func checkSums(h *history, f final, counters func(key string) bool) (out []violation) {
	for key, changes := range h.changes {
		if !counters(key) {
			continue
		}
		o := f.of(key)
		var want int64
		if base := o.Cell(object.ValueCell); base != nil {
			want, _ = wire.ParseInt(base.Newest().Value())
		}
		reset := map[causal.Actor]causal.Time{}
		for _, c := range changes {
			if c.amount != 0 || !o.Context.Covers(c.dot) {
				continue
			}
			for _, v := range c.killed {
				reset[v.dot.Actor] = max(reset[v.dot.Actor], v.dot.Time)
			}
		}
		for _, c := range changes {
			if c.amount != 0 && o.Context.Covers(c.dot) && reset[c.dot.Actor] < c.dot.Time {
				want += c.amount
			}
		}
		if n := counted(o); n != want {
			out = append(out, violation{
				key, fmt.Sprintf("counts %d, the additions that took effect and were not removed are %d", n, want),
			})
		}
	}
	return out
}

// trace formats the complete history of a key.
func (h *history) trace(key string, o *object.Object) string {
	var b strings.Builder
	for _, op := range byStart(h.ops) {
		if op.key == key {
			fmt.Fprintf(&b, "    %s\n", op)
		}
	}
	changes := slices.Clone(h.changes[key])
	slices.SortStableFunc(changes, func(a, b *change) int { return cmp.Compare(a.at, b.at) })
	for _, c := range changes {
		took := "lost"
		if o.Context.Covers(c.dot) {
			took = "took effect"
		}
		fmt.Fprintf(&b, "    %s (%s)\n", c, took)
	}
	for _, e := range o.Context {
		fmt.Fprintf(&b, "    context %s\n", dotText(causal.Dot(e)))
	}
	for _, v := range versionsOf(o) {
		fmt.Fprintf(&b, "    alive %s\n", v)
	}
	return b.String()
}
