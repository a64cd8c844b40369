package serial

import (
	"maps"
	"slices"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// Locks and votes are most of an attempt's cost, however many transactions it has. Clients that were answered together
// return one after another, so the first would have an attempt to itself, and the others would wait for the next. They
// join it instead, while it acquires its locks.

// setJobs gives the attempt its transactions. The first has the quorum of all.
func (a *attempt) setJobs(jobs []*job) {
	a.jobs, a.txns, a.by = jobs, nil, 0
	writes := false
	for _, j := range jobs {
		if j.txn.Err == nil {
			a.txns, writes = append(a.txns, j.txn), writes || !j.txn.ReadOnly
		}
	}
	if len(jobs) == 1 {
		a.by = jobs[0].txn.By
	}
	a.quorum = a.s.quorumOf(jobs[0].txn.Quorum, writes)
}

// joinWaiting adds the jobs that have queued since the attempt began. They may follow a leaderless write that its reads
// have missed, so all keys must be read again. That costs a round trip, and is done once, to at least double the jobs.
func (a *attempt) joinWaiting() {
	if !a.open || !a.firstRun.IsZero() {
		return
	}
	all := a.s.scheduler.joined(a.jobs...)
	if len(all) < 2*len(a.jobs) {
		return
	}
	a.open = false
	a.setJobs(all)

	// A new slot shares the part of its group, unless that is already locked.
	a.parts = slices.DeleteFunc(a.parts, (*part).unlocked)
	maps.DeleteFunc(a.partOf, func(_ object.Slot, p *part) bool { return p.unlocked() })
	maps.DeleteFunc(a.keys, func(_ object.Key, p *part) bool { return p.unlocked() })
	for _, p := range a.parts {
		p.read = mutant.Breaks("joins-after-read")
	}
	a.assignKeys()
}
