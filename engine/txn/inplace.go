package txn

import (
	"slices"
	"strings"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/record"
	"github.com/kindredkv/kindred/engine/storage"
	"github.com/kindredkv/kindred/internal/mem"
)

// InPlace runs small txn functions under the latches of a standalone store. That saves what a Runner does in order to
// hold no lock: pinning, repeated lookups, and a commit for each function. The functions are the same, and so are their
// results.
//
// Whatever does not fit is declined: a key on disk or one that was not declared, a long scan, a large value, a new
// tree. A declined function has changed nothing, and its caller runs it as a task or a transaction.
type InPlace struct {
	access  Access
	store   record.InPlace
	simple  SimpleAccess
	entries []entry  // of the current function's keys, and beyond them of earlier ones
	stale   []*entry // those that put reports to client-side caches
	open    bool     // the only entry is a collection in a tree, and is valid for the next function
	device  bool     // storage.DB.UsesDevice at Begin
	origin  uint64
	events  []keyEvent // to be counted by Unlatch
}

// Limits on what one function may read in place.
const (
	maxInPlaceScan  = 128               // cells
	maxInPlaceBytes = storage.MaxPacked // of a record or element
	maxInPlaceCopy  = 32 << 10          // of all its elements
)

// NewInPlace returns an InPlace for a store.
func NewInPlace(base *Base) *InPlace {
	p := &InPlace{access: Access{base: base, writer: record.NewWriter(base.DB, base.Layout), inPlace: true}}
	p.store = p.access.writer.InPlace()
	return p
}

// AllowsInPlace reports whether nobody needs more of a write than its key.
func (b *Base) AllowsInPlace() bool {
	return b.Standalone() && !b.KeepsBacklog.Load() && b.allowsLatched()
}

// allowsLatched reports whether writes may commit under a latch that is kept. A store that syncs each commit prefers a
// Runner: its writes stay invisible until their group commits, so no reader has to sync for them.
func (b *Base) allowsLatched() bool {
	return !b.ChangeLog.On() && !b.Committing.Held() && !b.DB.SyncsEach() && !b.DB.NearlyFull() && !b.DB.Failed()
}

// Prefetch returns the list of the functions' keys, which must be complete at Begin.
func (p *InPlace) Prefetch() *Prefetch { return &p.access.ahead }

// Next returns the next n keys of that list.
func (p *InPlace) Next(n int) []storage.Key { return p.access.ahead.keys[p.access.ahead.next:][:n] }

// Begin starts a run of functions, which share one reading of the clock. writes says whether any of them may write.
// origin is as in Observed.By.
func (p *InPlace) Begin(writes bool, origin uint64) {
	access := &p.access
	p.origin = origin
	access.state = state{standalone: true, opts: Options{Now: access.base.Now().UnixMilli()}}
	db, ahead := access.base.DB, &access.ahead
	if keys := ahead.keys; slices.ContainsFunc(keys, func(k storage.Key) bool { return k.Hash != keys[0].Hash }) {
		db.Prefetch(keys, writes)
	}
	ahead.elements.warm(db, &p.store.Latched, ahead.keys, ahead.elements.all)
	p.device = db.UsesDevice()
}

// Run runs and commits a function on the next n keys. If it may write, the caller holds their shards. Run reports false
// if it declines, and must then be followed by End.
func (p *InPlace) Run(n int, fn Func, writes bool, g *GroupCommit) bool {
	access, keys := &p.access, p.Next(n)
	if !p.open || n > 1 || p.entries[0].Key != keys[0] {
		if loaded := p.load(keys, writes); !loaded {
			return false
		}
	}
	for i := 0; p.device && i < len(access.entries); i++ {
		if e := access.entries[i]; p.store.MayMiss(&e.Key, &e.Record) {
			return false // tasks read their pages together, and without the latch
		}
	}

	access.opts.ReadOnly, access.opts.MayRestart, access.scanned, access.copied = !writes, true, 0, 0
	access.ahead.next += n
	completed := p.call(fn)
	access.misses = 0 // the collection stays decoded, and must be readable
	if !completed {
		return false
	}
	if len(access.writes) == 0 {
		return true
	}
	access.opts.MayRestart = false
	committed := p.commit(g)
	p.entries[0].edit, p.entries[0].written, access.writes = nil, false, access.writes[:0]
	access.edits.Clear()
	return committed
}

// load makes some keys the current ones.
func (p *InPlace) load(keys []storage.Key, writes bool) bool {
	access := &p.access
	p.store.Save()
	p.store.Cover(keys)
	access.objects.Clear()
	if len(keys) > len(p.entries) {
		p.entries = slices.Grow(p.entries, len(keys)-len(p.entries))[:len(keys)]
	}
	access.entries, access.recent, p.open = access.entries[:0], 0, false
	for i := range keys {
		if writes && repeats(keys[:i], &keys[i]) { // a reader may have two entries of one key
			continue
		}
		if decoded := p.decode(&p.entries[i], &keys[i]); !decoded {
			return false
		}
		access.entries = append(access.entries, &p.entries[i])
	}
	p.open = len(keys) == 1 && p.entries[0].Tree != nil
	return true
}

