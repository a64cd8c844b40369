package peers

import (
	"math/rand/v2"
	"time"
)

// ChangeIDAt returns an id for a ring change requested at now. Changes run in roughly the order in which they were
// requested.
func ChangeIDAt(now time.Time) uint64 { return uint64(now.UnixMilli())<<16 | rand.Uint64N(1<<16) }

// NewChangeID returns an id for a ring change requested now.
func (p *Peers) NewChangeID() uint64 { return ChangeIDAt(p.options.Now()) }

// ChangeTime returns when a ring change was requested.
func ChangeTime(change uint64) time.Time { return time.UnixMilli(int64(change >> 16)) }
