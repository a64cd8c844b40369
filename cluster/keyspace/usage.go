package keyspace

import (
	"math/bits"
	"sync/atomic"
	"time"

	"github.com/zeebo/xxh3"

	"github.com/kindredkv/kindred/engine/object"
)

// This file tracks approximately when and how often keys are accessed, so that eviction can choose its victims.
//
// Like Redis, it keeps a few bytes per key and relies on sampling. For LRU they hold the time of the last access; for
// LFU, the minute of the last access and a logarithmic counter that decays over time. Unlike in Redis, they are in a
// table indexed by the key's hash, because a key need not be in memory. Keys that collide appear more used than they
// are. A UsageTable is safe for concurrent use.

// UsageMode selects what a table tracks.
type UsageMode uint8

const (
	// Recency tracks the time of the last access, for LRU.
	Recency UsageMode = iota
	// Frequency tracks how often a key is accessed, for LFU.
	Frequency
)

// UsageTable holds access statistics by key hash. Times are Unix milliseconds.
type UsageTable struct {
	mode   UsageMode
	epoch  int64 // Unix milliseconds; words count from a while before it
	shift  int   // turns a hash into an index
	chance atomic.Uint64
	words  []atomic.Uint32 // 0: never used
}

// Redis's defaults of lfu-log-factor and lfu-decay-time, and the count of a key that is new.
const (
	logFactor   = 10
	decayTime   = time.Minute
	initialUses = 5
	mostUses    = 255
)

// usageTick is the resolution of Recency. A small store under heavy writes turns over in a fraction of a second, and a
// coarser tick would make keys in use look older than those just written. 32 bits of ticks wrap after 497 days, so idle
// times are modular differences, whose top month is taken to mean that the clock was set back.
const (
	usageTick = 10 * time.Millisecond
	setBack   = uint32(1<<32 - 30*24*time.Hour/usageTick)
	recently  = 1 // in place of 0, which is never
)

// NewUsageTable returns a table sized for the given number of keys.
func NewUsageTable(mode UsageMode, keys int, now int64) *UsageTable {
	size := bits.Len64(uint64(max(keys, 1<<10)) - 1)
	return &UsageTable{
		mode: mode, epoch: now - decayTime.Milliseconds(), shift: 64 - size, words: make([]atomic.Uint32, 1<<size),
	}
}

// Mode is what the table keeps.
func (t *UsageTable) Mode() UsageMode { return t.mode }

// Counts reports whether a use should be recorded. A new key has the time of its write, so its entry, or an absent
// key's, would only make others look recent.
func (t *UsageTable) Counts(absent bool) bool { return t.mode != Recency || !absent }

// usageHash is part of the peer protocol.
func usageHash(key object.Key) uint64 {
	return xxh3.HashString(key.Name) ^ uint64(key.DB)*0x9e3779b97f4a7c15
}

func (t *UsageTable) word(key object.Key) *atomic.Uint32 { return &t.words[usageHash(key)>>t.shift] }

// Touch records an access. Concurrent updates may be lost.
func (t *UsageTable) Touch(key object.Key, now int64) { t.touch(usageHash(key), now) }

func (t *UsageTable) touch(hash uint64, now int64) {
	w := &t.words[hash>>t.shift]
	old := w.Load()
	next := max(recently, uint32(t.since(now, usageTick)))
	if t.mode == Frequency {
		next = t.counted(old, now)
	}
	if next != old {
		w.Store(next)
	}
}

// since returns how many units have passed since the epoch, at least 1.
func (t *UsageTable) since(now int64, unit time.Duration) int64 {
	return max(1, (now-t.epoch)/unit.Milliseconds())
}

// counted returns a Frequency word after one more access. A word holds the minute of the last access and the count at
// that time.
func (t *UsageTable) counted(old uint32, now int64) uint32 {
	uses := uint32(initialUses)
	if old != 0 {
		uses = t.decayed(old, now)
	}
	if uses < mostUses && t.grows(uses) {
		uses++
	}
	return uint32(t.since(now, decayTime))<<8 | uses
}

// grows decides at random whether to increment a counter. The probability falls as the counter rises.
func (t *UsageTable) grows(uses uint32) bool {
	beyond := uint64(max(uses, initialUses) - initialUses)
	drawn := t.chance.Add(0x9e3779b97f4a7c15)
	drawn ^= drawn >> 31
	drawn *= 0xbf58476d1ce4e5b9
	return (drawn>>32)%(beyond*logFactor+1) == 0
}

// decayed returns the count of a word now.
func (t *UsageTable) decayed(word uint32, now int64) uint32 {
	passed := t.since(now, decayTime) - int64(word>>8)
	return uint32(max(0, int64(word&mostUses)-max(0, passed)))
}

// Idle returns the time since the key's last access. It reports false if there was none, or the mode is not Recency.
func (t *UsageTable) Idle(key object.Key, now int64) (idle time.Duration, known bool) {
	word := t.word(key).Load()
	if word == 0 || t.mode != Recency {
		return 0, false
	}
	ticks := uint32(t.since(now, usageTick)) - word
	if ticks >= setBack {
		ticks = 0
	}
	return time.Duration(ticks) * usageTick, true
}

// age returns the milliseconds since a key's last access or write, by which LRU evicts. They count double for a key
// that has not been used since it was created, as in a segmented LRU: most such keys never will be.
func (t *UsageTable) age(key object.Key, written, now int64) int64 {
	sinceWrite := now - written
	if idle, known := t.Idle(key, now); known && (idle-usageTick).Milliseconds() <= sinceWrite {
		return min(idle.Milliseconds(), sinceWrite)
	}
	return 2 * sinceWrite
}

// Uses returns the logarithmic count of the key's uses, 0 to 255. A key that was never seen has the initial count, as
// in Redis.
func (t *UsageTable) Uses(key object.Key, now int64) uint8 {
	word := t.word(key).Load()
	if word == 0 || t.mode != Frequency {
		return initialUses
	}
	return uint8(t.decayed(word, now))
}
