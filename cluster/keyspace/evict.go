package keyspace

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/events"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// Eviction says which keys a store in memory that holds too much removes, as Redis's maxmemory-policy does.
type Eviction struct {
	// Evicts is false where nothing may be removed.
	Evicts bool
	// Volatile is for keys with a deadline only.
	Volatile bool
	// By is the order in which keys go.
	By EvictionOrder
}

// EvictionOrder is the order in which keys are evicted.
type EvictionOrder uint8

const (
	// AtRandom is no order.
	AtRandom EvictionOrder = iota
	// LeastRecent begins with what was not used for the longest time.
	LeastRecent
	// LeastFrequent begins with what is used least often.
	LeastFrequent
	// SoonestDeadline begins with what expires first.
	SoonestDeadline
)

// Like Redis this takes samples, and of each the worst part.
const (
	// evictSample keys are looked at, in runs of evictRun keys that are neighbors: keys are in the order of a hash, so
	// neighbors are no less random than others, and cost less to find.
	evictSample, evictRun = 512, 128
	// evictShare is the share of a sample that goes, one in so many.
	evictShare = 4
	// evictPause is how long to wait when nothing could be evicted.
	evictPause = 100 * time.Millisecond
	// evictTries is how many samples without a key that may go mean that there is none.
	evictTries = 3
)

// candidate is a key that may be evicted.
type candidate struct {
	key   object.Key
	worth float64 // the least goes first
}

// sample is some keys of the slots that this node coordinates.
type sample struct {
	live  []candidate
	empty []object.Key // removed keys, of which something is left
}

// Evict removes keys of the slots that this node coordinates while its store holds too much, until the node stops. A key is
// removed by an ordinary delete under quorums, so that its replicas stay equal. A node that is alone forgets keys
// instead, and what removed keys have left: there is nobody to tell.
func (w *Sweeper) Evict() {
	for {
		select {
		case <-w.peers.Context().Done():
			return
		case <-w.store.Pressed():
		}
		for missed := 0; w.peers.Context().Err() == nil && w.store.Room() < 0; {
			if w.evictSome() {
				missed = 0
				w.barren.Store(false)
				continue
			}
			missed++
			w.barren.Store(missed >= evictTries)
			w.peers.Sleep(evictPause)
		}
		w.barren.Store(false)
	}
}

// Evicting reports that keys are evicted when the store holds too much, so that there will be room. It is so before the first key goes, too: a
// few large writes can fill the store before anything else runs.
func (w *Sweeper) Evicting() bool { return w.policy().Evicts && !w.barren.Load() }

// evictSome takes one sample and removes the part that is worth least. It reports whether anything went.
func (w *Sweeper) evictSome() bool {
	policy := w.policy()
	slots := w.keyspace.Assignment().Slots[w.peers.Self]
	if slots == nil {
		return false
	}
	alone := len(w.peers.Ring().Nodes()) == 1
	s, err := w.sample(policy, slots, alone)
	if err != nil {
		w.logger.Warn("looking for keys to evict", "error", err)
		return false
	}
	slices.SortFunc(s.live, func(a, b candidate) int { return cmp.Compare(a.worth, b.worth) })
	worst := s.live[:(len(s.live)+evictShare-1)/evictShare]
	keys := make([]object.Key, len(worst))
	for i := range worst {
		keys[i] = worst[i].key
	}
	if !alone {
		return w.evicted(w.deleteEach(keys))
	}
	if len(s.empty) > 0 {
		return len(w.forget(s.empty)) > 0
	}
	return w.evicted(w.forget(keys))
}

// evicted counts keys that were evicted, and tells of them. It reports whether there are any.
func (w *Sweeper) evicted(gone []object.Key) bool {
	w.Evicted.Add(uint64(len(gone)))
	w.events.Ended(events.Evicted, "evicted", gone)
	return len(gone) > 0
}

// sample looks for keys that the policy may evict, and for removed ones where they can be forgotten.
func (w *Sweeper) sample(policy Eviction, slots *engine.SlotSet, alone bool) (s sample, err error) {
	everything := policy.Evicts && !policy.Volatile
	if policy.Evicts && policy.Volatile {
		if s.live, err = w.sampleVolatile(policy, slots); err != nil {
			return s, err
		}
	}
	if !everything && !alone {
		return s, nil
	}
	var places [evictSample / evictRun]engine.Place
	for i := range places {
		places[i].Slot = object.Slot(rand.IntN(object.Slots))
	}
	err = w.store.Sample(slots, places[:], evictRun, func(key object.Key, o *object.Object) {
		switch {
		case o.Tombstone():
			s.empty = append(s.empty, key)
		case everything:
			s.live = append(s.live, candidate{key, w.worth(policy, key, o)})
		}
	})
	return s, err
}

// sampleVolatile looks for keys with a deadline: the soonest, or some from a random deadline on.
func (w *Sweeper) sampleVolatile(policy Eviction, slots *engine.SlotSet) (found []candidate, err error) {
	first, last, some, err := w.store.DueRange()
	if err != nil || !some {
		return nil, err
	}
	var from engine.DuePlace
	if policy.By != SoonestDeadline {
		from = engine.DueAt(first + rand.Int64N(last-first+1))
	}
	// Other nodes coordinate some of the keys, so more are looked at than are needed.
	wrapped := from == nil
	for pages := 0; pages < 4 && len(found) < evictSample; pages++ {
		from, err = w.store.ScanDue(nil, math.MaxInt64-1, from, evictSample, func(key object.Key, o *object.Object) {
			if slots.Has(key.Slot()) && o.Deadline() != object.NoDeadline && !o.Tombstone() {
				found = append(found, candidate{key, w.worth(policy, key, o)})
			}
		})
		if err != nil || from == nil && wrapped {
			break
		}
		wrapped = wrapped || from == nil
	}
	return found, err
}

// worth is the place of a key in the order of a policy. What is known of its uses is this node's alone, so the time of
// its latest write stands in for what another node has seen.
func (w *Sweeper) worth(policy Eviction, key object.Key, o *object.Object) float64 {
	now := w.now().UnixMilli()
	written := float64(o.LatestWrite())
	table := w.usage.Table()
	switch policy.By {
	case LeastRecent:
		if table != nil {
			if idle, known := table.Idle(key, now); known {
				return max(written, float64(now-idle.Milliseconds()))
			}
		}
		return written
	case LeastFrequent:
		if table != nil {
			// Of keys that are used alike that which was written earlier goes first.
			return float64(table.Uses(key, now)) + written/math.MaxInt64
		}
		return written
	case SoonestDeadline:
		return float64(o.Deadline())
	default:
		return 0
	}
}

// deleteEach deletes keys as DEL does, and returns those that were there. What met an error is met again.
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

// forgetting removes a key without a trace.
type forgetting struct {
	engine.Task
	key object.Key
}

// Run forgets the key.
func (f *forgetting) Run(access *engine.Access) { access.Forget(f.key) }

// forget removes keys that no other node has, and returns those that were there.
func (w *Sweeper) forget(keys []object.Key) (gone []object.Key) {
	forgotten := make([]forgetting, len(keys))
	tasks := make([]*engine.Task, len(keys))
	for i, key := range keys {
		f := &forgotten[i]
		f.key, f.Slot, f.Body = key, key.Slot(), f
		tasks[i] = &f.Task
	}
	done := make(chan struct{})
	if !w.store.Do(tasks, func() { close(done) }) {
		<-done
	}
	for i, t := range tasks {
		if len(t.Changes) > 0 {
			gone = append(gone, keys[i])
		}
	}
	return gone
}
