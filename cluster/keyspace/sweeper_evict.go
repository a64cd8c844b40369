package keyspace

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mem"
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
)

// Like Redis, eviction samples keys and removes the lowest-scoring ones of each sample.
const (
	// A sample has evictSample keys, in runs of evictRun adjacent keys. Keys are in hash order, so adjacent keys are as
	// random as any, and cheaper to find.
	evictSample, evictRun = 512, 128
	// One in evictShare keys of a sample is evicted.
	evictShare = 4
	// evictPause is how long to wait when nothing could be evicted.
	evictPause = 100 * time.Millisecond
	// After evictTries consecutive samples without an evictable key, the sweeper assumes that there is none.
	evictTries = 3
)

// candidate is a key that may be evicted.
type candidate struct {
	key   object.Key
	score float64 // the lowest is evicted first
}

// sample is a sample of the keys in the slots that this node coordinates.
type sample struct {
	live       []candidate
	tombstones []object.Key // deleted keys that still take up space
	// hands are where the next runs begin. They go round the store, so every key is examined equally often.
	hands []engine.Cursor

	// Reused from sample to sample: a full cache leaves the garbage collector little headroom.
	names  mem.Arena[byte] // of live
	kept   mem.Strings
	scores []float64
	keys   []object.Key
	purges []purgeTask
	tasks  []*engine.Task
}

// keep returns a copy of a key that outlives the sample.
func (s *sample) keep(key object.Key) object.Key {
	return object.Key{DB: key.DB, Name: s.kept.Of([]byte(key.Name))}
}

// keepAll replaces keys with such copies.
func (s *sample) keepAll(keys []object.Key) []object.Key {
	for i := range keys {
		keys[i] = s.keep(keys[i])
	}
	return keys
}

// worst returns the share of the live keys with the lowest scores. Their names are valid until the next sample.
func (s *sample) worst() []object.Key {
	s.scores, s.keys = s.scores[:0], s.keys[:0]
	for _, c := range s.live {
		s.scores = append(s.scores, c.score)
	}
	n := (len(s.live) + evictShare - 1) / evictShare
	selectNth(s.scores, n-1)
	for _, order := range [...]int{-1, 0} { // those below the n-th score, and then those equal to it
		for _, c := range s.live {
			if len(s.keys) < n && cmp.Compare(c.score, s.scores[n-1]) == order {
				s.keys = append(s.keys, c.key)
			}
		}
	}
	return s.keys
}

