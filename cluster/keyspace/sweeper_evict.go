package keyspace

import (
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// Eviction selects the keys that an in-memory store removes when it is full, like Redis's maxmemory-policy.
type Eviction struct {
	// Evicts is false if no key may be evicted.
	Evicts bool
	// Volatile restricts eviction to keys with a deadline.
	Volatile bool
	// By is the eviction order.
	By EvictionOrder
}

// EvictionOrder is the order in which keys are evicted.
type EvictionOrder uint8

const (
	// AtRandom evicts in random order.
	AtRandom EvictionOrder = iota
	// LeastRecent evicts the least recently used keys first.
	LeastRecent
	// LeastFrequent evicts the least frequently used keys first.
	LeastFrequent
	// SoonestDeadline evicts the keys that expire soonest first.
	SoonestDeadline
	// LeastModified evicts the least recently written keys first.
	LeastModified
)

const (
	// evictPause is how long to wait when nothing could be evicted.
	evictPause = 100 * time.Millisecond
	// After evictTries consecutive samples without an evictable key, the sweeper assumes that there is none.
	evictTries = 3
)

// Evict removes keys whenever the store is over its memory limit, until the node stops. Their coordinators do so by
// ordinary quorum deletes, so that replicas stay equal. A standalone node has no replicas to inform, so it purges keys
// and tombstones instead.
func (w *Sweeper) Evict() {
	var s shares
	for {
		select {
		case <-w.peers.Context().Done():
			return
		case <-w.store.MemoryPressure():
		}
		for missed := 0; w.peers.Context().Err() == nil && w.store.ExcessMemory() > 0; {
			w.holdOtherWriters()
			if w.makeRoom(&s) {
				missed = 0
				w.exhausted.Store(false)
				continue
			}
			missed++
			w.exhausted.Store(missed >= evictTries)
			w.peers.Sleep(evictPause)
		}
		w.exhausted.Store(false)
	}
}

// Evicting reports whether eviction can be expected to free space. It is true even before the first eviction, because a
// few large writes can fill the store before the sweeper runs.
func (w *Sweeper) Evicting() bool { return w.policy().Evicts && !w.exhausted.Load() }

// AwaitRoom lets eviction keep up with a transfer from another node. Clients wait only at a larger excess, so they go
// first. The wait is bounded, because no tombstone is reaped until a ring change has ended.
func (w *Sweeper) AwaitRoom() {
	const interval, longest = 2 * time.Millisecond, 250 * time.Millisecond
	for began := time.Now(); w.store.ExcessMemory() > 0 && w.Evicting() && time.Since(began) < longest; {
		time.Sleep(interval)
	}
}

// purges reports whether eviction has no replica to inform, and so leaves no tombstones.
func (w *Sweeper) purges() bool {
	return len(w.peers.Ring().Nodes()) == 1 && !w.keyspace.coordinator.Journal.On()
}

// evictSome takes one sample and evicts its lowest-scoring keys. It reports whether anything was removed meanwhile:
// under volatile-ttl, a concurrent eviction chooses the same keys.
func (w *Sweeper) evictSome(slots *engine.SlotSet) bool {
	standalone, before, s := w.purges(), w.Evicted.Load(), <-w.sampling
	keys := s.keepAll(slices.Clone(w.choose(s, slots, w.policy(), standalone)))
	if !standalone {
		w.sampling <- s // the next sample need not wait for the replicas
		w.evicted(w.deleteEach(keys))
		return w.Evicted.Load() != before
	}
	defer func() { w.sampling <- s }()
	if len(s.tombstones) > 0 {
		return len(w.purge(s, s.tombstones)) > 0
	}
	w.evicted(w.purge(s, keys))
	return w.Evicted.Load() != before
}

// evicted counts evicted keys and publishes their events.
func (w *Sweeper) evicted(gone []object.Key) {
	w.Evicted.Add(uint64(len(gone)))
	w.events.Ended(pubsub.EvictedEvents, "evicted", gone)
}

// deleteEach deletes keys as DEL does, and returns those that existed. A key whose delete fails is left for a later
// sample.
func (w *Sweeper) deleteEach(keys []object.Key) (gone []object.Key) {
	batch := make([]*coordinator.Command, len(keys))
	for i, key := range keys {
		batch[i] = KeyCommand("DEL", key, coordinator.Write|coordinator.Idempotent)
		batch[i].Silent = true
	}
	if len(batch) > 0 {
		w.keyspace.ExecuteHere(batch)
	}
	for i, c := range batch {
		if c.Err == nil && string(c.Reply) == ":1\r\n" {
			gone = append(gone, keys[i])
		}
	}
	return gone
}

// purgeTask removes a key without leaving a tombstone.
type purgeTask struct {
	engine.Task
	key object.Key
}

// Keys lets the store prefetch the key.
func (f *purgeTask) Keys(yield func(object.Key) bool) { yield(f.key) }

// Run purges the key.
func (f *purgeTask) Run(access *engine.Access) { access.Forget(f.key) }

// purge removes keys that no other node has, and returns those that existed.
func (w *Sweeper) purge(s *sample, keys []object.Key) (gone []object.Key) {
	if len(s.purges) < len(keys) {
		s.purges, s.tasks = make([]purgeTask, len(keys)), make([]*engine.Task, len(keys))
	}
	purges, tasks := s.purges, s.tasks[:len(keys)]
	gone = make([]object.Key, 0, len(keys))
	for i, key := range keys {
		f := &purges[i]
		f.key, f.Slot, f.Func = key, key.Slot(), f
		tasks[i] = &f.Task
	}
	w.store.Run(tasks...)
	for i, t := range tasks {
		if len(t.Changes) > 0 {
			gone = append(gone, keys[i])
		}
	}
	return gone
}
