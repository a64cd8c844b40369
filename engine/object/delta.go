package object

import "github.com/kindredkv/kindred/engine/causal"

// Delta is what one command changed in one object, in a form that another replica can apply without the rest.
type Delta struct {
	// Base is the context of the object that the command changed.
	Base causal.Context
	// Dot identifies the change.
	Dot causal.Dot
	// Cleared means that every cell not in Touched was removed.
	Cleared bool
	// Touched holds the new state of the touched cells, sorted by name. A cell without versions was removed.
	Touched []Cell
	// Patch describes a partial write to a string, whose cell in Touched then has no payload. It is usually nil.
	Patch *Patch
}

// Base returns the object being edited, which is empty for a new key.
func (e *Edit) Base() *Object { return e.base }

// Context returns the context of the object after the change.
func (d *Delta) Context() causal.Context { return d.Base.With(d.Dot) }

func (a *Arena) contextOf(d *Delta) causal.Context {
	return d.Base.AppendWith(a.context(nil, len(d.Base)+1), d.Dot)
}

// Apply applies the delta to o, which is nil if the replica does not have the key. It reports false, and changes
// nothing, if o's context does not cover the delta's base: joining only the touched cells across such a gap would claim
// writes that o does not hold. The replica then needs the whole object.
func Apply(o *Object, d *Delta) (*Object, bool) { return (*Arena)(nil).Apply(o, d) }

// Apply is the function Apply, with the result in the arena.
func (a *Arena) Apply(o *Object, d *Delta) (*Object, bool) {
	if o == nil {
		o = &Object{}
	}
	if o.Context.Covers(d.Dot) { // a part of the base may have been pruned since
		return o, true
	}
	if !o.Context.CoversAll(d.Base) {
		return o, false
	}
	context := a.contextOf(d)
	touched := d.Touched
	if d.Patch != nil {
		if touched = d.patched(o); touched == nil {
			return o, false
		}
	}
	if d.Cleared {
		return Join(o, &Object{Context: context, Cells: overlay(nil, touched)}), true
	}
	changed := a.Cells(len(touched))
	for _, their := range touched {
		var own []causal.Version
		if c := o.Cell(their.Name); c != nil {
			own = c.Versions
		}
		if v := causal.Join(own, o.Context, their.Versions, context); !sameVersions(v, own) {
			changed = append(changed, Cell{Name: their.Name, Versions: v})
		}
	}
	out := a.With(o, changed)
	out.Context, out.Birth = o.Context.Merge(context), o.Birth
	return out, true
}
