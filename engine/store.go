package engine

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/kindredkv/kindred/engine/apply"
	"github.com/kindredkv/kindred/engine/batch"
	"github.com/kindredkv/kindred/engine/cache"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/expiry"
	"github.com/kindredkv/kindred/engine/generation"
	"github.com/kindredkv/kindred/engine/hint"
	"github.com/kindredkv/kindred/engine/lookup"
	"github.com/kindredkv/kindred/engine/presence"
	"github.com/kindredkv/kindred/engine/quota"
	"github.com/kindredkv/kindred/engine/runs"
	"github.com/kindredkv/kindred/engine/txn"
	"github.com/kindredkv/kindred/engine/view"
	"github.com/kindredkv/kindred/engine/watch"
)

// Store is the local store of one node. All its methods may be called from any goroutine.
type Store struct {
	options  Options
	disk     *disk.Disk
	cache    *cache.Cache
	keys     *lookup.Keys // as readers find them
	base     txn.Base     // what all bodies have in common
	appliers *apply.Appliers

	views    *view.Views
	room     *quota.Account
	hints    *hint.Ledger
	watched  watch.Keys
	observer watch.Observer

	present     presence.Keys
	expiring    expiry.Counts
	generations *generation.Keeper

	shrink  chan struct{} // the hot cache has a smaller bound
	stop    chan struct{}
	running sync.WaitGroup
}

// How many bytes of rows may be in memory and in the log only. They are mostly in the hot cache, too.
const (
	dirtyPart  = 8 // of the hot cache
	leastDirty = 1 << 20
	mostDirty  = 128 << 20
)

// Open opens the store in o.Dir, or makes a new one there. A directory that another process uses is refused.
func Open(o Options) (*Store, error) {
	if err := o.validate(); err != nil {
		return nil, err
	}
	s := &Store{
		options: o,
		room:    quota.New(),
		shrink:  make(chan struct{}, 1),
		stop:    make(chan struct{}),
	}
	s.base.MaxSiblings.Store(int64(o.MaxSiblings))
	o.DirtyBytes = min(max(o.CacheBytes/dirtyPart, leastDirty), mostDirty)
	if _, err := disk.Open(o.Options, s.begin); err != nil {
		if s.cache != nil {
			s.cache.Close()
		}
		return nil, err
	}
	s.running.Go(s.shrinkLoop)
	s.running.Go(s.presentLoop)
	s.running.Go(func() { s.generations.Run(s.await, s.appliers.Settle) })
	return s, nil
}

// begin makes what is above the disk, as the rows have it.
func (s *Store) begin(d *disk.Disk) (err error) {
	s.disk, s.base.Base = d, &batch.Base{}
	s.generations = generation.New(d, &s.present, s.options.RowBytes)
	if s.hints, err = hint.Open(d, s.options.HintBytes); err != nil {
		return err
	}
	if s.cache, err = cache.New(s.divideCache(s.options.CacheBytes)); err != nil {
		return err
	}
	s.beginAppliers()
	if err = s.loadSummaries(); err != nil {
		return err
	}
	rest, err := s.expiring.Load(d)
	if rest != nil {
		s.running.Go(func() {
			if err := rest.Run(s.leisure()); err != nil {
				s.options.Logger.Error("the keys with a deadline could not be counted", "error", err)
			}
		})
	}
	return err
}

// beginAppliers makes the appliers, and shows readers what they share with them.
func (s *Store) beginAppliers() {
	b := s.base.Base
	b.Disk, b.Cache, b.Present, b.Expiring, b.Generations, b.Hints = s.disk, s.cache, &s.present, &s.expiring, s.generations, s.hints
	b.Room, b.Watched, b.Observer, b.Now = s.room, &s.watched, &s.observer, s.options.Now
	b.InlineBytes, b.RowBytes, b.RowsWithin = s.options.InlineBytes, s.options.RowBytes, s.options.RowsWithin
	s.base.WholeCells, s.base.MaxDrift = s.options.WholeCells, s.options.MaxDrift
	s.base.Logger, s.base.MaxTaken = s.options.Logger, s.options.MaxTaken
	s.appliers = apply.New(&s.base, s.options.Shards)
	s.appliers.Round = s.round
	s.keys = lookup.New(s.disk, s.cache, &s.present, s.appliers.Parts())
	b.Keys = s.keys
	s.views = view.New(&s.base, s.appliers, s.stop)
}

// Close waits for the tasks that were submitted, syncs, and marks the store clean. Nothing may be submitted after.
func (s *Store) Close() error {
	s.appliers.Close()
	close(s.stop)
	s.running.Wait()
	s.views.Close()
	s.cache.Close()
	var err error
	if !s.disk.Failed() {
		err = s.expiring.Save(s.disk)
	}
	return errors.Join(err, s.disk.Close())
}

// SetCacheBytes changes the bound of the hot cache.
func (s *Store) SetCacheBytes(n int64) {
	s.cache.Resize(s.divideCache(n))
	notify(s.shrink)
}

// divideCache gives runs for readers their part of the hot cache, and returns what is left.
func (s *Store) divideCache(n int64) int64 {
	runs := min(n/runs.CachePart, runs.MostBytes)
	s.base.RunBytes.Store(runs / int64(s.options.Shards))
	return n - runs
}

// SetMaxSiblings changes the bound of the versions that a write leaves of a cell.
func (s *Store) SetMaxSiblings(n int) { s.base.MaxSiblings.Store(int64(n)) }

func notify(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// shrinkLoop makes the hot cache smaller when its bound becomes so.
func (s *Store) shrinkLoop() {
	for s.await(s.shrink, 20*time.Millisecond) {
		if !s.cache.Shrink() {
			notify(s.shrink)
		}
	}
}

// await waits for a notice and then for a while, so that one round serves many. It returns false when the store closes.
func (s *Store) await(notice chan struct{}, while time.Duration) bool {
	select {
	case <-notice:
	case <-s.stop:
		return false
	}
	timer := time.NewTimer(while)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-s.stop:
		return false
	}
}

// SetSole says whether the store is sole. When it returns false, all that was done on the strength of it can be read.
func (s *Store) SetSole(sole bool) {
	if s.base.SetSole(sole) && !sole {
		s.appliers.Settle()
	}
}

// Sole reports whether no other store has anything of what this one holds.
func (s *Store) Sole() bool { return s.base.Sole() }

// SetClockBehind says by how much the wall clock is behind those of most other nodes: their writes are not refused for it.
func (s *Store) SetClockBehind(d time.Duration) { s.base.Behind.Store(int64(d)) }

// OpenOrSetAside is Open for a node that others can fill again: what is broken is set aside, and a new store opened in
// its place. aside is where the broken one is kept, empty when there was none.
func OpenOrSetAside(o Options) (s *Store, aside string, err error) {
	s, err = Open(o)
	if !errors.Is(err, ErrBroken) {
		return s, "", err
	}
	aside, failed := disk.SetAside(o.FS, o.Dir, o.Now())
	if failed != nil {
		return nil, "", fmt.Errorf("%w; setting it aside: %w", err, failed)
	}
	o.Logger.Error("the store is broken and has been set aside; this node starts with an empty one", "reason", err, "kept", aside)
	s, err = Open(o)
	return s, aside, err
}
