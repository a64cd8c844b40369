package txn

import (
	"slices"
	"sync/atomic"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/record"
	"github.com/kindredkv/kindred/engine/storage"
	"github.com/kindredkv/kindred/internal/mem"
)

// InPlace runs small txn functions on one key each, under the latch of a standalone store. That saves what a Runner
// does in order to hold no lock: pinning, repeated lookups, and a commit for each function. The functions are the same,
// and so are their results.
//
// Whatever does not fit is declined: a key on disk, a second key, a long scan, a large value, a new tree. A declined
// function has changed nothing, and its caller runs it as a task.
type InPlace struct {
	access   Access
	store    record.InPlace
	entry    entry            // of the current key
	open     bool             // entry is a collection in a tree, and is valid for the next function
	device   bool             // storage.DB.UsesDevice at Begin
	absences []*atomic.Uint32 // to be incremented by Unlatch
}

// The cells that a function may scan in place, and the size of a record or element that it may read.
const maxInPlaceScan, maxInPlaceBytes = 128, storage.MaxPacked

// NewInPlace returns an InPlace for a store.
func NewInPlace(base *Base) *InPlace {
	p := &InPlace{access: Access{base: base, writer: record.NewWriter(base.DB, base.Layout), inPlace: true}}
	p.store, p.access.entries = p.access.writer.InPlace(), []*entry{&p.entry}
	return p
}

// AllowsInPlace reports whether nobody needs more of a write than its result. A store that syncs each commit
// prefers tasks: they stay invisible until their group commits, so no reader has to sync for them.
func (b *Base) AllowsInPlace() bool {
	return b.Standalone() && !b.KeepsBacklog.Load() && !b.ChangeLog.On() && !b.Observer.On() && !b.Committing.Held() &&
		!b.DB.SyncsEach() && !b.DB.NearlyFull() && !b.DB.Failed()
}

// Prefetch returns the list of the functions' keys, which must be complete at Begin.
func (p *InPlace) Prefetch() *Prefetch { return &p.access.ahead }

// Slot returns the slot of the i-th key.
func (p *InPlace) Slot(i int) object.Slot { return storage.SlotOf(p.access.ahead.keys[i].Group) }

// Begin starts a run of functions, which share one reading of the clock. writes says whether any of them may write.
func (p *InPlace) Begin(writes bool) {
	access := &p.access
	access.state = state{standalone: true, opts: Options{Now: access.base.Now().UnixMilli()}}
	db, ahead := access.base.DB, &access.ahead
	if keys := ahead.keys; slices.ContainsFunc(keys, func(k storage.Key) bool { return k.Hash != keys[0].Hash }) {
		db.Prefetch(keys, writes)
	}
	ahead.elements.warm(db, &p.store.Latched, ahead.elements.all)
	p.device = db.UsesDevice()
}

// Run runs and commits the function of the i-th key. If it may write, the caller holds that key's shard. Run reports
// false if it declines, and must then be followed by End.
func (p *InPlace) Run(i int, fn Func, writes bool, g *GroupCommit) bool {
	access, e, key := &p.access, &p.entry, &p.access.ahead.keys[i]
	if !p.open || e.Key != *key {
		if loaded := p.load(key); !loaded {
			return false
		}
	}
	if p.device && p.store.MayMiss(key, &e.Record, writes) {
		return false // tasks read their pages together, and without the latch
	}

	access.opts.ReadOnly, access.opts.MayRestart, access.scanned, access.ahead.next = !writes, true, 0, i+1
	if completed := p.call(fn); !completed {
		return false
	}
	if !e.written {
		return true
	}
	access.opts.MayRestart = false
	committed := p.commit(g)
	e.edit, e.written, access.writes = nil, false, access.writes[:0]
	access.edits.Clear()
	return committed
}

// load makes a key the current one.
func (p *InPlace) load(key *storage.Key) bool {
	access, e := &p.access, &p.entry
	p.store.Save()
	access.objects.Clear()
	e.Key, e.Tree, e.Header, e.Object, e.current, e.origin = *key, nil, record.Header{}, nil, nil, notReplaced
	if found := p.store.Get(key, &e.Record); !found || len(e.Value) > maxInPlaceBytes {
		return false
	}
	p.open = e.Tree != nil
	if len(e.Value) == 0 {
		return true
	}

	if p.open {
		e.Value = append(access.objects.Objects.Bytes(len(e.Value)), e.Value...) // it is still in use after Save
	}
	o, err := record.CodecOf(access.base.DB).Decode(e.Record, &e.Header, &access.objects, (*limit)(access))
	e.Object, e.current = o, o.OrNone()
	return err == nil && (!p.open || o.Outline != nil)
}

// call reports whether a function ran to its end. A panic or an error recurs in the task, which reports it.
func (p *InPlace) call(fn Func) (completed bool) {
	defer func() {
		if !completed {
			_ = recover()
		}
	}()
	fn.Run(&p.access)
	return p.access.failed == nil && (!p.open || !p.access.base.DB.Failed()) // a page may have been unreadable
}

// commit writes the current key, or reports false.
func (p *InPlace) commit(g *GroupCommit) bool {
	access, e := &p.access, &p.entry
	if e.edit == nil {
		e.result = forgotten
		return e.current == nil && p.put(g)
	}
	if keep := access.finishRedundant(e.edit); !keep {
		return e.origin == notReplaced
	}
	if folded := p.open && !p.observed() && p.store.Fold(&e.Stored, e.edit); folded {
		g.wrote, g.changes = true, g.changes+e.edit.Changes()
		return true
	}
	e.result = access.pruned(e.Key.Key, access.resultOf(e.edit))
	return p.store.CanPut(e.result) && p.put(g)
}

// put replaces the record of the current key.
func (p *InPlace) put(g *GroupCommit) bool {
	access, e := &p.access, &p.entry
	p.store.Save()
	p.open = false
	access.put(e)

	// The old object is in the table's memory, which Acquire and Commit invalidate.
	counter := access.base.absences.counter(e, access.opts.Now)
	changes, _ := e.changes()
	p.store.Acquire()
	if p.observed() {
		return false
	}
	p.store.Commit()
	g.wrote, g.changes = true, g.changes+changes
	if counter != nil {
		p.absences = append(p.absences, counter)
		mem.Prefetch(counter)
	}
	return true
}

// observed reports whether somebody must be told of a change to the current key. Whoever begins to observe it later
// reads it afterwards, and so waits for the latch.
func (p *InPlace) observed() bool {
	base := p.access.base
	return base.Watched.Has(p.entry.Key.Key) || base.Observer.On() || base.ChangeLog.On()
}

// Unlatch publishes the changes so far, and releases the latch.
func (p *InPlace) Unlatch() {
	p.store.Save()
	for _, counter := range p.absences {
		counter.Add(1)
	}
	p.store.Release()
	p.open, p.absences = false, p.absences[:0]
}

// End unlatches, and frees what the functions have used.
func (p *InPlace) End() {
	p.Unlatch()
	access := &p.access
	p.entry, access.writes = entry{}, access.writes[:0]
	access.writer.Reset()
	access.objects.Clear()
	access.edits.Clear()
	access.ahead.Clear()
}
