package serial

import (
	"slices"
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/transaction"
	"github.com/kindredkv/kindred/engine/object"
)

// job is the commands of one client for one slot, or a transaction.
type job struct {
	slots    []object.Slot // sorted
	commands []*coordinator.Command
	txn      *transaction.Txn
	writes   bool
	arrived  time.Time
	done     func()

	behind int // the number of queues in which it is not first
}

// fail sets the job's outcome.
func (j *job) fail(err error) {
	if j.txn != nil {
		j.txn.Err = err
	}
	for _, c := range j.commands {
		c.Err = err
	}
}

// Limits of a group. A transaction that aborts makes the others of its group run again.
const (
	maxGroupJobs = 128
	maxGroupTxns = 8
)

// joins reports whether a job can run as part of a group.
func (j *job) joins(group []*job) bool {
	first := group[0]
	if j.txn == nil || first.txn == nil {
		return j.txn == first.txn && len(group) < maxGroupJobs && replays(j.commands) == replays(first.commands)
	}
	return len(group) < maxGroupTxns && j.txn.Quorum == first.txn.Quorum && slices.Equal(j.slots, first.slots)
}

// scheduler orders an origin's jobs, so that it has one request per slot in flight. Jobs that wait for the same slots
// then run as a group. A job enters all its queues at once, so there is no deadlock.
type scheduler struct {
	mu      sync.Mutex // guards the fields below, and behind of the jobs
	queues  map[object.Slot][]*job
	ready   []*job // first in all their queues, but not yet running
	running int    // groups
}

// maxRunning bounds an origin's running groups. Under overload the others wait here, where that costs nothing, instead
// of timing out in doubt.
const maxRunning = 1024

// admit counts a job that is first in all its queues as running, or reports false and keeps it. mu must be held.
func (q *scheduler) admit(j *job) bool {
	if q.running == maxRunning {
		q.ready = append(q.ready, j)
		return false
	}
	q.running++
	return true
}

// add queues a job, and reports whether it can start.
func (q *scheduler) add(j *job) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.queues == nil {
		q.queues = map[object.Slot][]*job{}
	}
	for _, slot := range j.slots {
		if len(q.queues[slot]) > 0 {
			j.behind++
		}
		q.queues[slot] = append(q.queues[slot], j)
	}
	if j.behind > 0 {
		return false
	}
	return q.admit(j)
}

// group returns a job that can start, with those that directly follow it in all its queues and can join it.
func (q *scheduler) group(first *job) []*job {
	q.mu.Lock()
	defer q.mu.Unlock()
	group := []*job{first}
	for _, j := range q.queues[first.slots[0]][1:] {
		notNext := func(slot object.Slot) bool { return q.queues[slot][len(group)] != j }
		if !j.joins(group) || slices.ContainsFunc(j.slots, notNext) {
			break
		}
		group = append(group, j)
	}
	return group
}

// remove removes a finished group, and returns the jobs that can start now.
func (q *scheduler) remove(group []*job) (ready []*job) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, slot := range group[0].slots {
		clear(q.queues[slot][:len(group)])
		rest := q.queues[slot][len(group):]
		if len(rest) == 0 {
			delete(q.queues, slot)
			continue
		}
		q.queues[slot] = rest
		rest[0].behind--
		if rest[0].behind == 0 {
			q.ready = append(q.ready, rest[0])
		}
	}
	for q.running--; q.running < maxRunning && len(q.ready) > 0; q.running++ {
		ready = append(ready, q.ready[0])
		q.ready[0], q.ready = nil, q.ready[1:]
	}
	return ready
}

// Quiet reports whether this node is the origin of no running command or transaction that may write.
func (s *Service) Quiet() bool { return s.writing.Load() == 0 }

// schedule runs a job when its slots are free.
func (s *Service) schedule(j *job) {
	j.arrived, j.writes = time.Now(), writes(j.commands) || (j.txn != nil && !j.txn.ReadOnly)
	if j.writes {
		s.writing.Add(1)
	}
	if ready := s.scheduler.add(j); ready {
		s.startGroup(j)
	}
}

func (s *Service) startGroup(first *job) {
	switch {
	case time.Since(first.arrived) > 2*s.timeout():
		s.refuseGroup([]*job{first}, errBusy)
	case first.txn == nil:
		s.sendCommands(s.scheduler.group(first))
	default:
		run := func() {
			group := s.scheduler.group(first)
			s.endGroup(group, s.runTxns(group))
		}
		if started := s.start(run); !started {
			s.refuseGroup([]*job{first}, coordinator.ErrClosed)
		}
	}
}

func (s *Service) refuseGroup(group []*job, err error) { s.resume(func() { s.endGroup(group, err) }) }

func (s *Service) endGroup(group []*job, err error) {
	for _, next := range s.scheduler.remove(group) {
		s.startGroup(next)
	}
	for _, j := range group {
		s.counters.count(max(1, len(j.commands)), err)
		if err != nil {
			j.fail(err)
		}
		if j.writes {
			s.writing.Add(-1)
		}
		j.done()
	}
}