// selectNth puts at index n the value that sorting would put there, in linear time on average (Hoare's quickselect).
func selectNth(s []float64, n int) {
	for low, high := 0, len(s)-1; low < high; {
		pivot, i, j := s[n], low, high
		for i <= j {
			switch {
			case s[i] < pivot:
				i++
			case s[j] > pivot:
				j--
			default:
				s[i], s[j] = s[j], s[i]
				i, j = i+1, j-1
			}
		}
		if j < n {
			low = i
		}
		if n < i {
			high = j
		}
	}
}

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
		for missed := 0; w.peers.Context().Err() == nil && w.store.FreeMemory() < 0; {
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

// evictSome takes one sample and evicts its lowest-scoring keys. It reports whether anything was removed.
func (w *Sweeper) evictSome(slots *engine.SlotSet) bool {
	standalone := len(w.peers.Ring().Nodes()) == 1 && !w.keyspace.coordinator.Journal.On()
	s := <-w.sampling
	keys := s.keepAll(slices.Clone(w.choose(s, slots, w.policy(), standalone)))
	if !standalone {
		w.sampling <- s // the next sample need not wait for the replicas
		return w.evicted(w.deleteEach(keys))
	}
	defer func() { w.sampling <- s }()
	if len(s.tombstones) > 0 {
		return len(w.purge(s, s.tombstones)) > 0
	}
	return w.evicted(w.purge(s, keys))
}

// choose takes a sample, and returns the keys to evict.
func (w *Sweeper) choose(s *sample, slots *engine.SlotSet, policy Eviction, standalone bool) []object.Key {
	if err := w.sample(s, policy, slots, standalone); err != nil {
		w.logger.Warn("looking for keys to evict", "error", err)
		return nil
	}
	w.addUsage(policy, s.live)
	return s.worst()
}

// evicted counts evicted keys and publishes their events. It reports whether there were any.
func (w *Sweeper) evicted(gone []object.Key) bool {
	w.Evicted.Add(uint64(len(gone)))
	w.events.Ended(pubsub.EvictedEvents, "evicted", gone)
	return len(gone) > 0
}

// sample finds keys that the policy may evict and, on a standalone node, tombstones.
func (w *Sweeper) sample(s *sample, policy Eviction, slots *engine.SlotSet, standalone bool) (err error) {
	s.live, s.tombstones = s.live[:0], s.tombstones[:0]
	s.names.Clear()
	everything := policy.Evicts && !policy.Volatile
	if policy.Evicts && policy.Volatile {
		s.live, err = w.sampleVolatile(policy, slots)
		if err != nil {
			return err
		}
	}
	if !everything && !standalone {
		return nil
	}
	for i := len(s.hands); i < evictSample/evictRun; i++ {
		s.hands = append(s.hands, engine.Cursor{Slot: object.Slot(i * object.Slots * evictRun / evictSample)})
	}
	err = w.store.SampleInPlace(slots, s.hands, evictRun, func(key object.Key, o *object.Object) {
		switch {
		case o.Tombstone():
			s.tombstones = append(s.tombstones, s.keep(key))
		case everything && !w.keyspace.isSerial(key, o):
			key.Name = mem.AsString(append(s.names.Take(len(key.Name))[:0], key.Name...))
			s.live = append(s.live, candidate{key, score(policy, o)})
		}
	})
	return err
}

// sampleVolatile finds keys with a deadline, starting at the earliest deadline or at a random one.
func (w *Sweeper) sampleVolatile(policy Eviction, slots *engine.SlotSet) (found []candidate, err error) {
	first, last, some, err := w.store.DeadlineRange()
	if err != nil || !some {
		return nil, err
	}
	var from engine.ExpiryCursor
	if policy.By != SoonestDeadline {
		from = engine.ExpiryCursorAt(first + rand.Int64N(last-first+1))
	}
	// Other nodes coordinate some of the keys, so more are read than are needed.
	wrapped := from == nil
	for pages := 0; pages < 4 && len(found) < evictSample; pages++ {
		from, err = w.store.ScanExpired(nil, math.MaxInt64-1, from, evictSample,
			func(key object.Key, o *object.Object) {
				if slots.Has(key.Slot()) && o.Deadline() != object.NoDeadline && !o.Tombstone() &&
					!w.keyspace.isSerial(key, o) {
					found = append(found, candidate{key, score(policy, o)})
				}
			})
		if err != nil || (from == nil && wrapped) {
			break
		}
		wrapped = wrapped || from == nil
	}
	return found, err
}

// score ranks a key by its object. Access statistics are local to this node, so the time of the latest write
// approximates the accesses that other nodes have seen.
func score(policy Eviction, o *object.Object) float64 {
	switch policy.By {
	case LeastRecent, LeastFrequent:
		return float64(o.LatestWrite())
	case SoonestDeadline:
		return float64(o.Deadline())
	default:
		return 0
	}
}

// addUsage refines scores with this node's access statistics.
func (w *Sweeper) addUsage(policy Eviction, all []candidate) {
	table, now := w.usage.Table(), w.now().UnixMilli()
	for i := 0; table != nil && i < len(all); i++ {
		mem.Prefetch(table.word(all[i].key))
	}
	for i := 0; table != nil && i < len(all); i++ {
		switch c := &all[i]; policy.By {
		case LeastRecent:
			c.score = -float64(table.age(c.key, int64(c.score), now))
		case LeastFrequent:
			// Among equally used keys, the one written earlier is evicted first.
			c.score = float64(table.Uses(c.key, now)) + c.score/math.MaxInt64
		}
	}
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
