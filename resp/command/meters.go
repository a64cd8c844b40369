package command

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/keyspace"
	"github.com/kindredkv/kindred/engine/object"
)

// MeterSettings say what is recorded of commands besides their durations.
type MeterSettings struct {
	// RequestLargerThan and ReplyLargerThan are the minimum sizes that COMMANDLOG keeps, in bytes. A negative value
	// disables the log.
	RequestLargerThan, ReplyLargerThan int64
	// RequestMaxLen and ReplyMaxLen bound its entries.
	RequestMaxLen, ReplyMaxLen int
	// SlotStats counts the cost of commands for each slot.
	SlotStats bool
}

// meters record what the commands of this node's clients cost, for COMMANDLOG, HOTKEYS and CLUSTER SLOT-STATS. As in
// stats, commands that run together share their time.
type meters struct {
	requests, replies slowlog
	profiling         atomic.Bool // profile is active

	mu      sync.Mutex        // guards what follows, and what they point to
	profile *keyspace.Profile // of HOTKEYS START; nil when there is none
	slots   map[object.Slot]keyspace.Cost
}

// metered is a completed keyed command.
type metered struct {
	keys []object.Key
	cost keyspace.Cost
}

// Meter records a command whose reply is reply bytes long.
func (rec *Recorder) Meter(spec *Spec, args [][]byte, reply int) {
	settings, m := &rec.h.Settings().Meters, &rec.h.Stats.Meters
	if threshold := settings.RequestLargerThan; threshold >= 0 && rec.s.QueryBytes() >= threshold {
		rec.MeterRequest(spec, args)
	}
	if threshold := settings.ReplyLargerThan; threshold >= 0 && int64(reply) >= threshold {
		rec.logLarge(&m.replies, spec, args, int64(reply), settings.ReplyMaxLen)
	}
	if settings.SlotStats || m.profiling.Load() {
		rec.meterKeys(spec, args, reply)
	}
}

// MeterRequest records only the size of a command, such as one that is queued for EXEC.
func (rec *Recorder) MeterRequest(spec *Spec, args [][]byte) {
	settings := &rec.h.Settings().Meters
	if threshold := settings.RequestLargerThan; threshold >= 0 && rec.s.QueryBytes() >= threshold {
		if size := requestSize(args); size >= threshold {
			rec.logLarge(&rec.h.Stats.Meters.requests, spec, args, size, settings.RequestMaxLen)
		}
	}
}

// meterKeys records the cost of a command for its keys, if that is wanted.
func (rec *Recorder) meterKeys(spec *Spec, args [][]byte, reply int) {
	wanted := rec.h.Settings().Meters.SlotStats || rec.h.Stats.Meters.profiling.Load()
	if !wanted || !spec.OnKeys() || rec.s.Forwarded {
		return
	}
	var keys []object.Key
	for _, i := range spec.positions(args) {
		keys = append(keys, object.Key{Name: string(args[i])})
	}
	if len(keys) > 0 {
		rec.metered = append(rec.metered, metered{keys, keyspace.Cost{In: requestSize(args), Out: int64(reply)}})
	}
}

func (rec *Recorder) logLarge(l *slowlog, spec *Spec, args [][]byte, bytes int64, limit int) {
	if limit == 0 || spec.Flags&SkipSlowlog != 0 || spec.Inner != nil || len(args) == 0 || rec.s.Forwarded {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.keep(rec, args, bytes, rec.h.Now())
	l.trim(limit)
}

// requestSize is the length of a command in RESP.
func requestSize(args [][]byte) int64 {
	header := func(n int) int64 {
		size := int64(len("*0\r\n"))
		for ; n >= 10; n /= 10 {
			size++
		}
		return size
	}
	size := header(len(args))
	for _, arg := range args {
		size += header(len(arg)) + int64(len(arg)+len("\r\n"))
	}
	return size
}

// countMetered divides elapsed among the commands metered since the last call, and records them.
func (rec *Recorder) countMetered(elapsed time.Duration) {
	if len(rec.metered) == 0 {
		return
	}
	share, bySlot := max(0, elapsed)/time.Duration(len(rec.metered)), rec.h.Settings().Meters.SlotStats
	rec.h.WithProfile(func(profile *keyspace.Profile) *keyspace.Profile {
		for _, c := range rec.metered {
			c.cost.Time = share
			if profile != nil {
				profile.Note(c.keys, c.cost)
			}
			if bySlot {
				rec.h.Stats.Meters.noteSlot(c.keys[0].Slot(), c.cost)
			}
		}
		return profile
	})
	rec.metered = rec.metered[:0]
}

// WithProfile runs f with exclusive access to the profile of HOTKEYS, nil for none, and keeps the one that f returns.
func (h *Handler) WithProfile(f func(*keyspace.Profile) *keyspace.Profile) {
	m := &h.Stats.Meters
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.profile != nil {
		m.profile.Advance(h.Now())
	}
	m.profile = f(m.profile)
	m.profiling.Store(m.profile != nil && m.profile.Active)
}

// noteSlot adds cost to a slot's total. mu must be held.
func (m *meters) noteSlot(slot object.Slot, cost keyspace.Cost) {
	if m.slots == nil {
		m.slots = map[object.Slot]keyspace.Cost{}
	}
	m.slots[slot] = m.slots[slot].Plus(cost)
}

// SlotCost is what the commands on a slot have cost since CONFIG RESETSTAT, while MeterSettings.SlotStats was on.
func (m *meters) SlotCost(slot object.Slot) keyspace.Cost {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.slots[slot]
}

func (m *meters) resetSlots() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.slots = nil
}
