package serial

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// registers holds an acceptor's rows, and writes them to the store's metadata. A row's name is a prefix and its first
// slot. After a crash stored rows may overlap, so they are loaded by merging.
type registers struct {
	store  Store
	prefix string
	wake   chan struct{} // signalled when a row becomes busy

	mu sync.Mutex // guards the fields below
	partition
	busy map[*row]bool // the rows whose entry is not idle
	buf  []byte

	// What leaderless reads need: see unapplied.go.
	marks    [object.Slots]atomic.Uint32 // may be read without mu
	lastMark uint32
	awaited  map[object.Key][]*awaitedChange
	watched  bool // by a readWatcher
}

func (all *registers) load(store Store, prefix string) error {
	all.store, all.prefix, all.wake, all.busy = store, prefix, make(chan struct{}, 1), map[*row]bool{}
	err := store.EachMeta(prefix, func(name string, value []byte) error {
		r, err := decode(value, readRow)
		if err != nil {
			return fmt.Errorf("%w: register %s cannot be decoded", engine.ErrBroken, name)
		}
		all.merge(r)
		return nil
	})
	if err != nil {
		return err
	}
	return all.persist(time.Now())
}

// update calls f with mu held, and logs its changes.
func (all *registers) update(f func()) error {
	all.mu.Lock()
	defer all.mu.Unlock()
	f()
	return all.persist(time.Now())
}

// persist appends the changed rows to the store's log, without syncing that. The highest go first, so that the part of
// a split row that keeps the name overwrites it last. mu must be held.
func (all *registers) persist(now time.Time) (err error) {
	slices.SortFunc(all.changed, func(a, b *row) int { return cmp.Compare(b.slots[0], a.slots[0]) })
	for _, r := range slices.Compact(all.changed) {
		if r.name == "" {
			r.name, r.header = all.prefix+strconv.Itoa(int(r.slots[0])), appendRowHeader(nil, r.slots)
		}
		b := appendRegister(append(all.buf, r.header...), r.register)
		if cap(b) <= largeEntry {
			all.buf = b[:0]
		}
		err, r.written = cmp.Or(err, all.store.WriteMeta(r.name, b)), now
		all.mark(r)
		if r.accepted.idle() {
			delete(all.busy, r)
		} else if !all.busy[r] {
			all.busy[r] = true
			signal(all.wake)
		}
	}
	clear(all.changed)
	all.changed = all.changed[:0]
	return err
}

// vote decides a request for the slots of a group, all or none. mu must be held.
func (all *registers) vote(slots []object.Slot, q *voteRequest, now time.Time) (v vote) {
	rows := all.isolate(slots)
	v.promised, v.granted = promiseOf(rows), all.persist(now) == nil
	for _, r := range rows {
		_, granted := register{v.promised, r.accepted}.decide(q)
		v.granted = v.granted && granted
	}
	if !v.granted {
		return v
	}
	var replaced []*row
	if q.phase == phaseAccept && len(rows) > 1 {
		replaced, rows = rows, []*row{all.add(slots, register{v.promised, noEntry})}
	}
	for _, r := range rows {
		if after, _ := r.decide(q); after != r.register {
			all.set(r, after)
		}
		if q.phase == phasePrepare {
			v.rows = append(v.rows, *r)
		}
		r.heard = now
	}
	err := all.persist(now)
	for _, r := range replaced {
		delete(all.busy, r)
		if r.name != rows[0].name {
			err = cmp.Or(err, all.store.WriteMeta(r.name, nil))
		}
	}
	v.granted = err == nil
	return v
}

// get returns a slot's register, and when its leader was last heard.
func (all *registers) get(slot object.Slot) (register, time.Time) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if r := all.of[slot]; r != nil {
		return r.register, r.heard
	}
	return register{accepted: noEntry}, time.Time{}
}

func (all *registers) promised(slot object.Slot) ballot {
	r, _ := all.get(slot)
	return r.promised
}

// rows returns copies of all rows.
func (all *registers) rows() (list []row) {
	all.mu.Lock()
	defer all.mu.Unlock()
	for r := range all.all {
		list = append(list, *r)
	}
	return list
}

func (all *registers) countBusy() int {
	all.mu.Lock()
	defer all.mu.Unlock()
	return len(all.busy)
}

// signal wakes the receiver of a channel with a capacity of one.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
