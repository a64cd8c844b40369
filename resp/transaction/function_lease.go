package transaction

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/kindredkv/kindred/resp/script"
)

// A run leases the stateful libraries that it calls until it ends. Their variables keep only the changes of the run
// that commits.

var (
	// errLeaseFirst discards a run that found a library to be stateful. The next run leases it.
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

// StartScript returns a run for a function of library, or for a script if library is nil. It returns nil if it has
// ended the transaction's run instead.
func (s *Txn) StartScript(lua *script.Engine, library *script.Library) *script.Run {
	if library == nil || !library.Stateful() {
		return lua.Start()
	}
	if !s.Access.RequireShards() { // the library's variables are committed when the run ends
		return nil
	}
	if s.mayShareRun && len(s.known) > 0 && !s.Access.Dynamic() {
		s.wantsOwnRun = true
		s.Abort(errLeaseFirst)
		return nil
	}
	for _, lease := range s.leases {
		if lease.Library == library {
			return lease.Start()
		}
	}
	timeout, timeoutErr := cmp.Or(s.h.Settings().BusyReplyThreshold, time.Minute), errLeased
	if s.interruptible {
		timeout, timeoutErr = MaxLockTime, ErrSlowScript
	}
	lease := lua.Lease(library, timeout)
	if lease == nil {
		s.Abort(timeoutErr)
		return nil
	}
	s.leases = append(s.leases, lease)
	return lease.Start()
}

// RepeatWithLease discards a run that found a library to be stateful, so that it is repeated.
func (s *Txn) RepeatWithLease() { s.Access.Abort(errLeaseFirst) }
