package replication

import (
	"errors"
	"slices"
	"sync/atomic"
	"time"
)

// The node that follows holds a lease, which its heartbeats renew. Without it the node writes neither keys nor
// progress: after a pause it would repeat changes that another node has applied, or that clients have overwritten.

const (
	leaseTime = 4 * time.Second
	// heartbeatTimeout is for how long the claimant must have seen no heartbeat before it takes over.
	heartbeatTimeout = 5 * time.Second
)

var errNoLease = errors.New("this node's lease to follow the Redis has expired")

// lease is safe for concurrent use. The zero value has expired.
type lease struct{ end atomic.Pointer[time.Time] }

// valid also asks the wall clock, because the monotonic one stands still while a machine is suspended.
func (l *lease) valid() bool {
	now, end := time.Now(), l.end.Load()
	return end != nil && now.Before(*end) && now.Round(0).Before(*end)
}

// deadline returns when the lease ends, or else a time that has passed.
func (l *lease) deadline() time.Time {
	if end := l.end.Load(); end != nil && l.valid() {
		return *end
	}
	return time.Now().Add(-leaseTime)
}

func (l *lease) grant(from time.Time) { l.end.Store(new(from.Add(leaseTime))) }
func (l *lease) revoke()              { l.end.Store(nil) }

// renew is grant, unless the lease has ended.
func (l *lease) renew(from time.Time) {
	if end := l.end.Load(); end != nil && l.valid() && from.Add(leaseTime).After(*end) {
		l.end.CompareAndSwap(end, new(from.Add(leaseTime)))
	}
}

// heartbeats tracks when another node's heartbeat last changed, by this node's monotonic clock.
type heartbeats struct {
	sum     int64
	changed time.Time
}

// observe reports whether another node may hold the lease.
func (h *heartbeats) observe(all []Progress, self string) (held bool) {
	var sum int64
	for _, p := range all {
		if p.Node != self {
			sum += p.Beat
		}
	}
	if sum != h.sum {
		h.sum, h.changed = sum, time.Now()
	}
	return sum != 0 && time.Since(h.changed) <= heartbeatTimeout
}

// holdLease reports whether this node is to follow a target, and takes the lease if necessary. Only the claimant can,
// after it has heard what a majority knows. One that is still working continues only if no other has worked meanwhile.
func (s *Follower) holdLease(target string, working bool) bool {
	self, began := s.o.Cluster.ID(), time.Now()
	_, all := s.saved()
	switch claimant := s.o.Cluster.Claimant(); {
	case s.others.observe(all, self):
		s.lease.revoke()
		return false
	case working && s.lease.valid():
		return claimant != ""
	case claimant != self || !s.o.Cluster.RefreshRegister():
		return false
	}
	_, all = s.saved()
	interrupted := working && slices.ContainsFunc(all, func(p Progress) bool { return p.Node != self })
	if interrupted || s.targetID() != target || s.others.observe(all, self) {
		return false
	}
	s.lease.grant(began)
	return true
}

// newConn returns a connection that writes only under the lease.
func (s *Follower) newConn() *LocalConn {
	c := NewLocalConn(s.o.Handler, "follow")
	c.client.SetDeadline(s.lease.deadline)
	return c
}
