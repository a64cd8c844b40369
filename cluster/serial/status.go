package serial

import (
	"errors"
	"sync/atomic"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine/object"
)

type counters struct {
	commands, refused, inDoubt, unordered, rounds, takeovers atomic.Uint64
}

// countFailure counts the outcome of a command or a transaction, if it is a failure of the cluster.
func (c *counters) countFailure(err error) {
	switch {
	case errors.Is(err, coordinator.ErrUnordered):
		c.unordered.Add(1)
	case errors.Is(err, coordinator.ErrClusterDown):
		c.refused.Add(1)
	case errors.Is(err, coordinator.ErrNoQuorum), errors.Is(err, coordinator.ErrIndeterminate):
		c.inDoubt.Add(1)
	}
}

// Counters count what a Service has done since the node started.
type Counters struct {
	// Commands counts the commands and transactions of this node's clients. Refused counts those that got CLUSTERDOWN,
	// InDoubt those that got NOQUORUM, and Unordered those that were left to run as leaderless writes.
	Commands, Refused, InDoubt, Unordered uint64
	// Rounds counts the quorum rounds of this node as a leader, and Takeovers how often it became one.
	Rounds, Takeovers uint64
}

// Counters returns the current Counters.
func (s *Service) Counters() Counters {
	c := &s.counters
	return Counters{
		Commands: c.commands.Load(), Refused: c.refused.Load(), InDoubt: c.inDoubt.Load(),
		Unordered: c.unordered.Load(), Rounds: c.rounds.Load(), Takeovers: c.takeovers.Load(),
	}
}

// Status is the state of serial keys as one node sees it.
type Status struct {
	// Patterns select the serial keys. They are those of all nodes.
	Patterns []string
	// Led is the number of slots whose latest leader is this node.
	Led int
	// WithoutMajority is the number of slots of which this node reaches no majority.
	WithoutMajority int
	// Closed is the number of slots that this node has closed after a loss of stores.
	Closed int
	// Busy is the number of registers that hold changes or transactions.
	Busy int
	Counters
}

// Status returns the current Status.
func (s *Service) Status() Status {
	v := s.view.Load()
	status := Status{Patterns: v.patterns, Busy: s.registers.countBusy(), Counters: s.Counters()}
	for i := range v.table.Groups().All {
		if g := v.group(uint16(i)); !s.hasMajority(g) {
			status.WithoutMajority += len(g.Slots)
		}
	}
	for _, r := range s.registers.rows() {
		if r.promised.store == s.Store.Node() {
			status.Led += len(r.slots)
		}
		if r.promised.closed() {
			status.Closed += len(r.slots)
		}
	}
	return status
}

// Leader returns the node to which this one sends a slot's serial commands, or "" if it reaches no majority.
func (s *Service) Leader(slot object.Slot) ring.NodeID {
	v := s.view.Load()
	if !s.hasMajority(v.groupOf(slot)) {
		return ""
	}
	return s.Peers.FirstOf(v.table.Primaries(slot), nil, silentTicks*s.tick())
}
