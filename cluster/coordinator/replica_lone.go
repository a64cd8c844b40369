package coordinator

import (
	"encoding/binary"
	"errors"
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster/dedup"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
)

// With W=1 this store alone may have an acknowledged change. What is taken back of a key must not take that along.

// loneChanges are the latest changes that this store may have acknowledged alone.
type loneChanges struct {
	mu    sync.Mutex // guards the rest
	slots map[object.Slot]*[2]loneChange
	// before is the last time at which an earlier run may have made such a change. This run has not yet made any when
	// it is read.
	before causal.Time
	read   bool
	// until is the time up to which the disk says that there may be some.
	until causal.Time
}

// loneChange is the newest of one command. The second of a slot is the newest of all others.
type loneChange struct {
	mark dedup.Mark
	at   causal.Time
}

const (
	metaLone = "lone"
	// loneAhead is how far ahead the disk says so, for commands seldom to wait for it.
	loneAhead = 10 * time.Second
)

// note notes a change before it is committed.
func (l *loneChanges) note(store *engine.Store, slot object.Slot, change loneChange) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if change.at > l.until {
		if _, err := l.earlier(store); err != nil {
			return err
		}
		until := causal.TimeAt(change.at.Milliseconds() + loneAhead.Milliseconds())
		if err := store.SaveMeta(metaLone, binary.BigEndian.AppendUint64(nil, uint64(until))); err != nil {
			return err
		}
		l.until = until
	}
	latest := l.slots[slot]
	if latest == nil {
		if l.slots == nil {
			l.slots = map[object.Slot]*[2]loneChange{}
		}
		latest = &[2]loneChange{}
		l.slots[slot] = latest
	}
	if latest[0].mark != change.mark || !change.mark.Marked() {
		latest[1] = latest[0]
	}
	latest[0] = change
	return nil
}

// earlier is the last time at which an earlier run of the store may have made such a change. mu is held.
func (l *loneChanges) earlier(store *engine.Store) (causal.Time, error) {
	if l.read {
		return l.before, nil
	}
	kept, err := store.LoadMeta(metaLone)
	if err == nil && len(kept) == 8 {
		l.before = causal.Time(binary.BigEndian.Uint64(kept))
	}
	l.read = err == nil
	return l.before, err
}

// since reports whether an earlier run may have made such a change at a time or later.
func (l *loneChanges) since(store *engine.Store, at causal.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	last, err := l.earlier(store)
	return err != nil || last >= at
}

// missing reports whether others may lack such a change of another command, that this store has in a key.
func (l *loneChanges) missing(self causal.Node, slot object.Slot, mark dedup.Mark, own, theirs *object.Object) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	latest := l.slots[slot]
	if latest == nil || own == nil {
		return false
	}
	newest := latest[0]
	if mark.Marked() && newest.mark == mark {
		newest = latest[1]
	}
	for _, e := range own.Context {
		if e.Node != self || newest.at < e.Birth {
			continue
		}
		// All that are older than newest are covered when it is. It may be of another key of the slot: then this errs
		// on the side of what was acknowledged.
		if theirs == nil || !theirs.Context.Covers(causal.Dot(e)) &&
			!theirs.Context.Covers(causal.Dot{Actor: e.Actor, Time: newest.at}) {
			return true
		}
	}
	return false
}

// errLone says that a change is kept for the sake of another that only this store has acknowledged.
var errLone = errors.New("this store alone has acknowledged a later change of the key, or one shortly before")
