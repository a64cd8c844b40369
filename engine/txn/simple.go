package txn

import (
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/record"
	"github.com/kindredkv/kindred/engine/storage"
	"github.com/kindredkv/kindred/internal/mem"
	"github.com/kindredkv/kindred/internal/mutant"
)

// SimpleFunc is a txn function on one key that can also change an object.Simple, which commits the same bytes with less
// work.
type SimpleFunc interface {
	// RunSimple calls Edit or Merge once and leaves a key that exists, or it reports false. It runs under a latch, so
	// it must not use the store otherwise. The store may still decline the result, and then repeats the run with Run.
	RunSimple(access *SimpleAccess) bool
}

// SimpleAccess is a SimpleFunc's interface to its key. It is valid only during RunSimple.
type SimpleAccess struct {
	in     *InPlace
	key    *storage.Key
	object record.Simple

	existed bool // for clients, before the function
	merged  bool
	foreign bool // see Base.ForeignMerges
}

// Now is Access.Now.
func (a *SimpleAccess) Now() int64 { return a.in.access.opts.Now }

// WasAbsent is Access.WasAbsent.
func (a *SimpleAccess) WasAbsent() bool { return a.object.Absent() }

// Edited returns the result of Edit.
func (a *SimpleAccess) Edited() *object.Simple { return &a.object.Simple }

// Edit returns the object with the dot of its write, and without cells if it has expired. It returns nil unless the key
// is in memory and simple, or has no record.
func (a *SimpleAccess) Edit() *object.Simple {
	base, o := a.in.access.base, &a.object.Simple
	if loaded := a.load(); !loaded {
		return nil
	}
	time, issued := base.DB.Clock().TryAt(a.Now())
	if a.WasAbsent() {
		o.Begin(base.dotAt(nil, time))
	} else {
		o.Begin(base.dotAt(&object.Object{Birth: o.Birth}, time))
	}
	dropsActors := a.in.access.standalone && len(o.Context) > max(1, len(o.Base)) // see dropsDeadActors
	if !issued || dropsActors || (!a.existed && !kind.ClearSimple(o)) {
		return nil
	}
	return o
}

// Merge is Access.Merge, after MergeAsLeader if asLeader is set. It reports false unless both objects are simple, and
// the other store's replaces the local one.
func (a *SimpleAccess) Merge(theirs *object.Object, asLeader bool) bool {
	base, newest := a.in.access.base, theirs.Context.Newest()
	if theirs.Kind() != object.String || !a.load() || !a.object.Merge(theirs) {
		return false
	}
	a.merged, a.foreign = true, !asLeader
	return base.DB.Clock().Reserved(newest) && base.DB.Clock().Observe(newest, base.MaxDrift) == nil
}

func (a *SimpleAccess) load() bool {
	p := a.in
	if p.open && p.entries[0].Key == *a.key {
		return false // a collection, which stays decoded for Run
	}
	p.store.Save()
	p.open = false
	if loaded := p.store.LoadSimple(a.key, &a.object); !loaded {
		return false
	}
	deadline := a.object.Deadline()
	a.existed = a.object.Exists() && (deadline == object.NoDeadline || deadline > a.Now())
	return true
}

// RunSimple is Run for a write of one key. If it reports false, it has done nothing, and Run may follow.
func (p *InPlace) RunSimple(fn SimpleFunc, g *GroupCommit) bool {
	if ran := p.runSimple(&p.Next(1)[0], fn); !ran || !p.commitSimple(g) {
		return false
	}
	p.invalidate(p.simple.key.Key, 0, g)
	p.access.ahead.next++
	return true
}

// BeginTasks is Begin for RunSimpleTask, at a time in Unix milliseconds. It reports whether the store allows that.
// A standalone one does not: it runs its commands in place before they become tasks.
func (p *InPlace) BeginTasks(now int64) bool {
	p.access.state = state{opts: Options{Now: now}}
	return !p.access.base.Standalone() && p.access.base.allowsLatched()
}

// RunSimpleTask is RunSimple for a task whose shard the caller holds. It reports the change to the task's part.
func (p *InPlace) RunSimpleTask(key *storage.Key, fn SimpleFunc, part *Part, g *GroupCommit) bool {
	base, a := p.access.base, &p.simple
	if ran := p.runSimple(key, fn); !ran {
		return false
	}
	o, change := &a.object, Change{Key: key.Key}
	switch {
	case a.merged && part.Unreported:
	case a.merged || o.NumCells() > base.WholeCells:
		return false
	default:
		change.whole, change.birth = o.AppendWhole(mem.Uninitialized(o.Size()+wholeOverhead)), o.Birth
	}
	mutant.Reach(mutant.BeforeCommit, uint64(base.DB.Node()))
	if committed := p.commitSimple(g); !committed {
		return false
	}
	if !a.merged {
		*part.Changes = append(*part.Changes, change)
	}
	p.origin = part.Origin
	p.invalidate(key.Key, o.Digest(), g)
	return true
}

// runSimple runs a function, and encodes its result.
func (p *InPlace) runSimple(key *storage.Key, fn SimpleFunc) bool {
	a := &p.simple
	a.in, a.key, a.merged, a.foreign = p, key, false, false
	return fn.RunSimple(a) && p.store.EncodeSimple(&a.object, p.access.keepAfter())
}

// commitSimple commits that result, unless the key is observed.
func (p *InPlace) commitSimple(g *GroupCommit) bool {
	base, a := p.access.base, &p.simple
	p.store.CoverSimple(a.key, &a.object)
	if p.observed(a.key.Key) {
		return false
	}
	if a.foreign {
		base.ForeignMerges[storage.SlotOf(a.key.Group)].Add(1)
	}
	p.store.CommitSimple(a.key, &a.object)
	if !a.existed {
		p.countLater(keyEvent{hash: a.key.Hash})
	}
	g.wrote, g.changes = true, g.changes+1
	return true
}
