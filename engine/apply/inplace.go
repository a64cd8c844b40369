package apply

import (
	"slices"

	"github.com/kindredkv/kindred/engine/storage"
	"github.com/kindredkv/kindred/engine/txn"
)

// InPlace runs small commands of a standalone store on the caller's goroutine, without tasks: see txn.InPlace. For a
// write it keeps the locks of idle shards, so that no drainer can start. If a shard is busy, it declines.
type InPlace struct {
	*txn.InPlace
	all   *Shards
	owned []int // the shards whose locks it has
}

// InPlace returns nil if the store allows none now. Otherwise the result must be closed.
func (all *Shards) InPlace() *InPlace {
	if !all.base.AllowsInPlace() {
		return nil
	}
	if p, ok := all.inPlacePool.Get().(*InPlace); ok {
		return p
	}
	return &InPlace{InPlace: txn.NewInPlace(all.base), all: all}
}

// Run is txn.InPlace.Run, with the shards that it needs. No result may leave the node before Shards.Flush of f.
func (p *InPlace) Run(n int, fn txn.Func, writes bool, f *Flush) bool {
	if writes {
		if owned := p.own(p.Next(n)); !owned {
			return false
		}
	}
	return p.InPlace.Run(n, fn, writes, &f.commit)
}

// RunSimple is txn.InPlace.RunSimple, likewise.
func (p *InPlace) RunSimple(fn txn.SimpleFunc, f *Flush) bool {
	owned := p.own(p.Next(1))
	return owned && p.InPlace.RunSimple(fn, &f.commit)
}

func (p *InPlace) owns(keys []storage.Key) bool {
	for i := range keys {
		if !slices.Contains(p.owned, p.all.index(storage.SlotOf(keys[i].Group))) {
			return false
		}
	}
	return true
}

// own locks the shards of some keys instead of the present ones, unless it has them. If one is busy, it keeps none and
// reports false.
func (p *InPlace) own(keys []storage.Key) (idle bool) {
	if p.owns(keys) {
		return true
	}
	p.Unlatch()
	p.disown()
	for i := range keys {
		p.owned = append(p.owned, p.all.index(storage.SlotOf(keys[i].Group)))
	}
	slices.Sort(p.owned) // or two could deadlock
	p.owned, idle = slices.Compact(p.owned), true
	for _, i := range p.owned {
		sh := p.all.shards[i]
		sh.mu.Lock()
		idle = idle && !sh.draining && !sh.dead && len(sh.slowRuns) == 0
	}
	if idle = idle && p.all.base.AllowsInPlace(); !idle {
		p.disown()
	}
	return idle
}

func (p *InPlace) disown() {
	for _, i := range p.owned {
		p.all.shards[i].mu.Unlock()
	}
	p.owned = p.owned[:0]
}

// Close releases all locks.
func (p *InPlace) Close() {
	p.End()
	p.disown()
	p.all.inPlacePool.Put(p)
}

// Flush is what commands that ran in place have yet to make durable. The zero value is ready to use.
type Flush struct {
	// Err is set by Shards.Flush. If it is not nil, the writes are in doubt and all results must be discarded.
	Err error

	commit txn.GroupCommit
	done   func()
}

// Invalidates reports whether client-side caches wait for the flush.
func (f *Flush) Invalidates() bool { return f.commit.Observed() }

// Flush makes durable what commands have read and written in place, and returns true. But if the store is held and
// done is not nil, it may return false, and call done after one flush for all who have waited for the release.
func (all *Shards) Flush(f *Flush, done func()) bool {
	if f.done = done; done != nil && all.base.DB.Unflushed() {
		if queued := all.flushes.Add(f, all); queued {
			return false
		}
	}
	f.Err = f.commit.Flush(all.base)
	return true
}

func (all *Shards) releaseFlushes() {
	waiting := all.flushes.Take()
	if len(waiting) > 0 {
		group := &waiting[0].commit
		for _, f := range waiting[1:] {
			group.Absorb(&f.commit)
		}
		err := group.Flush(all.base)
		for _, f := range waiting {
			f.Err = err
			f.done()
		}
	}
	all.flushes.Recycle(waiting)
}
