package serial

import (
	"cmp"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/transaction"
	"github.com/kindredkv/kindred/engine/object"
)

// job is a transaction at its origin.
type job struct {
	slots   []object.Slot // sorted; without those that the transaction finds later
	txn     *transaction.Txn
	arrived time.Time
	done    func()

	reran    bool // this job, or the one before it, has had to run again
	ranApart bool // it has its own outcome
	behind   int  // the number of queues in which it is not first
}

// Limits of the transactions that run as one. One that aborts makes those before it run again, so after that has
// happened, fewer are joined.
const maxJoinedTxns, fewJoinedTxns, maxJoinedSlots = 32, 8, 1024

// scheduler orders an origin's jobs, so that they do not compete for locks. Jobs that wait for each other then run
// as one. A job enters all its queues at once, so there is no deadlock.
type scheduler struct {
	mu      sync.Mutex // guards the fields below, and behind of the jobs
	queues  map[object.Slot][]*job
	ready   []*job // first in all their queues, but not yet running
	running int    // attempts
}

// maxRunning bounds an origin's running attempts. Under overload the others wait here, where that costs nothing,
// instead of timing out in doubt.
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

// joined appends to some running jobs those that wait only for the jobs before them in the result.
func (q *scheduler) joined(jobs ...*job) []*job {
	q.mu.Lock()
	defer q.mu.Unlock()
	first, limit, taken := jobs[0], maxJoinedTxns, map[object.Slot]int{}
	if first.reran {
		limit = fewJoinedTxns
	}
	for _, j := range jobs {
		for _, slot := range j.slots {
			taken[slot]++
		}
	}
	for i := 0; i < len(jobs); i++ {
		for _, slot := range jobs[i].slots {
			rest := q.queues[slot][taken[slot]:]
			if len(rest) == 0 || len(jobs) == limit || len(taken)+len(rest[0].slots) > maxJoinedSlots {
				continue
			}
			j := rest[0]
			waits := slices.ContainsFunc(j.slots, func(s object.Slot) bool { return q.queues[s][taken[s]] != j })
			if !waits && j.txn.Quorum == first.txn.Quorum && !j.txn.Alone && !first.txn.Alone {
				jobs = append(jobs, j)
				for _, s := range j.slots {
					taken[s]++
				}
			}
		}
	}
	return jobs
}

func slotsOfJobs(jobs []*job) (slots []object.Slot) {
	for _, j := range jobs {
		slots = append(slots, j.slots...)
	}
	slices.Sort(slots)
	return slices.Compact(slots)
}

// remove removes finished jobs, and returns the jobs that can start now.
func (q *scheduler) remove(jobs []*job) (ready []*job) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, j := range jobs {
		for _, slot := range j.slots {
			queue := q.queues[slot]
			queue[0], q.queues[slot] = nil, queue[1:]
		}
	}
	for _, slot := range slotsOfJobs(jobs) {
		rest := q.queues[slot]
		if len(rest) == 0 {
			delete(q.queues, slot)
			continue
		}
		rest[0].reran = jobs[0].reran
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

// schedule runs a job when its slots are free.
func (s *Service) schedule(j *job) {
	j.arrived = time.Now()
	if !j.txn.ReadOnly {
		s.writing.Add(1)
	}
	if ready := s.scheduler.add(j); ready {
		s.startJobs(j)
	}
}

func (s *Service) startJobs(first *job) {
	started := s.start(func() {
		if s.tooLate(first) {
			s.endJobs([]*job{first}, errBusy)
			return
		}
		jobs, err := s.runTxns(s.scheduler.joined(first), true)
		s.runApart(jobs, err)
		s.endJobs(jobs, err)
	})
	if !started {
		go s.endJobs([]*job{first}, coordinator.ErrClosed)
	}
}

// runApart repeats jobs that were refused together, since the cause may be a change or a slot of only one. Those that
// were too large run in halves: one by one, the last would time out.
func (s *Service) runApart(jobs []*job, err error) {
	if !errors.Is(err, coordinator.ErrClusterDown) && !errors.Is(err, coordinator.ErrUnordered) {
		return
	}
	large, size := errors.Is(err, errTooLargeTogether), 1
	if large {
		size = (len(jobs) + 1) / 2
	}
	skipped := func(j *job) bool { return j.txn.Err != nil || !(large || hasFewerSlots(j, jobs)) || s.tooLate(j) }
	for part := range slices.Chunk(jobs, size) {
		if part = slices.DeleteFunc(slices.Clone(part), skipped); len(part) == 0 {
			continue
		}
		_, own := s.runTxns(part, false)
		s.runApart(part, own)
		for _, j := range part {
			if !j.ranApart {
				j.txn.Err, j.ranApart = cmp.Or(j.txn.Err, own), true
			}
		}
	}
}

// hasFewerSlots reports whether some jobs use a slot that one of them does not, including those that they have found.
func hasFewerSlots(j *job, jobs []*job) bool {
	own := setOf(slotsOfTxns(j.txn))
	return slices.ContainsFunc(jobs, func(other *job) bool {
		return slices.ContainsFunc(other.txn.Keys, func(key object.Key) bool { return !own.Has(key.Slot()) })
	})
}

func (s *Service) tooLate(j *job) bool { return time.Since(j.arrived) > 2*s.timeout() }

func (s *Service) endJobs(jobs []*job, err error) {
	for _, next := range s.scheduler.remove(jobs) {
		s.startJobs(next)
	}
	for _, j := range jobs {
		if !j.ranApart {
			j.txn.Err = cmp.Or(j.txn.Err, err)
		}
		s.counters.commands.Add(1)
		s.counters.countFailure(j.txn.Err)
		if !j.txn.ReadOnly {
			s.writing.Add(-1)
		}
		j.done()
	}
}
