package script

import (
	"sync/atomic"
	"time"
)

// A library whose functions only read its local variables is loaded into any number of interpreters and runs in
// parallel. Once a function modifies one, the library is stateful: it lives in a single dedicated interpreter, which
// one caller at a time leases. The caller then commits or rolls back the changes, since a run may be discarded and
// retried.

// home holds the dedicated interpreter of a stateful library.
type home struct {
	stateful atomic.Bool
	busy     chan struct{} // full while the library is leased; guards interp
	interp   *interp       // nil before the first lease
}

// largeLibrary is the most bytes that a library may allocate while loading without being treated as stateful.
const largeLibrary = 256 << 10

// Stateful reports whether the functions of the library have to run in a Lease.
func (l *Library) Stateful() bool { return l.home.stateful.Load() }

// Lease is the exclusive use of a stateful library.
type Lease struct {
	Library *Library
	engine  *Engine
}

// Lease waits until the library is free and leases it. It returns nil on timeout.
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
	if l.home.interp == nil {
		l.home.interp = e.newInterp()
		l.home.interp.dedicated = true
	}
	return &Lease{Library: l, engine: e}
}

// Start returns a Run for one of the library's functions. It must be closed before the next Start and before End.
func (l *Lease) Start() *Run { return &Run{engine: l.engine, interp: l.Library.home.interp} }

// End releases the library. Unless commit is true, its variables are rolled back to their state before the lease.
func (l *Lease) End(commit bool) {
	state := l.Library.home.interp.state
	if commit {
		state.Commit()
	} else {
		state.Rollback()
	}
	<-l.Library.home.busy
}
