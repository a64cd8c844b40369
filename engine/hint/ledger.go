// Package hint keeps account of hints: objects that a store keeps for nodes that were away.
//
// A hint is one row a key (row.Hint), beside the rows of objects, which has the ids of the nodes that it is owed to.
// The appliers write these rows. A Ledger tells how many there are, for whom and since when, and reads them. All that
// it counts can be told from the rows.
package hint

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

// Ledger is the account of the hints of one store. All methods may be called from any goroutine.
type Ledger struct {
	disk        *disk.Disk
	keys, bytes atomic.Int64
	bound       atomic.Int64 // of bytes

	mu     sync.Mutex // guards the two below
	slots  map[object.Slot]*slotAccount
	owners map[row.Owner]*ownerAccount
}

type slotAccount struct {
	keys int
	seq  uint64 // the last batch that changed a hint of the slot
}

// ownerAccount is of the hints that are owed to one node.
type ownerAccount struct {
	keys, bytes int64
	since       map[int64]int64 // how many since each Unix second
}

// Open counts the hints that a store holds. bound is how many bytes they may take.
func Open(d *disk.Disk, bound int64) (*Ledger, error) {
	l := &Ledger{disk: d}
	l.Bound(bound)
	l.Clear()
	return l, d.Each(row.TagHint, func(stored, value []byte) error {
		slot, _, key, err := row.SplitKey(stored)
		if err != nil {
			return err
		}
		debts, object, err := row.SplitHint(value)
		if err != nil {
			return err
		}
		l.Replace(0, slot, Entry{}, Entry{debts, Size(key, len(value)+row.CutIn(object))})
		return nil
	})
}

// Entry is what a hint counts for. That of none has no debts.
type Entry struct {
	Debts []row.Debt
	Bytes int64
}

// Size is how many bytes a hint counts for whose row has so many.
func Size(key object.Key, stored int) int64 {
	return int64(len(row.LocalPrefix) + 1 + row.ObjectPrefix + len(key.Name) + stored)
}

// Replace counts a hint that takes the place of another, or of none, or goes. seq is the number of the batch that did
// so.
func (l *Ledger) Replace(seq uint64, slot object.Slot, before, after Entry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.slots[slot]
	if s == nil {
		s = &slotAccount{}
		l.slots[slot] = s
	}
	s.seq = seq
	count := func(e Entry, by int64) {
		if len(e.Debts) == 0 {
			return
		}
		s.keys += int(by)
		l.keys.Add(by)
		l.bytes.Add(by * e.Bytes)
		for _, d := range e.Debts {
			l.owner(d.Owner).count(d.Since, by, e.Bytes)
		}
	}
	count(after, 1)
	count(before, -1)
	for _, d := range before.Debts {
		if o := l.owners[d.Owner]; o.keys == 0 {
			delete(l.owners, d.Owner)
		}
	}
}

func (l *Ledger) owner(id row.Owner) *ownerAccount {
	o := l.owners[id]
	if o == nil {
		o = &ownerAccount{since: map[int64]int64{}}
		l.owners[id] = o
	}
	return o
}

func (o *ownerAccount) count(since, by, bytes int64) {
	o.keys += by
	o.bytes += by * bytes
	second := since / 1000
	if o.since[second] += by; o.since[second] == 0 {
		delete(o.since, second)
	}
}

// Clear forgets all: the rows are gone.
func (l *Ledger) Clear() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.keys.Store(0)
	l.bytes.Store(0)
	l.slots, l.owners = map[object.Slot]*slotAccount{}, map[row.Owner]*ownerAccount{}
}

// Bound changes the bytes that hints may take. What is there stays.
func (l *Ledger) Bound(bytes int64) { l.bound.Store(bytes) }

// Room is how many bytes of hints may be added.
func (l *Ledger) Room() int64 { return l.bound.Load() - l.bytes.Load() }

// In is how many hints of a slot there are.
func (l *Ledger) In(slot object.Slot) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	if s := l.slots[slot]; s != nil {
		return s.keys
	}
	return 0
}

// For is how many hints there are for a node.
func (l *Ledger) For(owner row.Owner) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if o := l.owners[owner]; o != nil {
		return o.keys
	}
	return 0
}

// Changed is the last batch that changed a hint of the slot.
func (l *Ledger) Changed(slot object.Slot) uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if s := l.slots[slot]; s != nil {
		return s.seq
	}
	return 0
}

// Stats are figures of a store's hints.
type Stats struct {
	// Keys is the number of hints, Bytes what they take.
	Keys, Bytes int64
	// Owners are the nodes that they are owed to, by id.
	Owners []OwnerStats
}

// OwnerStats are figures of the hints that are owed to one node.
type OwnerStats struct {
	Owner       row.Owner
	Keys, Bytes int64
	// Oldest is when the oldest of them was first written, to the second.
	Oldest time.Time
}

// Stats are the figures of now.
func (l *Ledger) Stats() Stats {
	out := Stats{Keys: l.keys.Load(), Bytes: l.bytes.Load()}
	if out.Keys == 0 {
		return out
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for id, o := range l.owners {
		stats := OwnerStats{Owner: id, Keys: o.keys, Bytes: o.bytes}
		oldest := int64(0)
		for second := range o.since {
			if oldest == 0 || second < oldest {
				oldest = second
			}
		}
		stats.Oldest = time.Unix(oldest, 0)
		out.Owners = append(out.Owners, stats)
	}
	slices.SortFunc(out.Owners, func(a, b OwnerStats) int { return strings.Compare(string(a.Owner), string(b.Owner)) })
	return out
}
