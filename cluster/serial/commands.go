package serial

import (
	"cmp"
	"slices"
	"sync/atomic"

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

// batchWindow is how many slots of one batch run at a time, so that a long pipeline does not crowd out other clients.
const batchWindow = 64

// Execute runs at least one command serially, those of each slot in order. It does not block, and calls done once,
// but not from within this call.
func (s *Service) Execute(batch []*coordinator.Command, done func()) {
	jobs := jobsOf(batch)
	var finished, left atomic.Int64
	left.Store(int64(len(jobs)) + 1)
	ended := func() {
		if next := int(finished.Add(1)) + batchWindow - 1; next < len(jobs) {
			s.schedule(jobs[next])
		}
		if left.Add(-1) == 0 {
			done()
		}
	}
	for _, j := range jobs {
		j.done = ended
	}
	for _, j := range jobs[:min(len(jobs), batchWindow)] {
		s.schedule(j)
	}
	if left.Add(-1) == 0 {
		s.resume(done)
	}
}

// jobsOf returns a job for each slot of a batch.
func jobsOf(batch []*coordinator.Command) (jobs []*job) {
	bySlot := map[object.Slot]*job{}
	for _, c := range batch {
		j := bySlot[c.Slot]
		if j == nil {
			j = &job{slots: []object.Slot{c.Slot}}
			jobs, bySlot[c.Slot] = append(jobs, j), j
		}
		j.commands = append(j.commands, c)
	}
	return jobs
}

// sendCommands has the leader run the commands of a group, as one request, and then ends the group.
func (s *Service) sendCommands(group []*job) {
	id, err := s.newID()
	if err != nil {
		s.refuseGroup(group, err)
		return
	}
	q := request{op: opRun, slot: group[0].slots[0], id: id, commands: slices.Clip(group[0].commands)}
	for _, j := range group[1:] {
		q.commands = append(q.commands, j.commands...)
	}
	s.deliver(q, func(d *delivery) { s.endGroup(group, d.readOutcomes()) })
}

func (d *delivery) readOutcomes() error {
	if d.err != nil {
		return d.err
	}
	if err := coordinator.ReadOutcomes(d.response.payload, d.commands); err != nil {
		return coordinator.ErrIndeterminate // the session has not kept the replies
	}
	return nil
}

func writes(commands []*coordinator.Command) bool {
	return slices.ContainsFunc(commands, func(c *coordinator.Command) bool { return c.Mode&coordinator.Write != 0 })
}

// replays reports whether the commands of a request come from a replication stream.
func replays(commands []*coordinator.Command) bool { return commands[0].Mode&coordinator.Replay != 0 }

func compareKeys(a, b object.Key) int {
	return cmp.Or(cmp.Compare(a.DB, b.DB), cmp.Compare(a.Name, b.Name))
}

// distinct sorts keys and removes duplicates.
func distinct(keys []object.Key) []object.Key {
	slices.SortFunc(keys, compareKeys)
	return slices.Compact(keys)
}
