package pipeline

import (
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/resp/command"
)

// An in-process client with a lease starts no write after its Session.Deadline. That is checked after the admission,
// which may wait, and again by whoever sends a command to its leader or runs a transaction.

// fenceSegment gives the segment's keyed commands the deadline, and reports whether they have failed by it.
func (p *pipeline) fenceSegment() (late bool) {
	if p.s.Deadline.IsZero() || !p.segmentWrites() {
		return false
	}
	late = time.Now().After(p.s.Deadline)
	for _, c := range p.commands[:p.used] {
		if c.Before = p.s.Deadline; late {
			c.Err = cluster.ErrLate
		}
	}
	return late
}

func (p *pipeline) segmentWrites() bool {
	return slices.ContainsFunc(p.commands[:p.used], func(c *cluster.Command) bool { return c.Mode&cluster.Write != 0 })
}

// fenceRequest is fenceSegment for the command that ended the segment.
func (p *pipeline) fenceRequest() bool {
	if p.s.Deadline.IsZero() || (p.request.Spec().ChangesNothing() && !p.s.Multi) || time.Now().Before(p.s.Deadline) {
		return false
	}
	command.EndMulti(p.s)
	p.reply(nil, cluster.ErrLate)
	p.flushStats()
	return true
}
