package transaction

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/kindredkv/kindred/resp/script"
)

// A run of a step leases the stateful libraries that it calls until its end. Their variables keep the changes of the
// run that takes effect, and of no other.

var (
	// errLeaseFirst drops a run that has found a library to be stateful. The next run leases it.
	errLeaseFirst = fmt.Errorf("%w: a library has become stateful", errMoreKeys)
	errLeased     = errors.New("another call has held the library for longer than busy-reply-threshold")
)

type leases []*script.Lease

func (l *leases) end(commit bool) {
	for _, lease := range *l {
		lease.End(commit)
	}
	*l = nil
}

// StartScript returns a run for a function of a library, or for a script when that is nil. It returns nil when it has
// ended the step instead.
func (s *Txn) StartScript(lua *script.Engine, library *script.Library) *script.Run {
	if library == nil || !library.Stateful() {
		return lua.Start()
	}
	if !s.Access.Stay() { // the library's variables are committed when the run ends
		return nil
	}
	for _, lease := range s.leases {
		if lease.Library == library {
			return lease.Start()
		}
	}
	timeout, late := cmp.Or(s.h.Settings().BusyReplyThreshold, time.Minute), errLeased
	if s.mayLeave {
		timeout, late = LongestHeld, ErrSlowScript
	}
	lease := lua.Lease(library, timeout)
	if lease == nil {
		s.Abort(late)
		return nil
	}
	s.leases = append(s.leases, lease)
	return lease.Start()
}

// RepeatWithLease drops a run that has found a library to be stateful.
func (s *Txn) RepeatWithLease() { s.Access.Drop(errLeaseFirst) }
