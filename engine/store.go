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

// Store is the local store of one node. It is safe for concurrent use.
type Store struct {
	options Options
	disk    *disk.Disk
	cache   *cache.Cache
	keys    *lookup.Keys // key lookup for readers
	base    txn.Base     // state shared by all txn functions
	shards  *apply.Shards

	views    *view.Views
	memory   *quota.Account
	hints    *hint.Ledger
	watched  watch.Keys
	observer watch.Observer

	present     presence.Keys
	expiring    expiry.Counts
	generations *generation.Keeper

	shrink  chan struct{} // signalled when the hot cache is resized
	stop    chan struct{}
	running sync.WaitGroup
}

// Limits on the bytes of dirty rows, most of which are also in the hot cache.
const (
	dirtyPart = 8 // an eighth of the hot cache
	minDirty  = 1 << 20
	maxDirty  = 128 << 20
)

// Open opens or creates the store in o.Dir. It fails if another process uses the directory.
func Open(o Options) (*Store, error) {
	if err := o.validate(); err != nil {
		return nil, err
	}
	s := &Store{
		options: o,
		memory:  quota.New(),
		shrink:  make(chan struct{}, 1),
		stop:    make(chan struct{}),
	}
	s.base.MaxSiblings.Store(int64(o.MaxSiblings))
	o.DirtyBytes = min(max(o.CacheBytes/dirtyPart, minDirty), maxDirty)
	if _, err := disk.Open(o.Options, s.load); err != nil {
		if s.cache != nil {
			s.cache.Close()
		}
		return nil, err
	}
	s.running.Go(s.shrinkLoop)
	s.running.Go(s.presentLoop)
	s.running.Go(func() { s.generations.Run(s.await, s.shards.AwaitBatches) })
	return s, nil
}

// load builds the layers above the disk from the stored rows.
func (s *Store) load(d *disk.Disk) (err error) {
	s.disk, s.base.Base = d, &batch.Base{}
	s.generations = generation.New(d, &s.present, s.options.RowBytes)
	if s.hints, err = hint.Open(d, s.options.HintBytes); err != nil {
		return err
	}
	if s.cache, err = cache.New(s.divideCache(s.options.CacheBytes)); err != nil {
		return err
	}
	s.initShards()
	if err = s.loadSummaries(); err != nil {
		return err
	}
	rest, err := s.expiring.Load(d)
	if rest != nil {
		s.running.Go(func() {
			if err := rest.Run(s.throttle()); err != nil {
				s.options.Logger.Error("the keys with a deadline could not be counted", "error", err)
			}
		})
	}
	return err
}

// initShards creates the shards, and the views and key lookup that share state with them.
func (s *Store) initShards() {
	b := s.base.Base
	b.Disk, b.Cache, b.Present = s.disk, s.cache, &s.present
	b.Expiring, b.Generations, b.Hints = &s.expiring, s.generations, s.hints
	b.Memory, b.Watched, b.Observer, b.Now = s.memory, &s.watched, &s.observer, s.options.Now
	b.InlineBytes, b.RowBytes, b.MaxShardScan = s.options.InlineBytes, s.options.RowBytes, s.options.MaxShardScan
	s.base.WholeCells, s.base.MaxDrift = s.options.WholeCells, s.options.MaxDrift
	s.base.Logger, s.base.MaxTaken = s.options.Logger, s.options.MaxTaken
	s.shards = apply.New(&s.base, s.options.Shards)
	s.shards.WhileHeld = s.whileHeld
	s.keys = lookup.New(s.disk, s.cache, &s.present, s.shards.Parts())
	b.Keys = s.keys
	s.views = view.New(&s.base, s.shards, s.stop)
}

// Close waits for submitted tasks, syncs, and records a clean shutdown. Nothing may be submitted afterwards.
func (s *Store) Close() error {
	s.shards.Close()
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

// SetCacheBytes resizes the hot cache.
func (s *Store) SetCacheBytes(n int64) {
	s.cache.Resize(s.divideCache(n))
	notify(s.shrink)
}

// divideCache gives the readers' cached runs their share of n bytes, and returns the remainder for the hot cache.
func (s *Store) divideCache(n int64) int64 {
	runs := min(n/runs.CachePart, runs.MostBytes)
	s.base.RunBytes.Store(runs / int64(s.options.Shards))
	return n - runs
}

// SetMaxSiblings sets the limit on the versions of a cell that a write leaves.
func (s *Store) SetMaxSiblings(n int) { s.base.MaxSiblings.Store(int64(n)) }

func notify(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// shrinkLoop evicts from the hot cache after its limit was lowered.
func (s *Store) shrinkLoop() {
	for s.await(s.shrink, 20*time.Millisecond) {
		if !s.cache.Shrink() {
			notify(s.shrink)
		}
	}
}

// await waits for a signal and then for a delay, so that one pass serves many signals. It returns false if the store
// closes.
func (s *Store) await(notice chan struct{}, delay time.Duration) bool {
	select {
	case <-notice:
	case <-s.stop:
		return false
	}
	timer := time.NewTimer(delay)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-s.stop:
		return false
	}
}

// SetStandalone sets whether the store is standalone. When a call that clears the flag returns, all writes that relied
// on the flag are visible to readers.
func (s *Store) SetStandalone(standalone bool) {
	if s.base.SetStandalone(standalone) && !standalone {
		s.shards.AwaitBatches()
	}
}

// Standalone reports whether no other store holds any of this store's data.
func (s *Store) Standalone() bool { return s.base.Standalone() }

// SetClockLag sets how far the wall clock lags behind most other nodes, so that their writes are not refused as drift.
func (s *Store) SetClockLag(d time.Duration) { s.base.ClockLag.Store(int64(d)) }

// OpenOrQuarantine is Open for a node that can bootstrap from its peers: a broken store is moved away and replaced by
// an empty one. quarantine is the directory that it was moved to, or empty.
func OpenOrQuarantine(o Options) (s *Store, quarantine string, err error) {
	s, err = Open(o)
	if !errors.Is(err, ErrBroken) {
		return s, "", err
	}
	quarantine, failed := disk.Quarantine(o.FS, o.Dir, o.Now())
	if failed != nil {
		return nil, "", fmt.Errorf("%w; quarantining it: %w", err, failed)
	}
	o.Logger.Error("the store is broken and has been set aside; this node starts with an empty one",
		"reason", err, "kept", quarantine)
	s, err = Open(o)
	return s, quarantine, err
}
