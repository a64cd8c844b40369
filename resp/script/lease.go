package script

import (
	"sync/atomic"
	"time"
)

// A library whose functions only read its local variables is loaded into any number of worlds, and runs in parallel.
// Once a function has changed one, the library is stateful: it lives in one world of its own, which one caller at a
// time leases. The caller says afterwards whether the changes count, since a run may be dropped and repeated.

// home is the world of a stateful library.
type home struct {
	stateful atomic.Bool
	busy     chan struct{} // has an element while the library is leased; guards world
	world    *world        // nil before the first lease
}

// largeLibrary is how many bytes a library may allocate while it loads and still be loaded into many worlds.
const largeLibrary = 256 << 10

// Stateful reports whether the functions of the library have to run in a Lease.
func (l *Library) Stateful() bool { return l.home.stateful.Load() }

// Lease is the exclusive use of a stateful library.
type Lease struct {
	Library *Library
	engine  *Engine
}

// Lease waits until a library is free, for a time at most. It returns nil when that has passed.
func (e *Engine) Lease(l *Library, timeout time.Duration) *Lease {
	select {
	case l.home.busy <- struct{}{}:
	default:
		timer := time.NewTimer(timeout)
		defer timer.Stop()
		select {
		case l.home.busy <- struct{}{}:
		case <-timer.C:
			return nil
		}
	}
	if l.home.world == nil {
		l.home.world = e.newWorld()
		l.home.world.own = true
	}
	return &Lease{Library: l, engine: e}
}

// Start returns a run for a function of the library. It is to be closed before the next, and before End.
func (l *Lease) Start() *Run { return &Run{engine: l.engine, world: l.Library.home.world} }

// End gives the library back. Without commit its variables are as before the lease.
func (l *Lease) End(commit bool) {
	state := l.Library.home.world.state
	if commit {
		state.Commit()
	} else {
		state.Rollback()
	}
	<-l.Library.home.busy
}