func repeats(keys []storage.Key, key *storage.Key) bool {
	for i := range keys {
		if keys[i].Hash == key.Hash && keys[i] == *key {
			return true
		}
	}
	return false
}

// decode reads a key into an entry, without copying its record unless that has a tree.
func (p *InPlace) decode(e *entry, key *storage.Key) bool {
	access := &p.access
	e.Key, e.Tree, e.Header, e.Object, e.current = *key, nil, record.Header{}, nil, nil
	e.edit, e.written, e.origin = nil, false, notReplaced
	if found := p.store.Get(key, &e.Record); !found || len(e.Value) > maxInPlaceBytes {
		return false
	}
	if len(e.Value) == 0 {
		return true
	}
	if e.Tree != nil {
		e.Value = append(access.objects.Objects.Bytes(len(e.Value)), e.Value...) // it is still in use after Save
	}
	o, err := record.CodecOf(access.base.DB).Decode(e.Record, &e.Header, &access.objects, (*limit)(access))
	e.Object, e.current = o, o.OrNone()
	return err == nil && (e.Tree == nil || o.Outline != nil)
}

// call reports whether a function ran to its end. A panic or an error recurs in the task, which reports it.
func (p *InPlace) call(fn Func) (completed bool) {
	defer func() {
		if !completed {
			_ = recover()
		}
	}()
	fn.Run(&p.access)
	return p.access.failed == nil && !p.access.base.DB.Failed() // a page may have been unreadable
}

// commit writes the changed keys, or reports false.
func (p *InPlace) commit(g *GroupCommit) bool {
	access := &p.access
	kept := access.writes[:0]
	for _, e := range access.writes {
		switch {
		case e.edit == nil && e.current == nil:
			e.result = forgotten
		case e.edit == nil:
			return false
		case !access.finishRedundant(e.edit):
			if e.origin != notReplaced {
				return false
			}
			continue
		case p.open && !p.observed(e.Key.Key) && p.store.Fold(&e.Stored, e.edit):
			g.wrote, g.changes = true, g.changes+e.edit.Changes()
			p.invalidate(e.Key.Key, 0, g)
			return true
		default:
			e.result = access.prunedResultOf(e.Key.Key, e.edit)
			if !p.store.CanPut(&e.Stored, e.result) {
				return false
			}
		}
		kept = append(kept, e)
	}
	return len(kept) == 0 || p.put(kept, g)
}

// put replaces the records of some entries in one commit.
func (p *InPlace) put(entries []*entry, g *GroupCommit) bool {
	access, changes := &p.access, 0
	p.store.Save()
	p.open, p.stale = false, p.stale[:0]

	// The old objects are in the table's memory, which Acquire and Commit invalidate. If the function is declined
	// after all, the events only cause needless retries of WATCH.
	for _, e := range entries {
		access.put(e)
		n, watched := e.changes()
		if changes += n; watched {
			p.stale = append(p.stale, e)
		}
		if event, ok := eventOf(e, access.opts.Now); ok {
			p.countLater(event)
		}
	}
	p.store.Acquire()
	for _, e := range entries {
		if p.observed(e.Key.Key) {
			return false
		}
	}
	p.store.Commit()
	g.wrote, g.changes = true, g.changes+changes
	for _, e := range p.stale {
		p.invalidate(e.Key.Key, 0, g)
	}
	return true
}

// countLater has Unlatch count an event for WATCH.
func (p *InPlace) countLater(event keyEvent) {
	p.events = append(p.events, event)
	mem.Prefetch(&p.access.base.absences.hashes[event.hash%absenceSets])
}

// observed reports whether a change to a key must be published while its shard is held. Whoever begins to observe it
// later reads it afterwards, and so waits for the latch.
func (p *InPlace) observed(key object.Key) bool {
	base := p.access.base
	return base.Watched.Has(key) || base.ChangeLog.On()
}

// invalidate has the group's flush report a key to client-side caches. That needs a digest if other stores do so too.
func (p *InPlace) invalidate(key object.Key, digest causal.Digest, g *GroupCommit) {
	if p.access.base.Observer.On() {
		key.Name = strings.Clone(key.Name) // it is part of the client's input
		g.observed = append(g.observed, Observed{Key: key, Digest: digest, By: p.origin})
	}
}

// Unlatch publishes the changes so far, and releases the latches.
func (p *InPlace) Unlatch() {
	p.store.Save()
	for _, event := range p.events {
		p.access.base.absences.count(event)
	}
	p.store.Release()
	p.open, p.events = false, p.events[:0]
}

// End unlatches, and frees what the functions have used.
func (p *InPlace) End() {
	p.Unlatch()
	access := &p.access
	p.entries, access.writes = reuse(p.entries), access.writes[:0]
	p.simple.object.Release()
	p.simple.key = nil
	access.writer.Reset()
	access.objects.Clear()
	access.edits.Clear()
	access.ahead.Clear()
}
