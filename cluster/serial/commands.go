package serial

import (
	"slices"
	"sync/atomic"
	"time"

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

// Quiet reports whether this node is the origin of no running command or transaction that may write.
func (s *Service) Quiet() bool { return s.writing.Load() == 0 }

// Execute runs at least one command, those of each slot in order. They must have the same quorum. It does not block,
// and calls done once, but not from within this call.
func (s *Service) Execute(batch []*coordinator.Command, done func()) {
	writing := int64(0)
	if writes(batch) {
		writing = 1
	}
	s.writing.Add(writing)
	s.sendCommands(request{op: opRun, commands: batch, by: batch[0].By}, time.Now(), func() {
		for _, c := range batch {
			if c.Err != nil {
				s.counters.countFailure(c.Err)
			}
		}
		s.counters.commands.Add(uint64(len(batch)))
		s.writing.Add(-writing)
		done()
	})
}

// sendCommands sends each group's leader its part of a request's commands.
func (s *Service) sendCommands(all request, began time.Time, done func()) {
	var left atomic.Int64
	left.Store(1)
	ended := func(d *delivery) {
		d.readOutcomes()
		if left.Add(-1) == 0 {
			done()
		}
	}
	for part := range byGroup(s.view.Load(), all.commands, func(c *coordinator.Command) object.Slot { return c.Slot }) {
		d := &delivery{s: s, request: all, done: ended, began: began}
		d.commands, d.slots, d.quorum = part, slotsOfCommands(part), s.quorumOf(part[0].Quorum, writes(part))
		left.Add(1)
		d.start()
	}
	if left.Add(-1) == 0 {
		s.resume(done)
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
