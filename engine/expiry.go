package engine

import (
	"cmp"
	"math"
	"time"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/record"
)

// ExpiryCursor is a position in the expiry index. The zero value is the start.
type ExpiryCursor []byte

// Deadlines returns the number of entries in the expiry index. It may wait for the disk.
func (s *Store) Deadlines() int64 {
	index := s.db.Index()
	defer index.Unpin()
	return index.Len()
}

// otherSlotsGrace is how long a due entry outside the requested slots is ignored. The key's coordinator will soon
// remove the key, and the entry with it.
const otherSlotsGrace = time.Minute

// ScanExpired visits up to limit keys in slots (nil means all) that have expired, or have an expired field, at the Unix
// millisecond now. It reads the expiry index in order, starting at from; a key whose deadline was extended may be
// indexed under the earlier one. next is where to resume, or nil at the end.
func (s *Store) ScanExpired(
	slots *SlotSet, now int64, from ExpiryCursor, limit int, visit func(object.Key, *object.Object),
) (next ExpiryCursor, err error) {
	var keys []object.Key
	wanted := func(key object.Key) bool { return slots == nil || slots.Has(key.Slot()) }
	next = s.eachDue(now, from, limit, func(due int64, key object.Key) (counts bool) {
		if counts = wanted(key) || now-due >= otherSlotsGrace.Milliseconds(); counts {
			keys = append(keys, key)
		}
		return counts
	})
	const preloadKeys = 256 // the smallest cache has room for them
	var extended []expiryTask
	for i := 0; i < len(keys) && err == nil; i++ {
		if i%preloadKeys == 0 {
			s.db.Preload(keys[i:min(i+preloadKeys, len(keys))])
		}
		err = s.readWithin(keys[i], math.MaxInt64, func(o *object.Object) {
			if !isDue(o, now) {
				extended = append(extended, expiryTask{key: keys[i], now: now})
			} else if wanted(keys[i]) {
				visit(keys[i], o)
			}
		})
	}
	return next, cmp.Or(err, s.runExpiryTasks(extended))
}

// ForgetExpired is ScanExpired for a standalone store. It forgets the expired keys and returns them in gone; left has
// the keys that the caller still has to handle.
func (s *Store) ForgetExpired(
	now int64, from ExpiryCursor, limit int,
) (gone, left []object.Key, next ExpiryCursor, err error) {
	var tasks []expiryTask
	next = s.eachDue(now, from, limit, func(_ int64, key object.Key) bool {
		tasks = append(tasks, expiryTask{key: key, now: now, forgets: true})
		return true
	})
	err = s.runExpiryTasks(tasks)
	for i := range tasks {
		if t := &tasks[i]; len(t.Changes) > 0 {
			gone = append(gone, t.key)
		} else if t.due {
			left = append(left, t.key)
		}
	}
	return gone, left, next, err
}

// eachDue visits the entries of the expiry index up to a Unix millisecond, until visit has counted limit of them.
func (s *Store) eachDue(
	now int64, from ExpiryCursor, limit int, visit func(due int64, key object.Key) (counts bool),
) (next ExpiryCursor) {
	index := s.db.Index()
	defer index.Unpin()
	index.Ascend(string(from), func(entry string, _ []byte) bool {
		due, key := record.SplitIndexKey(entry)
		if due > now {
			return false
		}
		if limit == 0 {
			next = ExpiryCursor(entry)
		} else if counts := visit(due, key); counts {
			limit--
		}
		return next == nil
	})
	return next
}

func isDue(o *object.Object, now int64) bool {
	if o == nil {
		return false
	}
	due := record.Due(o)
	return due != object.NoDeadline && due <= now
}

// expiryTask handles a key whose time in the expiry index has come.
type expiryTask struct {
	Task
	key     object.Key
	now     int64
	forgets bool // forget the key if it has expired and the store is standalone
	due     bool // result: the key or a field has expired
}

// Keys implements Keyed.
func (t *expiryTask) Keys(yield func(object.Key) bool) { yield(t.key) }

// DryRuns implements DryRunner.
func (t *expiryTask) DryRuns(to *DryRuns) {
	to.Add(t.key, func(access *Access) { access.Reindex(t.key) })
}

// Run forgets the key, or moves its entry to a later deadline.
func (t *expiryTask) Run(access *Access) {
	t.due = isDue(access.Raw(t.key), t.now)
	if t.forgets && access.Standalone() && access.Expired(t.key) {
		access.Forget(t.key)
	} else if !t.due {
		access.Reindex(t.key)
	}
}

func (s *Store) runExpiryTasks(all []expiryTask) (err error) {
	tasks := make([]*Task, len(all))
	for i := range all {
		t := &all[i]
		t.Slot, t.Func, tasks[i] = t.key.Slot(), t, &t.Task
	}
	s.shards.Run(tasks...)
	for _, t := range tasks {
		err = cmp.Or(err, t.Err)
	}
	return err
}
