package txn

import (
	"hash/maphash"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/record"
)

// Ledger counts a store's hints by owner. It is rebuilt from them on open, and is safe for concurrent use.
type Ledger struct {
	keys, bytes atomic.Int64
	bound       atomic.Int64 // of bytes

	mu      sync.Mutex // guards the fields below
	owners  map[record.Owner]*ownerAccount
	changes []uint32 // see Changes; nil until there is one
}

// changeBuckets is well above the number of hints that a node writes between the two polls of a reaping round.
const changeBuckets = 1 << 18

var changeSeed = maphash.MakeSeed()

func changeBucket(key object.Key) uint64 { return maphash.Comparable(changeSeed, key) % changeBuckets }

// Changes counts the changes of a key's hint, together with those of a few other keys.
func (l *Ledger) Changes(key object.Key) uint32 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.changes == nil {
		return 0
	}
	return l.changes[changeBucket(key)]
}

// ownerAccount counts the hints for one node.
type ownerAccount struct {
	keys, bytes int64
	since       map[int64]int64 // the number of hints by Debt.Since, in Unix seconds
}

// hintOverhead is the bytes that a hint takes besides its key and record.
const hintOverhead = 16

// Replace counts the change of a key's hint, given its debts and the size of its record before and after. A missing
// hint has no debts.
func (l *Ledger) Replace(key object.Key, before []record.Debt, sizeBefore int, after []record.Debt, sizeAfter int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.changes == nil {
		l.changes = make([]uint32, changeBuckets)
	}
	l.changes[changeBucket(key)]++
	count := func(debts []record.Debt, size int, by int64) {
		if len(debts) == 0 {
			return
		}
		bytes := int64(hintOverhead + len(key.Name) + size)
		l.keys.Add(by)
		l.bytes.Add(by * bytes)
		for _, d := range debts {
			l.owner(d.Owner).count(d.Since, by, bytes)
		}
	}
	count(after, sizeAfter, 1)
	count(before, sizeBefore, -1)
	for _, d := range before {
		if l.owners[d.Owner].keys == 0 {
			delete(l.owners, d.Owner)
		}
	}
}

func (l *Ledger) owner(id record.Owner) *ownerAccount {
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

// Clear forgets all hints. It must be called before the first Replace.
func (l *Ledger) Clear() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.keys.Store(0)
	l.bytes.Store(0)
	l.owners = map[record.Owner]*ownerAccount{}
}

// Bound sets the limit on the bytes of hints. Existing hints are kept.
func (l *Ledger) Bound(bytes int64) { l.bound.Store(bytes) }

// Room returns the bytes left below the limit.
func (l *Ledger) Room() int64 { return l.bound.Load() - l.bytes.Load() }

// For returns the number of hints for a node.
func (l *Ledger) For(owner record.Owner) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if o := l.owners[owner]; o != nil {
		return o.keys
	}
	return 0
}

// HintStats are statistics of a store's hints.
type HintStats struct {
	// Keys is the number of hints, Bytes their size.
	Keys, Bytes int64
	// Owners has an entry for each node with hints, sorted by id.
	Owners []OwnerStats
}

// OwnerStats are statistics of the hints for one node.
type OwnerStats struct {
	Owner       record.Owner
	Keys, Bytes int64
	// Oldest is when the oldest of them was first written, to the second.
	Oldest time.Time
}

// Stats returns the current statistics.
func (l *Ledger) Stats() HintStats {
	out := HintStats{Keys: l.keys.Load(), Bytes: l.bytes.Load()}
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
