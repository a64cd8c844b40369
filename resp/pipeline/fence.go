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
	if p.s.Deadline == nil || !p.segmentWrites() {
		return false
	}
	deadline := p.s.Deadline()
	late = time.Now().After(deadline)
	for _, c := range p.commands[:p.used] {
		if c.Before = deadline; late {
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
	if !p.s.Late() || (p.request.Spec().ChangesNothing() && !p.s.Multi) {
		return false
	}
	command.EndMulti(p.s)
	p.reply(nil, cluster.ErrLate)
	p.flushStats()
	return true
}
