package serial

import (
	"slices"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine/object"
)

// Possible reports whether anything with this quorum can be serial. It is cheap.
func (s *Service) Possible(choice ring.Quorum) bool {
	return choice.Strict == ring.Serial || len(s.view.Load().patterns) > 0
}

// Matches reports whether a key is under a pattern.
func (s *Service) Matches(key object.Key) bool { return s.view.Load().matches(key) }

// allowsPatches reports whether a key may get patches, which a concurrent leaderless write would void. Ordered writes
// accept that during a fault, and serial ones only where a pattern rules it out.
func (s *Service) allowsPatches(key object.Key) bool { return s.ordinary || s.Matches(key) }

// Execute runs at least one command, those of each slot in order. They must have the same quorum. It does not block,
// and calls done once, but not from within this call.
func (s *Service) Execute(batch []*coordinator.Command, done func()) {
	writing := int64(0)
	if writes(batch) {
		writing = 1
	}
	s.writing.Add(writing)
	u := newSubmission(batch, func() {
		for _, c := range batch {
			if c.Err != nil {
				s.counters.countFailure(c.Err)
			}
		}
		s.counters.commands.Add(uint64(len(batch)))
		s.writing.Add(-writing)
		done()
	})
	u.left.Add(1)
	if first := s.submitted.add(u); first {
		s.Coordinator.AtRelease(s.sendSubmitted)
	}
	if u.left.Add(-1) == 0 {
		s.resume(u.done)
	}
}

func (d *delivery) readOutcomes() {
	err := d.err
	if err == nil && len(d.response.payload) > 0 {
		if coordinator.ReadOutcomes(d.response.payload, d.commands) != nil {
			err = coordinator.ErrIndeterminate
		}
	}
	for i := 0; err != nil && i < len(d.commands); i++ {
		d.commands[i].Reply, d.commands[i].Err = d.commands[i].Reply[:0], err
	}
}

func resetOutcomes(commands []*coordinator.Command) {
	for _, c := range commands {
		c.Reply, c.Err = c.Reply[:0], nil
	}
}

func slotsOfCommands(commands []*coordinator.Command) []object.Slot {
	slots := make([]object.Slot, len(commands))
	for i, c := range commands {
		slots[i] = c.Slot
	}
	return slices.Compact(slots)
}

func writes(commands []*coordinator.Command) bool {
	return slices.ContainsFunc(commands, func(c *coordinator.Command) bool { return c.Mode&coordinator.Write != 0 })
}
