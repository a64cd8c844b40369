package causal

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

// ErrDrift means that a peer's time is further ahead of this node's wall clock than is allowed.
var ErrDrift = errors.New("clock drift too large")

// Clock is the hybrid logical clock of one store. Its readings are strictly increasing for the life of the store,
// restarts and backward jumps of the wall clock included.
//
// A store must never issue a time twice, or two events would share a dot. The clock therefore never passes a durable
// ceiling, and a restart begins at the previous run's ceiling. reserve raises the ceiling ahead of use.
//
// The ceiling is Reserve ahead of the wall clock, not of the last reading. Otherwise a store in a crash loop would
// drift ahead by Reserve with each restart, until peers rejected its times. This way, each crash after the first adds
// at most step.
type Clock struct {
	wall    func() time.Time
	reserve func(ceiling Time) error

	last, ceiling atomic.Uint64 // of Time
	raising       sync.Mutex    // held while the ceiling is raised; readings below it go on
}

const (
	// Reserve is how far ahead of the wall clock the ceiling is made durable.
	Reserve = 3 * time.Second
	// step is the ceiling's minimum lead over the last reading. Each millisecond has room for 65,536 events.
	step = 100 * time.Millisecond
)

// NewClock returns a clock whose first reading is above start, the ceiling that an earlier run made durable (0 for a
// new store). reserve must not return before ceiling is on disk.
func NewClock(wall func() time.Time, start Time, reserve func(ceiling Time) error) *Clock {
	c := &Clock{wall: wall, reserve: reserve}
	c.last.Store(uint64(start))
	c.ceiling.Store(uint64(start))
	return c
}

// Now returns the next time: the wall clock's if it has advanced, otherwise the last reading plus one. An error means
// that the ceiling could not be raised; no time was issued.
func (c *Clock) Now() (Time, error) { return c.At(c.wall().UnixMilli()) }

// At is Now for a caller that has read the wall clock, once for many events.
func (c *Clock) At(milliseconds int64) (Time, error) {
	for {
		next, issued := c.TryAt(milliseconds)
		if issued {
			return next, nil
		}
		if err := c.cover(next, 0); err != nil {
			return 0, err
		}
	}
}

// TryAt is At for a caller that must not wait for the disk. It reports false if the ceiling is reached.
func (c *Clock) TryAt(milliseconds int64) (Time, bool) {
	for {
		last := c.last.Load()
		next := max(Time(last)+1, TimeAt(milliseconds))
		if uint64(next) >= c.ceiling.Load() {
			return next, false
		}
		if c.last.CompareAndSwap(last, uint64(next)) {
			return next, true
		}
	}
}

// cover raises the ceiling unless it is more than margin above next.
func (c *Clock) cover(next, margin Time) error {
	if uint64(next+margin) < c.ceiling.Load() {
		return nil
	}
	c.raising.Lock()
	defer c.raising.Unlock()
	if uint64(next+margin) < c.ceiling.Load() {
		return nil
	}
	return c.raise(next)
}

// raise persists a ceiling above next. It never lowers the ceiling, even if the wall clock was set back: peers treat a
// store whose ceiling is below a time they have seen as restored from an old copy.
func (c *Clock) raise(next Time) error {
	wall := c.wall().UnixMilli()
	ceiling := TimeAt(max(wall+Reserve.Milliseconds(), next.Milliseconds()+step.Milliseconds()))
	if uint64(ceiling) <= c.ceiling.Load() {
		return nil
	}
	if err := c.reserve(ceiling); err != nil {
		return fmt.Errorf("reserve times up to %d: %w", ceiling, err)
	}
	c.ceiling.Store(uint64(ceiling))
	return nil
}

// Extend raises the ceiling when less than half of Reserve is left, so that Now seldom has to wait for the disk.
func (c *Clock) Extend() error {
	return c.cover(max(Time(c.last.Load())+1, TimeAt(c.wall().UnixMilli())), TimeAt(Reserve.Milliseconds()/2))
}

// Observe moves the clock past a time that another node issued, so that what is written here after seeing a write
// is newer than it. A time more than drift ahead of the wall clock is refused with ErrDrift and changes nothing: one
// wrong clock must not drag the others with it.
func (c *Clock) Observe(t Time, drift time.Duration) error {
	for {
		last := Time(c.last.Load())
		if t <= last {
			return nil
		}
		if t.Milliseconds() > last.Milliseconds() { // the wall clock is read once per millisecond
			if ahead := t.Milliseconds() - c.wall().UnixMilli(); ahead > drift.Milliseconds() {
				return fmt.Errorf("%w: %d ms ahead", ErrDrift, ahead)
			}
		}
		if err := c.cover(t, 0); err != nil {
			return err
		}
		if c.last.CompareAndSwap(uint64(last), uint64(t)) {
			return nil
		}
	}
}

// Reserved reports whether a time is below the ceiling, so that Observe need not wait for the disk.
func (c *Clock) Reserved(t Time) bool { return uint64(t) < c.ceiling.Load() }

// Last returns the latest time that was issued or observed.
func (c *Clock) Last() Time { return Time(c.last.Load()) }
