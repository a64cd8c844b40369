package storage

import (
	"time"

	"golang.org/x/time/rate"
)

// A store saves its log after idleSeconds without a write. A log of idleBytes is saved after one second, unless
// idleLookups show that readers need the processors.
const idleBytes, idleSeconds, idleLookups = 1 << 20, 10, 1000

// However little a checkpoint saves, its table overlaps all others, and every eighth has Pebble rewrite a whole level.
// Checkpoints below smallLag are therefore rate-limited to one per smallInterval. That is also the longest time for
// which a write goes without one, since a short log may have deleted much.
const smallLag, smallBurst, smallInterval = 0.25, 8, 30 * time.Minute

// tickLoop runs once a second from a write until the store is idle and saved.
func (db *DB) tickLoop() {
	c, small := &db.checkpoints, rate.NewLimiter(rate.Every(smallInterval), smallBurst)
	for await(db, db.written) {
		saved, savedAt := c.position(), time.Now()
		for idle, pending := 0, true; pending || idle < idleSeconds || c.starved.Load() || c.garbage.Load(); {
			sequence, lookups := db.Sequence(), db.lookups()
			if !await(db, time.After(time.Second)) {
				return
			}
			if idle++; sequence != db.Sequence() {
				idle, pending = 0, true
				_ = db.Clock().Extend() // an error fails the store
			}
			if at := c.position(); at != saved {
				saved, savedAt = at, time.Now()
			}
			unsaved := db.log.End() - saved
			early := idle > 0 && unsaved >= idleBytes && db.lookups()-lookups < idleLookups
			late := idle > 0 && idle%idleSeconds == 0
			wanted := pending && (early || late || time.Since(savedAt) >= smallInterval)
			needed := c.starved.Load() || db.NearlyFull() || (late && c.garbage.Load())
			if needed || (wanted && (unsaved == 0 || db.lag() >= smallLag || small.Allow())) {
				pending, savedAt = false, time.Now()
				signal(c.due)
			}
		}
	}
}

func (db *DB) lookups() (n uint64) {
	for _, p := range db.data.Load().slotPartitions() {
		p.Lock()
		n += p.table.lookups
		p.Unlock()
	}
	return n
}
